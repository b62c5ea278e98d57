package io.kaiku.streams.topic;

import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.streams.topic.Subscription.Counts;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import java.util.function.ToLongFunction;

/** How many events one topic has had, for metrics, which look at it each second. */
final class TopicMetrics {
  private final Set<Subscription> open = ConcurrentHashMap.newKeySet();
  private final LongAdder published = new LongAdder();
  private final LongAdder delivered = new LongAdder();
  private final LongAdder missed = new LongAdder();

  /** Begins to show it, until each of what is returned is run. */
  List<Runnable> show(String peer, String topic) {
    return List.of(
        show(peer, topic, "published", published::sum),
        show(peer, topic, "delivered", () -> delivered.sum() + sum(Counts::delivered)),
        show(peer, topic, "missed", () -> missed.sum() + sum(Counts::missed)),
        Metrics.gauge(
            MetricNames.TOPIC_WAITING,
            Map.of("peer", peer, "topic", topic),
            () -> sum(Counts::waiting)));
  }

  private static Runnable show(String peer, String topic, String event, LongSupplier number) {
    var tags = Map.of("peer", peer, "topic", topic, "event", event);
    return Metrics.sampledCounter(MetricNames.TOPIC_EVENTS, tags, number);
  }

  private long sum(ToLongFunction<Counts> figure) {
    return open.stream().mapToLong(one -> figure.applyAsLong(one.counts())).sum();
  }

  void published() {
    published.increment();
  }

  void begun(Subscription subscription) {
    open.add(subscription);
  }

  void ended(Subscription subscription) {
    Counts counts = subscription.counts();
    delivered.add(counts.delivered());
    missed.add(counts.missed());
    open.remove(subscription);
  }
}
