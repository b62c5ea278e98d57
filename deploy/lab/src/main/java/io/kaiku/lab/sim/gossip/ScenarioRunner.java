package io.kaiku.lab.sim.gossip;

import io.kaiku.lab.sim.heap.HeapGuard;
import java.util.Locale;
import java.util.LongSummaryStatistics;
import java.util.concurrent.TimeUnit;
import java.util.function.DoubleConsumer;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/** Runs scenarios within the heap of this process, and reports the progress of large ones. */
final class ScenarioRunner {
  /** The number of peers, including sybils, from which a run has a pilot and reports progress. */
  private static final int LARGE = 30_000;

  private static final int PILOT_PEERS = 1_000;
  private static final int PILOT_SAMPLES = 10;

  private final @Nullable SimCluster cluster;

  ScenarioRunner(@Nullable SimCluster cluster) {
    this.cluster = cluster;
  }

  /**
   * Refuses a large scenario that would not fit. The memory of a peer depends on the scenario and
   * on the JVM, so it is measured in a pilot run with fewer peers.
   */
  void requireRoom(Scenario scenario) {
    if (scenario.peers() < LARGE) {
      return;
    }
    Scenario pilot =
        scenario.withPeers(
            (int) Math.max(2, (long) PILOT_PEERS * scenario.honest / scenario.peers()));
    var live = new LongSummaryStatistics();
    new GossipSimulation(pilot, 1, null)
        .run(inSteps(PILOT_SAMPLES, step -> HeapGuard.liveBytes().ifPresent(live)));
    if (live.getCount() > 0) {
      // The baseline is taken last, so that it includes the classes that the pilot has loaded.
      long bytes = (live.getMax() - HeapGuard.liveBytes().orElse(0)) / pilot.peers();
      int peers = Math.ceilDiv(scenario.peers(), cluster == null ? 1 : cluster.size());
      HeapGuard.requireRoom(peers, bytes);
      log(String.format(Locale.ROOT, "a peer takes about %,d bytes of heap", bytes));
    }
  }

  ScenarioReport run(Scenario scenario) {
    if (scenario.peers() >= LARGE) {
      System.gc(); // The garbage of earlier runs is cheap to collect only while the heap is empty.
    }
    long startNanos = System.nanoTime();
    IntConsumer report =
        tenths -> {
          if (scenario.peers() >= LARGE) {
            long seconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - startNanos);
            log(
                String.format(
                    Locale.ROOT,
                    "%,d peers: %d %% after %d s",
                    scenario.peers(),
                    10 * tenths,
                    seconds));
          }
        };
    try {
      return new ScenarioReport(
          scenario,
          new GossipSimulation(scenario, Runtime.getRuntime().availableProcessors(), cluster)
              .run(inSteps(10, report).andThen(share -> HeapGuard.check())));
    } catch (OutOfMemoryError e) {
      throw HeapGuard.exhausted();
    }
  }

  /**
   * Returns a listener that passes on each of the steps from 1 to {@code steps} as it completes.
   */
  private static DoubleConsumer inSteps(int steps, IntConsumer listener) {
    int[] completed = {0};
    return share -> {
      if ((int) (share * steps) > completed[0]) {
        completed[0] = (int) (share * steps);
        listener.accept(completed[0]);
      }
    };
  }

  /** Writes to stderr, because stdout depends only on the scenario and the seed. */
  private static void log(String text) {
    System.err.println("kaiku: " + text);
  }
}
