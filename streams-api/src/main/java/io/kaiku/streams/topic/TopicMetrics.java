package io.kaiku.streams.topic;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.actor.TopicCounters;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.metrics.NameLimit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Exports the metrics of a limited number of a peer's topics; more would overload the backend.
 * Thread-safe.
 */
final class TopicMetrics {
  private static final int MAX_TOPICS = 100;

  /** The counters of an exported topic, and the open subscriptions whose backlog is measured. */
  record Exported(TopicCounters.Counts counts, Set<Subscription> subscriptions) {
    private long waiting() {
      return subscriptions.stream().mapToLong(open -> open.counts().waiting()).sum();
    }
  }

  private final PubSub pubSub;
  private final String peerTag;
  private final NameLimit names = new NameLimit(MAX_TOPICS);
  private final Map<String, Exported> topics = new HashMap<>();

  /** The actions that unregister the metrics. */
  private final List<Runnable> removers = new ArrayList<>();

  /** The router's counters of gaps and repairs, whose series should exist before the first gap. */
  private final List<Counters> repairCounters = new ArrayList<>();

  TopicMetrics(PubSub pubSub, String peerTag) {
    this.pubSub = pubSub;
    this.peerTag = peerTag;
    for (String event : List.of("gaps", "repaired", "unrecovered")) {
      var tags = Map.of("peer", peerTag, "event", event);
      Counters counters = Metrics.countsBy("topic", MetricNames.ORDERING_EVENTS, tags);
      repairCounters.add(counters);
      removers.add(counters::remove);
    }
  }

  /** Starts exporting a topic, unless it is exported already or the limit is reached. */
  synchronized void export(String topic) {
    if (topics.containsKey(topic) || topic.equals(PubSub.OVERLAY_TOPIC) || !names.admits(topic)) {
      return;
    }
    var exported = new Exported(pubSub.counters().pin(topic), ConcurrentHashMap.newKeySet());
    topics.put(topic, exported);
    addCounter(topic, "published", exported.counts::succeeded);
    addCounter(topic, "delivered", exported.counts::delivered);
    addCounter(topic, "missed", exported.counts::missed);
    repairCounters.forEach(counters -> counters.count(topic, 0));
    addGauge(MetricNames.TOPIC_WAITING, topic, exported::waiting);
    for (String name : List.of(MetricNames.TOPIC_PEERS, "gossipsub.peers.total")) {
      addGauge(name, topic, () -> pubSub.state(topic).peers().size());
    }
    for (String name : List.of(MetricNames.TOPIC_MESH, "gossipsub.mesh.peers.total")) {
      addGauge(name, topic, () -> pubSub.state(topic).meshPeers().size());
    }
  }

  /** Returns the state of a topic, or null if it is not exported. */
  synchronized @Nullable Exported get(String topic) {
    return topics.get(topic);
  }

  synchronized void removeAll() {
    removers.forEach(Runnable::run);
  }

  private void addCounter(String topic, String event, LongSupplier value) {
    var tags = Map.of("peer", peerTag, "topic", topic, "event", event);
    removers.add(Metrics.sampledCounter(MetricNames.TOPIC_EVENTS, tags, value));
  }

  private void addGauge(String name, String topic, LongSupplier value) {
    removers.add(Metrics.gauge(name, Map.of("peer", peerTag, "topic", topic), value));
  }
}
