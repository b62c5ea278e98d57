package io.kaiku.examples;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The examples lack the artifact for keeper groups, as most applications do. */
class MissingGroupLibraryTest {
  @Test
  void foundingAGroupNamesTheDependencyAndTheLoneKeeperGoesOn(@TempDir Path data) {
    try (EventBus bus =
        EventBus.builder()
            .listen("/memory/0")
            .dataFolder(data)
            .keepOrdered()
            .keepOrdered("orders")
            .startBlocking()) {
      var orders = bus.topic("orders", Codec.utf8()).durable();
      orders.publish("before").toCompletableFuture().join();
      PeerId self = bus.peer().id();

      var founding =
          bus.peer()
              .runtime()
              .durableModule()
              .catalogue()
              .found(self, GroupPlan.of(self, ""), progress -> {});

      assertThatThrownBy(founding.toCompletableFuture()::join)
          .hasMessageContaining("add the dependency io.kaiku:kaiku-keeper-group");
      assertThat(orders.publish("after")).succeedsWithin(Duration.ofMinutes(1));
    }
  }
}
