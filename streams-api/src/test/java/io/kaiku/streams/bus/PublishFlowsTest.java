package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.testing.TestBuses;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.pekko.japi.Pair;
import org.apache.pekko.stream.javadsl.Source;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

class PublishFlowsTest {
  @AutoClose private final TestBuses buses = new TestBuses();

  @Test
  void aFlowLimitsItsPublishesKeepsTheirOrderAndFailsWithOne() {
    List<CompletableFuture<String>> publishes = new CopyOnWriteArrayList<>();
    List<Pair<Integer, String>> emitted = new CopyOnWriteArrayList<>();
    var flows =
        new PublishFlows<Integer, String>(
            (event, meta) -> {
              publishes.add(new CompletableFuture<>());
              return publishes.getLast();
            });
    var done =
        Source.range(0, 9_999)
            .via(flows.<Integer>flow(number -> number, number -> Meta.none()))
            .runForeach(emitted::add, buses.system());
    Wait.until("the window is full", () -> publishes.size() >= 1_024);

    publishes.get(1).complete("second");
    publishes.get(0).complete("first");
    Wait.until("the window has moved", () -> publishes.size() >= 1_026 && emitted.size() == 2);
    publishes.get(3).complete("fourth");
    publishes.get(2).completeExceptionally(new IllegalStateException("not stored"));

    assertThat(Wait.failure(done)).hasMessageContaining("not stored");
    assertThat(emitted).containsExactly(Pair.create(0, "first"), Pair.create(1, "second"));
    assertThat(publishes).hasSize(1_026);
  }
}
