package io.kaiku.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.postgres.PostgresServer;
import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.EventBus;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.actuate.health.Status;

@Tag("long")
class StoreHealthTest {
  @Test
  void aKeeperIsDownWhileItsDatabaseIs(@TempDir Path data) throws Exception {
    var server = new PostgresServer(data);
    try {
      Sources.application()
          .withPropertyValues(
              "kaiku.bus.durable.keep=orders",
              "kaiku.bus.settings.durable.jdbc.user=kaiku",
              "kaiku.bus.settings.durable.jdbc.url=" + server.dataSource("public").getUrl())
          .run(
              context -> {
                EventBus bus = context.getBean(EventBus.class);
                HealthIndicator indicator = context.getBean(HealthIndicator.class);
                assertThat(indicator.health().getStatus()).isEqualTo(Status.UP);

                server.kill();
                var unused = context.getBean(KaikuTemplate.class).publishDurably("orders", "tea");
                Wait.until("the store has failed", () -> bus.storeFailure().isPresent());
                assertThat(indicator.health().getStatus()).isEqualTo(Status.DOWN);
                assertThat(indicator.health().getDetails()).containsKey("storeFailure");

                server.restart();
                Wait.until(
                    "the keeper is up", () -> indicator.health().getStatus().equals(Status.UP));
              });
    } finally {
      server.stop();
    }
  }
}
