package io.kaiku.durable.actor;

import io.kaiku.durable.core.rpc.Hold;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.NameLimit;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/**
 * Exports what holds back the space of one topic. A holder gets its series when it is first
 * reported, and then stays at zero, because reporters repeat the last value of a series. Only one
 * thread at a time may call it.
 */
final class HoldGauges {
  /** The {@link NameLimit} of the holders. The rest share a series for each kind. */
  private static final int MAX_HOLDERS = 2 * Hold.MAX_REPORTED;

  private static final String OTHER = "other";

  private final TopicGauges gauges;
  private final NameLimit names = new NameLimit(MAX_HOLDERS);
  private final Set<Map<String, String>> exported = new HashSet<>();
  private volatile Map<Map<String, String>, Long> sinceMs = Map.of();

  HoldGauges(TopicGauges gauges) {
    this.gauges = gauges;
    // One series always exists, so that a query can tell "no hold" from a missing metric.
    export(Map.of("kind", "subscription", "holder", OTHER));
  }

  /** Replaces the sample, and registers the series of new holders. */
  void update(List<Hold> holds) {
    Map<Map<String, String>, Long> current = new HashMap<>();
    holds.forEach(hold -> current.merge(seriesOf(hold), hold.sinceMs(), Math::min));
    sinceMs = current;
  }

  private Map<String, String> seriesOf(Hold hold) {
    String kind = hold.kind().name().toLowerCase(Locale.ROOT);
    Map<String, String> tags =
        Map.of(
            "kind", kind, "holder", names.admits(hold.name() + " " + kind) ? hold.name() : OTHER);
    export(tags);
    return tags;
  }

  private void export(Map<String, String> tags) {
    if (exported.add(tags)) {
      gauges.add(
          MetricNames.KEEPER_HELD_BACK,
          TopicGauges.Unit.SECONDS,
          tags,
          () -> KeeperMetrics.ageS(sinceMs.getOrDefault(tags, 0L)));
    }
  }
}
