package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.GossipsubCommand;
import io.kaiku.gossipsub.core.GossipsubEvent;
import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.gossipsub.core.GossipsubTimer;
import io.kaiku.gossipsub.core.Score;
import io.kaiku.gossipsub.core.ScoreParams;
import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.StreamControl;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Observer;
import io.kaiku.kernel.machine.Out;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.protocol.Tools;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The metrics and warnings of one router instance. Metric names follow the common proposal for
 * gossipsub (libp2p/specs, pull request 695). Topics beyond a limit of a few dozen are tagged
 * {@code other}.
 */
final class RouterMetrics
    implements Observer<GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent> {
  private static final Logger LOG = LoggerFactory.getLogger(PubSub.class);
  private static final Map<DropReason, String> DROP_COUNTERS = new EnumMap<>(DropReason.class);

  static {
    for (DropReason reason : DropReason.values()) {
      DROP_COUNTERS.put(reason, "refused." + reason.name().toLowerCase(Locale.ROOT));
    }
  }

  final LongConsumer heartbeatNanos = Metrics.timer("gossipsub.heartbeat.duration", Map.of());

  private final TopicCounters topicCounters;
  private final Tools tools;
  private final Map<String, String> tags;
  private final List<Counters> registered = new ArrayList<>();
  private final LogThrottle unclaimedLog = new LogThrottle();
  private final Counters received;
  private final Counters delivered;
  private final Counters published;
  private final Counters rejected;
  private final Counters duplicates;
  private final Counters grafts;
  private final Counters prunes;
  private final Counters rpcsIn;
  private final Counters rpcsOut;
  private final Counters throttled;
  private final Counters earlyGrafts;
  private final Counters penalties;
  private final Consumer<Map<String, Double>> belowThreshold;

  RouterMetrics(PeerId self, Tools tools, TopicCounters topicCounters, LongAdder allDuplicates) {
    this.topicCounters = topicCounters;
    this.tools = tools;
    this.tags = Map.of("peer", Metrics.peerTag(self));
    this.received = counterBy("topic", "message.received");
    this.delivered = counterBy("topic", "message.delivered");
    this.published = counterBy("topic", "message.published");
    this.rejected = counterBy("topic", "message.rejected");
    Counters byTopic = counterBy("topic", "message.duplicate");
    this.duplicates =
        (topic, times) -> {
          allDuplicates.add(times);
          byTopic.count(topic, times);
        };
    this.grafts = counterBy("topic", "peer.graft");
    this.prunes = counterBy("topic", "peer.prune");
    this.rpcsIn = counterBy("message_type", "rpc.received");
    this.rpcsOut = counterBy("message_type", "rpc.sent");
    this.throttled = counterBy("reason", "peer.throttled");
    this.earlyGrafts = counterBy("topic", "backoff.violations");
    this.penalties = counterBy("penalty_type", "score.penalty");
    tools
        .counters()
        .count("refused.duplicate", 0); // dashboards need the series even if it stays zero
    this.belowThreshold = Metrics.gauges("gossipsub.peers.below", tags, "threshold");
  }

  @Override
  public void saw(
      In<GossipsubCommand, Rpc, GossipsubTimer> in,
      Iterable<Out<Rpc, GossipsubTimer, GossipsubEvent>> effects,
      long nowMs) {
    if (in instanceof In.Received(var from, Rpc rpc)) {
      count(rpcsIn, rpc);
    }
    for (var effect : effects) {
      if (effect instanceof Out.Send(var to, Rpc rpc)) {
        count(rpcsOut, rpc);
        countControl(rpc);
        if (rpc.priority() == Rpc.Priority.CONTROL) {
          rpc.control().graft().forEach(grafts::count);
          rpc.control().prune().forEach(prune -> prunes.count(prune.topic()));
        }
      }
    }
  }

  /** Counts a sent RPC and its size by purpose, unless it carries the application's messages. */
  private void countControl(Rpc rpc) {
    Purpose purpose = Metrics.isEnabled() ? Purpose.of(rpc) : null;
    if (purpose != null) {
      tools.counters().count(purpose.messages);
      tools.counters().count(purpose.bytes, rpc.size());
    }
  }

  private enum Purpose {
    /** Subscriptions and mesh changes. */
    MESH,
    /** Hints about single messages, and the requests for them. */
    GOSSIP,
    HEADS,
    OVERLAY;

    final String messages = name().toLowerCase(Locale.ROOT) + ".sent";
    final String bytes = messages + "_bytes";

    static @Nullable Purpose of(Rpc rpc) {
      if (!rpc.messages().isEmpty()) {
        return rpc.messages().getFirst().topic().equals(PubSub.OVERLAY_TOPIC) ? OVERLAY : null;
      }
      return switch (rpc.extensions().isEmpty() ? null : rpc.extensions().getFirst()) {
        case StreamControl.Heads heads -> HEADS;
        case StreamControl.Digests digests -> HEADS;
        case StreamControl.Mismatch mismatch -> HEADS;
        case StreamControl.Repair repair -> null;
        case Extension.Partial part -> null;
        case null, default -> rpc.priority() == Rpc.Priority.CONTROL ? MESH : GOSSIP;
      };
    }
  }

  void onDelivered(String topic, int events, boolean local, boolean isPublic) {
    TopicCounters.Counts counts = topicCounters.of(topic);
    if (counts.isPublic != isPublic) {
      counts.isPublic = isPublic;
    }
    if (local) {
      counts.published.add(events);
      published.count(topic, events);
    } else {
      counts.received.add(events);
      received.count(topic, events);
      delivered.count(topic, events);
    }
  }

  /** Records a duplicate that was dropped before it reached the router. Thread-safe. */
  void onEarlyDuplicate(String topic) {
    rpcsIn.count("publish");
    duplicates.count(topic);
    tools.counters().count("refused.duplicate");
  }

  /** Records a local message that was dropped because no remote peer subscribed to its topic. */
  void onUnclaimed(String topic, int events) {
    if (events == 0 || topic.equals(PubSub.OVERLAY_TOPIC)) {
      return;
    }
    tools.counters().count("publish.unclaimed", events);
    long count = unclaimedLog.record(events, tools.clock().nowMs());
    if (count > 0) {
      LOG.info(
          "{} published events reached no remote peer because none subscribed in time; latest"
              + " topic: {}",
          count,
          topic);
    }
  }

  static void logDroppedAtClose(String topic, long count) {
    if (count > 0) {
      LOG.atWarn()
          .addKeyValue("topic", topic)
          .log(
              "{} received events of topic {} reached no subscriber because the peer was closing;"
                  + " their senders may count them as delivered",
              count,
              topic);
    }
  }

  void onDropped(GossipsubEvent.Dropped event) {
    String topic = event.topic();
    tools.counters().count(DROP_COUNTERS.getOrDefault(event.reason(), "refused"), event.count());
    switch (event.reason()) {
      case DUPLICATE -> duplicates.count(topic);
      case IGNORED -> received.count(topic);
      case POLICY, NO_PUBLISHER, NOT_GRANTED, UNKNOWN_AUTHOR, TOO_LARGE, NO_ID, REPLAYED -> {
        received.count(topic);
        rejected.count(topic);
      }
      case FORGED, REJECTED, MALFORMED_BATCH -> {
        received.count(topic);
        rejected.count(topic);
        penalties.count("invalid_message");
      }
      case EARLY_GRAFT -> earlyGrafts.count(topic);
      case BROKEN_PROMISE -> penalties.count("broken_promise");
      case QUEUE_FULL, THROTTLED, GRAYLISTED, CHURN, IHAVE_FLOOD, IWANT_FLOOD, IDONTWANT_FLOOD ->
          throttled.count(event.reason().name().toLowerCase(Locale.ROOT));
      case NOT_JOINED,
          NO_SUBSCRIBER,
          OUR_OWN,
          VERDICT_LATE,
          TOPIC_NAME,
          TOPIC_LIMIT,
          UNKNOWN_PEER -> {}
    }
    warn(event);
  }

  private void warn(GossipsubEvent.Dropped event) {
    switch (event.reason()) {
      case TOPIC_LIMIT ->
          tools
              .log()
              .warn(
                  "gossipsub.topic_limit",
                  event.from(),
                  () ->
                      "the peer's subscriptions exceed the per-peer or total limit, so further ones"
                          + " are ignored unless the topic is already joined here; raise"
                          + " kaiku.gossipsub.limits.peer.max-topics or max-other-topics-bytes if"
                          + " the peer is trusted");
      case POLICY ->
          warnOfLoss(
              event,
              "they violate its signature policy: give the topic the same signature-policy,"
                  + " message-id and ordered at all peers");
      case QUEUE_FULL ->
          warnOfLoss(
              event,
              "the validation queue is full: make the validator faster, or raise max-pending");
      case NO_PUBLISHER ->
          warnOfLoss(
              event,
              "their author is not among its publishers: give the topic the same list at all"
                  + " peers");
      case UNKNOWN_AUTHOR ->
          warnOfLoss(
              event,
              "this peer has no policy, or knows no valid certificate of their author: it has"
                  + " expired, is revoked, or is from a CA that this peer lacks");
      case TOO_LARGE ->
          warnOfLoss(
              event, "they exceed its max-data-bytes: give the topic the same limit at all peers");
      case NO_ID ->
          warnOfLoss(event, "its message ID function has failed or returned an invalid ID");
      case NO_SUBSCRIBER ->
          tools
              .log()
              .warn(
                  "gossipsub.no_subscriber",
                  event.from(),
                  () ->
                      "the peer is sent no events of topic "
                          + event.topic()
                          + " because it is not among its subscribers");
      default -> {}
    }
  }

  private void warnOfLoss(GossipsubEvent.Dropped event, String cause) {
    tools
        .log()
        .warn(
            "gossipsub." + event.reason().name().toLowerCase(Locale.ROOT),
            event.from(),
            () -> "the peer's events in topic " + event.topic() + " are dropped because " + cause);
  }

  /** Updates the score gauges and warns about negative scores. Called at each heartbeat. */
  void onScores(Map<PeerId, Score> scores, ScoreParams.Thresholds thresholds) {
    Map<String, Double> counts =
        new HashMap<>(
            Map.of(
                "mesh",
                0.0,
                "gossip",
                thresholds.gossip(),
                "publish",
                thresholds.publish(),
                "graylist",
                thresholds.graylist()));
    counts.replaceAll(
        (name, threshold) ->
            (double) scores.values().stream().filter(score -> score.total() < threshold).count());
    belowThreshold.accept(counts);
    scores.forEach(
        (peer, score) -> {
          if (score.total() < 0 && score.application() >= 0) {
            tools
                .log()
                .warn(
                    "gossipsub.low_score",
                    peer,
                    () ->
                        String.format(
                            Locale.ROOT,
                            "its score is %.0f, so %s: %s",
                            score.total(),
                            score.total() < thresholds.graylist()
                                ? "it is graylisted and its events are ignored"
                                : "it is excluded from all meshes",
                            cause(score)));
          }
        });
  }

  void close() {
    registered.forEach(Counters::remove);
    belowThreshold.accept(Map.of());
  }

  private static String cause(Score score) {
    if (score.colocation() < 0) {
      return "too many peers share its address; if they are yours, add it to"
          + " kaiku.gossipsub.score.colocation.allowed";
    }
    if (score.invalidMessages() < 0) {
      return "it sends forged or rejected events; if honest peers may send those, return IGNORE"
          + " from the validator";
    }
    return score.behaviour() < 0
        ? "it sends GRAFT during back-off, or does not answer IWANT for its own IHAVE"
        : "it delivers fewer events than score.mesh-deliveries of a topic expects";
  }

  private static void count(Counters counters, Rpc rpc) {
    Rpc.Control control = rpc.control();
    count(counters, "publish", rpc.messages());
    count(counters, "subscribe", rpc.subscriptions());
    count(counters, "graft", control.graft());
    count(counters, "prune", control.prune());
    count(counters, "ihave", control.ihave());
    count(counters, "iwant", control.iwant());
    count(counters, "idontwant", control.idontwant());
  }

  private static void count(Counters counters, String type, List<?> parts) {
    if (!parts.isEmpty()) {
      counters.count(type);
    }
  }

  private Counters counterBy(String tag, String name) {
    Counters counters = Metrics.countsBy(tag, "gossipsub." + name, tags);
    registered.add(counters);
    return counters;
  }
}
