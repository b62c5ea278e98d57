package io.kaiku.durable.actor;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import java.util.List;
import java.util.Map;

/** Counts the results of a peer's durable publishes by topic. Thread-safe. */
public final class PublisherMetrics {
  private final Counters stored;
  private final Counters notStored;
  private final Counters unknown;

  PublisherMetrics(PeerId self) {
    stored = countersFor(self, "stored");
    notStored = countersFor(self, "not_stored");
    unknown = countersFor(self, "unknown");
  }

  private static Counters countersFor(PeerId self, String result) {
    return Metrics.countsBy(
        "topic",
        MetricNames.DURABLE_PUBLISHED,
        Map.of("peer", Metrics.peerTag(self), "result", result));
  }

  /** Starts the series of a topic at zero, so that the first failure shows as an increase. */
  public void register(String topic) {
    List.of(stored, notStored, unknown).forEach(counters -> counters.count(topic, 0));
  }

  public void onStored(String topic, int events) {
    stored.count(topic, events);
  }

  public void onFailed(String topic, DurableFailure.Kind kind, int events) {
    (kind == DurableFailure.Kind.NOT_STORED ? notStored : unknown).count(topic, events);
  }

  void close() {
    List.of(stored, notStored, unknown).forEach(Counters::remove);
  }
}
