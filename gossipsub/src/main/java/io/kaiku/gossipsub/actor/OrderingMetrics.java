package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.ordering.OrderingEvent;
import io.kaiku.gossipsub.core.ordering.OrderingEvent.Counter;
import io.kaiku.gossipsub.core.ordering.StreamDelivery;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.protocol.Tools;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The metrics and log lines of the event streams of one router instance. */
final class OrderingMetrics {

  private static final Logger LOG = LoggerFactory.getLogger(PubSub.class);

  private final Tools tools;
  private final TopicCounters topicCounters;
  private final Map<String, String> tags;
  private final Map<Counter, Counters> counters = new EnumMap<>(Counter.class);
  private final Consumer<Map<String, Double>> usage;
  private final LogThrottle copiesLog = new LogThrottle();
  private final LogThrottle tooLargeLog = new LogThrottle();

  OrderingMetrics(PeerId self, Tools tools, TopicCounters topicCounters) {
    this.tools = tools;
    this.topicCounters = topicCounters;
    this.tags = Map.of("peer", Metrics.peerTag(self));
    this.usage = Metrics.gauges(MetricNames.ORDERING_USAGE, tags, "what");
  }

  void count(OrderingEvent.Counted event) {
    counters.computeIfAbsent(event.counter(), this::register).count(event.topic(), event.count());
    if (!event.topic().isEmpty()) {
      topicCounters.of(event.topic()).add(event.counter(), event.count());
    }
    if (event.counter() == Counter.TOO_LARGE
        && tooLargeLog.record(event.count(), tools.clock().nowMs()) > 0) {
      LOG.warn(
          "received events of topic {} are dropped because they exceed its max-data-bytes; give the"
              + " topic the same limit at all peers",
          event.topic());
    }
  }

  void onCopiesStarted(OrderingEvent.CopiesStarted event) {
    if (copiesLog.record(1, tools.clock().nowMs()) > 0) {
      LOG.atInfo()
          .addKeyValue("topic", event.topic())
          .log(
              "{} subscribes to {} without event streams, so each event is also signed and sent"
                  + " as a plain message, which is slower",
              event.subscriber(),
              event.topic());
    }
  }

  void onUnconfirmed(OrderingEvent.Unconfirmed event) {
    tools.counters().count("close.unconfirmed");
    tools
        .log()
        .warn(
            "gossipsub.unconfirmed",
            event.subscriber(),
            () ->
                "this peer is closing, but the subscriber has not confirmed the last events of"
                    + " topic "
                    + event.topic()
                    + "; it can recover them only from other subscribers");
  }

  void onHeartbeat(StreamDelivery.Usage current) {
    usage.accept(
        Map.of(
            "streams", (double) current.streams(),
            "streams_behind", (double) current.behind(),
            "cache_bytes", (double) current.cacheBytes()));
  }

  void close() {
    counters.values().forEach(Counters::remove);
    usage.accept(Map.of());
  }

  private Counters register(Counter counter) {
    Map<String, String> all = new HashMap<>(tags);
    all.put("event", counter.name().toLowerCase(Locale.ROOT));
    return Metrics.countsBy("topic", MetricNames.ORDERING_EVENTS, all);
  }
}
