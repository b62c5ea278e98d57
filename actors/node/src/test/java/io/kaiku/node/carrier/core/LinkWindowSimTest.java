package io.kaiku.node.carrier.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.netty.connection.FairMemoryBudget;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Floods links whose path is a bottleneck with an unlimited buffer, followed by a delay. */
class LinkWindowSimTest {
  private static final int MIN_BYTES = 1 << 20;
  private static final int FRAME_BYTES = 100 << 10;

  private FairMemoryBudget budget = new FairMemoryBudget(1L << 30);
  private long nowMs = 1_000_000;

  private final class Link {
    final AckTracker<Long> tracker = new AckTracker<>(new LinkWindow(MIN_BYTES, budget));
    final Deque<Long> responsesMs = new ArrayDeque<>();
    int roundTripMs;
    double bytesPerMs;
    double busyUntilMs;
    long acknowledgedBytes;
    boolean floods = true;
    boolean stalled;

    Link(int megabits, int roundTripMs) {
      this.bytesPerMs = megabits * 125.0;
      this.roundTripMs = roundTripMs;
    }

    void step() {
      while (!stalled && !responsesMs.isEmpty() && responsesMs.element() <= nowMs) {
        responsesMs.remove();
        acknowledgedBytes += (long) FRAME_BYTES * tracker.onResponses(1, nowMs).size();
      }
      while (floods && tracker.makeRoom()) {
        tracker.onSent(nowMs, FRAME_BYTES, nowMs);
        busyUntilMs = Math.max(busyUntilMs, (double) nowMs) + FRAME_BYTES / bytesPerMs;
        request(false);
      }
      request(true);
    }

    private void request(boolean idle) {
      if (tracker.pollRequest(idle, nowMs)) {
        responsesMs.add((long) Math.ceil(busyUntilMs) + roundTripMs);
      }
    }
  }

  private void run(List<Link> links, long durationMs) {
    for (long endMs = nowMs + durationMs; nowMs < endMs; nowMs++) {
      links.forEach(Link::step);
    }
  }

  /** Returns the share of a link's capacity that is used in the next two seconds. */
  private double utilisationOf(Link link) {
    link.acknowledgedBytes = 0;
    run(List.of(link), 2_000);
    return link.acknowledgedBytes / (2_000 * link.bytesPerMs);
  }

  @ParameterizedTest
  @CsvSource({"100, 80", "1000, 80", "5000, 80", "1000, 250", "10000, 40"})
  void fillsThePathAndQueuesLessThanARoundTrip(int megabits, int roundTripMs) {
    var link = new Link(megabits, roundTripMs);
    run(List.of(link), 20L * roundTripMs);

    for (int period = 0; period < 10; period++) {
      assertThat(utilisationOf(link)).isGreaterThan(0.95);
      assertThat(link.busyUntilMs - nowMs).isLessThan(roundTripMs);
    }
  }

  @Test
  void followsThePathWhenItsCapacityChanges() {
    SeedRunner.each(
        10,
        seed -> {
          var random = new SplittableRandom(seed);
          var link = new Link(1_000, random.nextInt(60, 200));
          for (int change = 0; change < 5; change++) {
            link.bytesPerMs = 125.0 * random.nextInt(150, 2_000);
            run(List.of(link), 40L * link.roundTripMs);

            assertThat(utilisationOf(link)).isGreaterThan(0.95);
            assertThat(link.busyUntilMs - nowMs).isLessThan(link.roundTripMs);
          }
          link.floods = false;
          run(List.of(link), 1_000);
          assertThat(budget.used()).as("borrowed by an idle link").isZero();
        });
  }

  @Test
  void aShortPauseOfTheSenderDoesNotLengthenTheQueue() {
    SeedRunner.each(
        10,
        seed -> {
          var random = new SplittableRandom(seed);
          var link = new Link(100, 80);
          run(List.of(link), 3_000);
          for (int pause = 0; pause < 10; pause++) {
            nowMs += random.nextInt(20, 60);
            double longestMs = 0;
            for (int ms = random.nextInt(500, 1_000); ms > 0; ms--) {
              run(List.of(link), 1);
              longestMs = Math.max(longestMs, link.busyUntilMs - nowMs);
            }
            assertThat(longestMs).isLessThan(link.roundTripMs);
          }
        });
  }

  @Test
  void fillsAPathThatHasBecomeLonger() {
    var link = new Link(1_000, 20);
    run(List.of(link), 2_000);

    link.roundTripMs = 80;
    run(List.of(link), 5_000);

    assertThat(utilisationOf(link)).isGreaterThan(0.95);
  }

  @Test
  void aSlowPathStaysFullWithTheMinimum() {
    var link = new Link(30, 80);
    run(List.of(link), 2_000);

    for (int period = 0; period < 20; period++) {
      assertThat(utilisationOf(link)).isGreaterThan(0.9);
      assertThat(link.tracker.retained().size()).isLessThanOrEqualTo(MIN_BYTES / FRAME_BYTES + 1);
    }
  }

  @Test
  void stalledLinksStayWithinTheBudget() {
    budget = new FairMemoryBudget(64 << 20);
    List<Link> links = Stream.generate(() -> new Link(5_000, 80)).limit(10).toList();
    run(links, 3_000);
    links.forEach(link -> link.stalled = true);
    run(links, 3_000);

    long frames = links.stream().mapToLong(link -> link.tracker.retained().size()).sum();
    assertThat(frames * FRAME_BYTES)
        .isBetween(32L << 20, (32L << 20) + 10 * (MIN_BYTES + FRAME_BYTES));
    links.forEach(link -> budget.release(link.tracker.closeWindow()));
    assertThat(budget.used()).isZero();
  }
}
