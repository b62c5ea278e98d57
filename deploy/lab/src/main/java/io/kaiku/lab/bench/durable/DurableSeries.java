package io.kaiku.lab.bench.durable;

import io.kaiku.lab.bench.compare.BenchCase;
import io.kaiku.lab.bench.compare.Metric;
import io.kaiku.lab.bench.store.Setup;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.Set;

/**
 * Workloads that share their servers, and so fail together, with Kaiku's targets for them.
 *
 * @param hasDefaultHandler whether the concurrent handler has its default options, for which there
 *     is a target
 */
public record DurableSeries(int copies, Set<DurableWorkload> workloads, boolean hasDefaultHandler)
    implements BenchCase {
  private static final Set<Metric> RATED =
      Set.of(Metric.RATE, Metric.P50, Metric.P99, DurableWorkload.CATCH_UP_RATE);

  private static final Map<Metric, Double> BOUNDS =
      Map.ofEntries(
          Map.entry(DurableWorkload.CONCURRENT_RATE, 8_000.0), // The default handler allows 10,000.
          Map.entry(DurableWorkload.LEADER_TRIPS, 1.3),
          Map.entry(DurableWorkload.LEADER_QUIET_TRIPS, 1.3),
          Map.entry(DurableWorkload.OTHER_TRIPS, 2.35),
          Map.entry(DurableWorkload.OTHER_QUIET_TRIPS, 2.35),
          Map.entry(DurableWorkload.CONSUMER_CORES, 0.2),
          Map.entry(DurableWorkload.IDLE_CPU, 2.0),
          Map.entry(DurableWorkload.IDLE_TRAFFIC, 5_000.0));

  @Override
  public String title() {
    return copies + (copies == 1 ? " copy" : " copies");
  }

  /** Returns whether the system syncs before it acknowledges, as Kaiku does. */
  @Override
  public boolean isRival(String system) {
    return !system.endsWith(Setup.UNSYNCED);
  }

  @Override
  public OptionalDouble target(Metric metric, String rival) {
    if (!RATED.contains(metric)) {
      return OptionalDouble.empty();
    }
    if (metric.equals(Metric.P50) || (metric.equals(Metric.P99) && copies == 1)) {
      return OptionalDouble.of(0.4);
    }
    if (copies > 1 && rival.equals("kafka") && !metric.equals(Metric.P99)) {
      return OptionalDouble.of(metric.equals(Metric.RATE) ? 0.75 : 0.8);
    }
    return OptionalDouble.of(1);
  }

  @Override
  public OptionalDouble bound(Metric metric) {
    Double bound = BOUNDS.get(metric);
    return bound == null || (metric.equals(DurableWorkload.CONCURRENT_RATE) && !hasDefaultHandler)
        ? OptionalDouble.empty()
        : OptionalDouble.of(bound);
  }
}
