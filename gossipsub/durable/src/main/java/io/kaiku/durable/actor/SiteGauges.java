package io.kaiku.durable.actor;

import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.durable.proto.Wire;
import io.kaiku.node.metrics.MetricNames;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;

/**
 * Exports how far the other sites of one replicated topic are behind. Only the leader reports them,
 * so the series of the other keepers are zero. Only one thread at a time may call it.
 */
final class SiteGauges {
  /** A site that was removed stays at zero, because reporters repeat the last value of a series. */
  private static final int MAX_SITES = 4 * TopicSite.MAX_SITES;

  private static final Lag NONE = new Lag(0, 0, false);

  private final TopicGauges gauges;
  private final Set<String> exported = new HashSet<>();
  private volatile Map<String, Lag> lags = Map.of();

  private record Lag(long events, long oldestMs, boolean hasProblem) {
    /** Combines the topics that share their series. */
    Lag merge(Lag other) {
      return new Lag(
          events + other.events,
          StatusSum.oldestOf(oldestMs, other.oldestMs),
          hasProblem || other.hasProblem);
    }
  }

  SiteGauges(TopicGauges gauges) {
    this.gauges = gauges;
  }

  /** Replaces the sample, and registers the series of new sites. */
  void update(List<Wire.SiteReport> reports) {
    Map<String, Lag> current = new HashMap<>();
    for (Wire.SiteReport report : reports) {
      current.merge(
          report.getSite(),
          new Lag(report.getUnconfirmed(), report.getOldestMs(), !report.getProblem().isEmpty()),
          Lag::merge);
    }
    lags = current;
    for (String site : current.keySet()) {
      if (exported.size() < MAX_SITES && exported.add(site)) {
        register(site);
      }
    }
  }

  private void register(String site) {
    Map<String, String> tags = Map.of("site", site);
    Supplier<Lag> lag = () -> lags.getOrDefault(site, NONE);
    gauges.add(MetricNames.SITE_LAG, TopicGauges.Unit.NONE, tags, () -> lag.get().events);
    gauges.add(
        MetricNames.SITE_OLDEST_AGE,
        TopicGauges.Unit.SECONDS,
        tags,
        () -> KeeperMetrics.ageS(lag.get().oldestMs));
    gauges.add(
        MetricNames.SITE_PROBLEM, TopicGauges.Unit.NONE, tags, () -> lag.get().hasProblem ? 1 : 0);
  }
}
