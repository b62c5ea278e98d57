package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigUtil;
import io.kaiku.harness.Wait;
import io.kaiku.streams.testing.TestBuses;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A network key admits a service, but does not make it an administrator. */
class NetworkKeyRightsTest {
  @AutoClose private final TestBuses buses = new TestBuses();
  @TempDir private Path directory;
  private String key;

  @BeforeEach
  void createKey() throws IOException {
    Path file =
        Files.writeString(
            directory.resolve("network.key"),
            "/key/swarm/psk/1.0.0/\n/base16/\n" + "ab".repeat(32) + "\n");
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
    key = "node.network-key-file = " + ConfigUtil.quoteString(file.toString()) + "\n";
  }

  private String keeper(String settings) {
    return key
        + "durable.catalogue.enabled = on\ndurable.directory = "
        + ConfigUtil.quoteString(directory.resolve("events").toString())
        + "\n"
        + settings;
  }

  private static void create(EventBus bus) {
    Wait.value(bus.catalogue().declare(TopicDefinition.of("orders")));
    Wait.value(Orders.of(bus).createSubscription("billing", Start.beginning()));
  }

  private static void destroy(EventBus bus) {
    Wait.value(Orders.of(bus).resetSubscription("billing", Start.now()));
    Wait.value(Orders.of(bus).deleteSubscription("billing"));
    assertThat(Wait.value(bus.catalogue().delete("orders"))).isTrue();
  }

  // A peer on the in-memory transport does not count as one of the keeper's host.
  @Test
  void aServiceOnAnotherHostCreatesWhatOnlyTheKeeperDestroys() {
    EventBus keeper = buses.start("eu", keeper(""));
    EventBus service = buses.start("eu", key, keeper);
    create(service);

    assertThat(
            List.of(
                Wait.failure(Orders.of(service).resetSubscription("billing", Start.now())),
                Wait.failure(Orders.of(service).deleteSubscription("billing")),
                Wait.failure(
                    service.catalogue().change("orders", old -> old.withMaxBytes(1 << 26))),
                Wait.failure(service.catalogue().delete("orders"))))
        .allSatisfy(failure -> assertThat(failure).hasMessageContaining("managers"));
    destroy(keeper);
  }

  @Test
  void aListedManagerDestroysFromAnotherHost() {
    EventBus operator = buses.start("eu", key);
    var unused =
        buses.start(
            "eu", keeper("durable.catalogue.managers = [\"" + operator.id() + "\"]"), operator);

    create(operator);
    destroy(operator);
  }

  @Test
  void aProcessOfTheKeepersHostDestroys() {
    EventBus keeper = buses.onLoopback("eu", keeper(""));
    EventBus operator = buses.onLoopback("eu", key, TestBuses.hostAndPort(keeper));

    create(operator);
    destroy(operator);
  }
}
