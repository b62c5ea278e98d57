package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.streams.internal.spi.EventStores;
import io.kaiku.streams.testing.TestBuses;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;

/** A lone keeper recovers from faults of its log store. */
@ResourceLock(CapturedLog.LOCK)
class StoreRecoveryTest {
  /** An event that is published around an outage, and so may or may not be stored. */
  static final int PROBE = 0;

  @RegisterExtension @AutoClose private static final TestBuses BUSES = new TestBuses();

  @TempDir private Path directory;

  @Test
  void aKeeperWaitsForItsOwnVolume() throws IOException {
    Wait.value(BUSES.start("eu", Orders.keptIn(directory.resolve("other"))).stop());
    EventBus keeper = BUSES.start("eu", Orders.keptIn(directory));
    Path events = directory.resolve("events");
    Orders.publish(keeper, 1, 10);

    Path unmounted = Files.move(events, directory.resolve("unmounted"));
    var unused = Orders.of(keeper).publish(PROBE);
    awaitFailure(keeper, "is missing");
    assertThat(events).doesNotExist();

    Files.createSymbolicLink(events, directory.resolve("other/events"));
    awaitFailure(keeper, "has been replaced");

    Files.delete(events);
    Files.move(unmounted, events);
    awaitRecovery(keeper, keeper);
    Orders.publish(keeper, 11, 20);
    assertThat(withoutProbes(Orders.replay(keeper))).isEqualTo(Orders.numbers(1, 20));
  }

  @Test
  void damagedStateIsReportedAndRewritten() throws IOException {
    EventBus keeper = BUSES.start("eu", Orders.keptIn(directory));
    Orders.publish(keeper, 1, 10);
    Wait.value(keeper.stop());
    Wait.value(BUSES.start("eu", Orders.keptIn(directory) + "durable.topic.max-age = 9d").stop());
    Path state;
    try (var files = Files.walk(directory)) {
      state = files.filter(file -> file.toString().endsWith(".state")).findFirst().orElseThrow();
    }
    byte[] content = Files.readAllBytes(state);
    content[20] ^= 1;
    Files.write(state, content);
    assertThat(EventStores.verify(directory.toString(), done -> {}).damagedFiles()).hasSize(1);

    try (var log = new CapturedLog()) {
      Wait.value(BUSES.start("eu", Orders.keptIn(directory)).stop());

      assertThat(EventStores.verify(directory.toString(), done -> {}).damagedFiles()).isEmpty();
      log.awaitLine(state.getFileName().toString(), "damaged");
    }
  }

  static void awaitRecovery(EventBus keeper, EventBus publisher) {
    Wait.until("the store is open", () -> keeper.storeFailure().isEmpty());
    Wait.until(
        "the publisher knows that the keeper is back",
        () ->
            Wait.value(
                Orders.of(publisher).publish(PROBE).handle((stored, failure) -> failure == null)));
  }

  static List<Integer> withoutProbes(List<Integer> events) {
    return events.stream().filter(event -> event != PROBE).toList();
  }

  static void awaitFailure(EventBus keeper, String text) {
    Wait.until("the store " + text, () -> keeper.storeFailure().orElse("").contains(text));
  }
}
