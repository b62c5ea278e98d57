package io.kaiku.spring.guide;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.durable.postgres.PostgresServer;
import io.kaiku.spring.KaikuAutoConfiguration;
import io.kaiku.spring.KaikuDurableListener;
import io.kaiku.spring.KaikuOutbox;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.JdbcPositions;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.Inbox;
import io.kaiku.testkit.KaikuExtension;
import io.kaiku.testkit.TestNetwork;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.transaction.TransactionAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Tests the outbox and exactly-once listeners on PostgreSQL. The manual quotes this class. */
@Tag("system")
@ExtendWith(KaikuExtension.class)
class TransactionsTest {
  private static final AtomicInteger SCHEMAS = new AtomicInteger();
  private static PostgresServer server;

  private JdbcTemplate database;
  private ApplicationContextRunner runner;

  static class Orders {
    private final JdbcTemplate jdbc;
    private final KaikuOutbox outbox;

    Orders(JdbcTemplate jdbc, KaikuOutbox outbox) {
      this.jdbc = jdbc;
      this.outbox = outbox;
    }

    @Transactional
    void place(String order) {
      jdbc.update("INSERT INTO orders VALUES (?)", order);
      outbox.add("orders", order, Meta.key(order));
    }

    @KaikuDurableListener(topic = "orders", subscription = "ledger", exactlyOnce = true)
    void book(String order) {
      jdbc.update("INSERT INTO ledger VALUES (?)", order);
    }
  }

  /** Fails after its write, in the way that the event names. */
  static class Ledger {
    private final JdbcTemplate jdbc;
    private final List<String> committed = new CopyOnWriteArrayList<>();

    Ledger(JdbcTemplate jdbc) {
      this.jdbc = jdbc;
    }

    List<String> committed() {
      return committed;
    }

    @Transactional
    @KaikuDurableListener(
        topic = "orders",
        subscription = "ledger",
        exactlyOnce = true,
        attempts = 2,
        backoff = "0")
    void book(Message<String> message) throws Exception {
      String order = message.value();
      jdbc.update("INSERT INTO ledger VALUES (?)", order);
      TransactionSynchronizationManager.registerSynchronization(
          new TransactionSynchronization() {
            @Override
            public void afterCommit() {
              committed.add(order);
            }
          });
      if (order.equals("refused at commit")) {
        jdbc.update("INSERT INTO orders VALUES ('twice'), ('twice')");
      } else if (order.equals("retried") && message.attempt() == 1) {
        // Spring alone would commit after a checked exception.
        throw new Exception("the bank is closed");
      }
    }
  }

  @BeforeAll
  static void startServer(@TempDir Path data) throws Exception {
    server = new PostgresServer(data);
  }

  @AfterAll
  static void stopServer() throws Exception {
    server.stop();
  }

  @BeforeEach
  void createApplication(TestNetwork network) {
    String schema = "spring" + SCHEMAS.incrementAndGet();
    DataSource source = server.dataSource(schema);
    database = new JdbcTemplate(source);
    database.execute("CREATE SCHEMA " + schema);
    database.execute("CREATE TABLE orders (id text UNIQUE DEFERRABLE INITIALLY DEFERRED)");
    database.execute("CREATE TABLE ledger (id text)");
    runner =
        new ApplicationContextRunner()
            .withConfiguration(
                AutoConfigurations.of(
                    KaikuAutoConfiguration.class, TransactionAutoConfiguration.class))
            .withPropertyValues("kaiku.bus.durable.outbox=orders")
            .withBean(EventBus.class, () -> network.bus("shop"))
            .withBean(DataSource.class, () -> source)
            .withBean(JdbcTemplate.class, () -> database)
            .withBean(JdbcTransactionManager.class, () -> new JdbcTransactionManager(source));
  }

  @Test
  void onlyCommittedEventsArePublishedAlsoAfterARestart(TestNetwork network, EventBus audit) {
    runner
        .withBean(Orders.class)
        .run(
            context -> {
              context.stop();
              Orders orders = context.getBean(Orders.class);
              context
                  .getBean(TransactionTemplate.class)
                  .executeWithoutResult(
                      transaction -> {
                        orders.place("rolled back");
                        transaction.setRollbackOnly();
                      });
              orders.place("tea");

              KaikuOutbox outbox = context.getBean(KaikuOutbox.class);
              assertThatThrownBy(() -> outbox.add("orders", "tea"))
                  .hasMessageContaining("@Transactional");
              assertThatThrownBy(() -> outbox.add("news", "tea"))
                  .hasMessageContaining("kaiku.bus.durable.outbox");
            });
    network.keep("orders");
    var audited = new Inbox<String>();
    orders(audit).consumer("audit").start(audited);

    runner
        .withBean(Orders.class)
        .run(
            context -> {
              Message<String> published = audited.take();
              network.awaitCaughtUp(orders(audit), "ledger");

              assertThat(published.value()).isEqualTo("tea");
              assertThat(published.header("content-type")).hasValue(Codec.utf8().contentType());
              assertThat(ledger()).containsExactly("tea");
            });
  }

  @Test
  void aListenerCommitsWithItsPositionOrNotAtAll(TestNetwork network, EventBus other) {
    network.keep("orders");
    for (String order : List.of("tea", "tea", "retried", "refused at commit")) {
      Meta meta = Meta.key("42").header(JdbcPositions.ID_HEADER, order);
      orders(other).publish(order, meta).toCompletableFuture().join();
    }
    var dead = new Inbox<DeadLetter>();
    orders(other).deadLetters("ledger").start(dead);

    runner
        .withBean(Ledger.class)
        .run(
            context -> {
              assertThat(dead.take().value().reason()).contains("duplicate key");
              assertThat(ledger()).containsExactlyInAnyOrder("tea", "retried");
              assertThat(context.getBean(Ledger.class).committed())
                  .containsExactly("tea", "retried");
            });
  }

  private List<String> ledger() {
    return database.queryForList("SELECT id FROM ledger", String.class);
  }

  private static DurableTopic<String> orders(EventBus bus) {
    return bus.topic("orders", Codec.utf8()).durable();
  }
}
