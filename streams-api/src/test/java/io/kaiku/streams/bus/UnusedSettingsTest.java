package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.CapturedLog;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.testing.TestServices;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Checks the warnings about lists and settings that do not have their apparent effect. */
@ResourceLock(CapturedLog.LOCK)
class UnusedSettingsTest {
  private static final String SETTINGS =
      """
      durable.topics.order.max-age = 90d
      durable.topics.orders.readers = ["PEER"]
      streams.topics.payment.publishers = ["PEER"]
      streams.topics.notes.publishers = ["PEER"]
      services.access.price.callers = ["PEER"]
      services.groups.jobs.worker = ["PEER"]
      """
          .replace("PEER", "12D3KooWAQVzQ7HqUTj6xSGXi1te849jg6Fjkt3nV7THqh55pStD");

  @Test
  void aPeerWarnsOfEachSettingThatMissesItsTarget(@TempDir Path directory) {
    try (var log = new CapturedLog();
        var buses = new TestBuses()) {
      EventBus bus = buses.start("eu", Orders.keptIn(directory) + SETTINGS);
      var unused =
          List.of(
              bus.topic("payments", Codec.utf8()),
              bus.postbox("notes", Codec.utf8()),
              bus.requests("prices", Codec.utf8(), Codec.utf8()),
              bus.topic("jobs", Codec.utf8()).consumer().group("workers").start(message -> {}));

      log.awaitLine("kaiku.durable.topics.order ", "does not keep");
      log.awaitLine("kaiku.streams.topics.payment ", "payments");
      log.awaitLine("kaiku.streams.topics.notes ", "notes.postbox");
      log.awaitLine("kaiku.services.access.price ", "prices");
      log.awaitLine("kaiku.services.groups.jobs.worker ", "workers");
    }
  }

  @Test
  void aListThatWouldMissTheStoredEventsFailsTheStart(@TempDir Path directory) {
    try (var buses = new TestBuses()) {
      String one = " = [\"" + buses.start("eu", "").id() + "\"]\n";
      String other = " = [\"" + buses.start("eu", "").id() + "\"]\n";
      String keeper = Orders.keptIn(directory);

      assertThatThrownBy(
              () -> buses.start("eu", keeper + "streams.topics.\"orders.dead\".subscribers" + one))
          .hasMessageContaining("dead letters have those of their topic");
      assertThatThrownBy(
              () ->
                  buses.start(
                      "eu",
                      keeper
                          + "streams.topics.orders.publishers"
                          + one
                          + "durable.topics.orders.publishers"
                          + other))
          .hasMessageContaining("excludes them");
    }
  }

  @Test
  void aPeerWithoutACatalogueCannotAwaitAGroup(@TempDir Path directory) throws Exception {
    try (var buses = new TestBuses()) {
      var services = new TestServices(buses, directory);

      assertThatThrownBy(() -> services.start("keeper", "durable.catalogue.await-group = on"))
          .hasMessageContaining("also set kaiku.durable.catalogue.enabled = on");
    }
  }
}
