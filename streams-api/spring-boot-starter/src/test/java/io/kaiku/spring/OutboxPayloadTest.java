package io.kaiku.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.kaiku.durable.postgres.PostgresServer;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.spring.HandlerPayloadTest.Cancelled;
import io.kaiku.spring.HandlerPayloadTest.Change;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.testkit.Inbox;
import io.kaiku.testkit.KaikuExtension;
import io.kaiku.testkit.TestNetwork;
import java.nio.file.Path;
import java.util.List;
import javax.sql.DataSource;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

@Tag("long")
@ExtendWith(KaikuExtension.class)
class OutboxPayloadTest {
  static class Reader {
    final Inbox<byte[]> events = new Inbox<>();

    @KaikuDurableListener(topic = "changes", subscription = "reader")
    void on(Message<byte[]> message) {
      events.on(message);
    }
  }

  @Test
  void theOutboxWritesWithTheCodecsOfTheTemplate(TestNetwork network, @TempDir Path data)
      throws Exception {
    network.keep("changes");
    var server = new PostgresServer(data);
    try {
      DataSource source = server.dataSource("public");
      var transactions = new JdbcTransactionManager(source);
      new ApplicationContextRunner()
          .withConfiguration(AutoConfigurations.of(KaikuAutoConfiguration.class))
          .withPropertyValues("kaiku.bus.durable.outbox=changes")
          .withBean(EventBus.class, () -> network.bus("shop"))
          .withBean(DataSource.class, () -> source)
          .withBean(JdbcTransactionManager.class, () -> transactions)
          .withBean(ObjectMapper.class, () -> (ObjectMapper) Mappers.JACKSON_2.create(true))
          .withBean(Reader.class)
          .run(
              context -> {
                KaikuOutbox outbox = context.getBean(KaikuOutbox.class);
                new TransactionTemplate(transactions)
                    .executeWithoutResult(
                        status -> {
                          outbox.add(
                              "changes", List.<Change>of(new Cancelled("1", null)), Meta.key("1"));
                          outbox.add("changes", Bytes.utf8("\"dGVh\"").toArray(), Meta.key("1"));
                        });

                assertThat(context.getBean(Reader.class).events.takeValues(2))
                    .map(bytes -> Bytes.wrap(bytes).utf8())
                    .containsExactly(
                        "[{\"@type\":\"Cancelled\",\"order_id\":\"1\",\"paid_by\":null}]",
                        "\"dGVh\"");
              });
    } finally {
      server.stop();
    }
  }
}
