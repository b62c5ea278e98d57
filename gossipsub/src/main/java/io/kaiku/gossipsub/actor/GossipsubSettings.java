package io.kaiku.gossipsub.actor;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.gossipsub.core.Gossipsub;
import io.kaiku.gossipsub.core.GossipsubConfig;
import io.kaiku.gossipsub.core.GossipsubConfig.GossipParams;
import io.kaiku.gossipsub.core.GossipsubConfig.MeshParams;
import io.kaiku.gossipsub.core.GossipsubConfig.PeerLimits;
import io.kaiku.gossipsub.core.GossipsubConfig.RouterLimits;
import io.kaiku.gossipsub.core.GossipsubConfig.Timing;
import io.kaiku.gossipsub.core.ScoreParams;
import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.gossipsub.core.ordering.OrderingConfig;
import io.kaiku.gossipsub.core.rpc.MessageIdFunction;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.node.carrier.LinkConfig;
import java.util.List;
import java.util.Locale;

/**
 * The settings below {@code kaiku.gossipsub}; {@code reference.conf} explains each value.
 *
 * @param router the parameters of the router
 * @param maxRpcBytes the initial size limit for received RPCs
 * @param rpcCeilingBytes how far topics with larger payloads may raise that limit
 * @param maxWaiting the most publishes that may be in progress
 * @param adaptiveWindow whether numbered events have an {@linkplain PublishWindow#adaptive
 *     adaptive} limit instead
 * @param maxWaitingBytes the limit for the sum of their payloads
 * @param verifiers how many signatures are verified in parallel
 * @param maxConcurrentValidations how many calls of one topic's validator may run at a time
 * @param direct the addresses of direct peers
 * @param privateNetwork whether only members can connect
 * @param topic the defaults for {@link #applyOverrides}
 */
public record GossipsubSettings(
    GossipsubConfig router,
    int maxRpcBytes,
    int rpcCeilingBytes,
    int maxWaiting,
    boolean adaptiveWindow,
    long maxWaitingBytes,
    int verifiers,
    int maxConcurrentValidations,
    List<Multiaddr> direct,
    boolean privateNetwork,
    Config topic) {
  /** The room reserved for the fields of a message other than its payload. */
  static final int ENVELOPE_BYTES = 4_096;

  /** The default RPC size limit, here and in other implementations. */
  private static final int STANDARD_RPC_BYTES = 1 << 20;

  private static final int AUTO_MAX_WAITING = 10_000;
  private static final int MAX_RPC_BYTES = 64 << 20;
  private static final long MIN_HEAP_SHARE_BYTES = 4L << 20;

  /** The approximate memory of one id in a seen cache. */
  private static final int BYTES_PER_SEEN_ID = 40;

  /** The approximate memory of the position of one event stream. */
  private static final int BYTES_PER_STREAM = 1_000;

  /** Rejects invalid values. */
  public GossipsubSettings {
    requireSafePolicy(router.topicDefaults(), privateNetwork);
    int maxDataBytes = router.topicDefaults().maxDataBytes();
    require(
        maxDataBytes <= rpcCeilingBytes - ENVELOPE_BYTES,
        "topic.max-data-bytes is "
            + maxDataBytes
            + ": lower it, or raise kaiku.gossipsub.limits.max-rpc-bytes and max-pending-bytes,"
            + " to leave "
            + ENVELOPE_BYTES
            + " bytes for other fields");
    require(
        maxWaiting >= 1 && maxWaitingBytes >= 65_536,
        "publish.max-waiting must be at least 1 and max-waiting-bytes at least 64 KiB, not "
            + maxWaiting
            + " and "
            + maxWaitingBytes);
    long minAckTimeoutMs = router.timing().minAckTimeoutMs();
    require(
        minAckTimeoutMs >= 1,
        "publish.min-ack-timeout must be at least 1 ms, not " + minAckTimeoutMs);
    require(
        verifiers >= 1 && verifiers <= 64,
        "validation.verifiers must be 1 to 64, or auto, not " + verifiers);
    require(
        maxConcurrentValidations >= 1 && maxConcurrentValidations <= 4_096,
        "validation.max-concurrent must be 1 to 4096, not " + maxConcurrentValidations);
  }

  /**
   * Returns the limit on the total encoded size of the local subscriptions. All subscriptions, and
   * one GRAFT for each, must fit into the send queue of a new peer.
   */
  long maxAnnouncedBytes() {
    return LinkConfig.of(Gossipsub.PROTOCOLS, maxRpcBytes).maxQueueBytes() * 3L / 8;
  }

  /** Loads the settings from system properties, {@code application.conf} and the defaults. */
  public static GossipsubSettings load() {
    return parse(ConfigFactory.load().getConfig("kaiku.gossipsub"));
  }

  /** Parses the settings for a peer in a public network that has no data centre label. */
  public static GossipsubSettings parse(Config config) {
    return parse(config, "", false);
  }

  /**
   * Parses the settings below {@code kaiku.gossipsub}.
   *
   * @throws IllegalArgumentException if a value is invalid
   * @throws com.typesafe.config.ConfigException if a value is missing or has the wrong type
   */
  public static GossipsubSettings parse(Config config, String dataCentre, boolean privateNetwork) {
    var mesh =
        new MeshParams(
            config.getInt("mesh.d"),
            config.getInt("mesh.d-low"),
            config.getInt("mesh.d-high"),
            config.getInt("mesh.d-score"),
            config.getInt("mesh.d-out"));
    var gossip =
        new GossipParams(
            config.getBoolean("gossip.flood-publish"),
            config.getInt("gossip.d-lazy"),
            config.getDouble("gossip.factor"),
            config.getInt("gossip.history-length"),
            config.getInt("gossip.history-gossip"),
            bytes(config, "gossip.large-message"),
            config.getInt("mesh.d-eager"),
            config.getBoolean("mesh.peer-exchange"));
    var timing =
        new Timing(
            config.getDuration("timing.heartbeat").toMillis(),
            config.getDuration("timing.fanout-ttl").toMillis(),
            config.getDuration("timing.seen-ttl").toMillis(),
            config.getDuration("timing.prune-backoff").toMillis(),
            config.getDuration("timing.unsubscribe-backoff").toMillis(),
            config.getDuration("publish.min-ack-timeout").toMillis());
    var peer =
        new PeerLimits(
            config.getInt("limits.peer.max-topics"),
            config.getInt("limits.peer.max-topic-bytes"),
            config.getInt("limits.peer.max-ihave-rpcs"),
            config.getInt("limits.peer.max-ids"),
            config.getInt("limits.peer.max-retransmissions"));
    var limits =
        new RouterLimits(
            peer,
            config.getInt("limits.max-pending"),
            capToHeap(config.getBytes("limits.max-pending-bytes")),
            capToHeap(config.getBytes("limits.max-cache-bytes")),
            (int)
                Math.min(
                    config.getInt("limits.max-seen"),
                    capToHeap(Long.MAX_VALUE) / BYTES_PER_SEEN_ID),
            capToHeap(config.getBytes("limits.max-other-topics-bytes")));
    List<Multiaddr> direct = config.getStringList("direct").stream().map(Multiaddr::of).toList();
    require(
        direct.stream().allMatch(address -> address.peerId().isPresent()),
        "direct takes addresses that end in /p2p/…, not " + direct);
    Config topic = config.getConfig("topic");
    TopicConfig defaults = applyOverrides(TopicConfig.signed(), topic, topic);
    int configuredRpcBytes = bytes(config, "limits.max-rpc-bytes");
    boolean rpcGrows = configuredRpcBytes == STANDARD_RPC_BYTES;
    int maxRpcBytes =
        rpcGrows
            ? Math.max(STANDARD_RPC_BYTES, defaults.maxDataBytes() + ENVELOPE_BYTES)
            : configuredRpcBytes;
    boolean adaptiveWindow = config.getString("publish.max-waiting").equals("auto");
    return new GossipsubSettings(
        new GossipsubConfig(
            mesh,
            gossip,
            timing,
            limits,
            defaults,
            score(config.getConfig("score"), topic, privateNetwork),
            dataCentre,
            direct.stream().flatMap(address -> address.peerId().stream()).toList(),
            new OrderingConfig(
                config.getDuration("ordering.retention").toMillis(),
                Math.min(
                    config.getBytes("ordering.cache-bytes"), Runtime.getRuntime().maxMemory() / 4),
                (int)
                    Math.min(
                        config.getInt("ordering.max-streams"),
                        capToHeap(Long.MAX_VALUE) / BYTES_PER_STREAM))),
        maxRpcBytes,
        // A larger message would never fit into the validation queue.
        rpcGrows
            ? Math.clamp(limits.maxPendingBytes(), STANDARD_RPC_BYTES, MAX_RPC_BYTES)
            : maxRpcBytes,
        adaptiveWindow ? AUTO_MAX_WAITING : config.getInt("publish.max-waiting"),
        adaptiveWindow,
        capToHeap(config.getBytes("publish.max-waiting-bytes")),
        config.getString("validation.verifiers").equals("auto")
            ? Math.clamp(Runtime.getRuntime().availableProcessors(), 1, 8)
            : config.getInt("validation.verifiers"),
        config.getInt("validation.max-concurrent"),
        direct,
        privateNetwork,
        topic);
  }

  /**
   * Caps a configured size at an eighth of the heap, so that the defaults are safe in small heaps.
   */
  private static long capToHeap(long configuredBytes) {
    return Math.min(
        configuredBytes, Math.max(MIN_HEAP_SHARE_BYTES, Runtime.getRuntime().maxMemory() / 8));
  }

  /**
   * Returns a topic configuration with overrides that use the keys of {@code
   * kaiku.gossipsub.topic}.
   *
   * @throws IllegalArgumentException if a key is unknown or a value is invalid
   */
  public TopicConfig applyOverrides(TopicConfig topicConfig, Config overrides) {
    for (var setting : overrides.entrySet()) {
      require(
          topic.hasPath(setting.getKey()),
          "topic has no setting "
              + setting.getKey()
              + ". A topic in kaiku.streams.topics takes publishers, subscribers and the settings"
              + " of kaiku.gossipsub.topic");
    }
    TopicConfig result = applyOverrides(topicConfig, overrides, topic);
    requireSafePolicy(result, privateNetwork);
    return result;
  }

  private static TopicConfig applyOverrides(TopicConfig base, Config overrides, Config defaults) {
    TopicConfig topicConfig = base;
    if (overrides.hasPath("signature-policy")) {
      String policy = overrides.getString("signature-policy");
      require(
          List.of("strict-sign", "strict-no-sign", "hop-by-hop").contains(policy),
          "topic.signature-policy must be strict-sign, strict-no-sign or hop-by-hop, not "
              + policy);
      topicConfig =
          topicConfig.withPolicy(
              SignaturePolicy.valueOf(policy.replace('-', '_').toUpperCase(Locale.ROOT)));
    }
    if (topicConfig.policy() != base.policy() || overrides.hasPath("message-id")) {
      String id = overrides.withFallback(defaults).getString("message-id");
      boolean anonymous = topicConfig.policy() == SignaturePolicy.STRICT_NO_SIGN;
      require(
          id.equals("auto") || id.equals("content") || (id.equals("origin") && !anonymous),
          "topic.message-id must be auto, content or (if messages name their author) origin, not "
              + id);
      topicConfig =
          topicConfig.withMessageId(
              anonymous || id.equals("content")
                  ? MessageIdFunction.CONTENT
                  : MessageIdFunction.ORIGIN);
    }
    if (overrides.hasPath("max-data-bytes")) {
      topicConfig =
          topicConfig.withMaxDataBytes(bytes(overrides.atKey("topic"), "topic.max-data-bytes"));
    }
    if (overrides.hasPath("ordered")) {
      topicConfig = topicConfig.withOrdered(overrides.getBoolean("ordered"));
    }
    if (overrides.hasPath("compression")) {
      topicConfig = topicConfig.withCompression(overrides.getBoolean("compression"));
    }
    if (overrides.hasPath("max-pending")) {
      topicConfig = topicConfig.withMaxPending(overrides.getInt("max-pending"));
    }
    return overrides.hasPath("score")
        ? topicConfig.withScore(
            topicScoreParams(overrides.withFallback(defaults).getConfig("score")))
        : topicConfig;
  }

  static void requireSafePolicy(TopicConfig topicConfig, boolean privateNetwork) {
    if (!privateNetwork && topicConfig.policy() == SignaturePolicy.HOP_BY_HOP) {
      throw new TopicRejectedException(
          "kaiku.gossipsub.topic.signature-policy hop-by-hop trusts every connected peer, but the"
              + " network is public",
          "close it, or sign messages");
    }
  }

  private static ScoreParams score(Config score, Config topic, boolean privateNetwork) {
    Config thresholds = score.getConfig("thresholds");
    List<String> allowed =
        privateNetwork ? List.of("0.0.0.0/0", "::/0") : score.getStringList("colocation.allowed");
    return new ScoreParams(
        new ScoreParams.Thresholds(
            thresholds.getDouble("gossip"),
            thresholds.getDouble("publish"),
            thresholds.getDouble("graylist"),
            thresholds.getDouble("accept-px"),
            thresholds.getDouble("opportunistic-graft")),
        topicScoreParams(topic.getConfig("score")),
        score.getDouble("topic-cap"),
        term(score, "colocation"),
        allowed.stream().map(IpPrefix::of).toList(),
        term(score, "behaviour"),
        score.getDuration("retain").toMillis(),
        score.getDuration("opportunistic-period").toMillis());
  }

  private static ScoreParams.TopicScoreParams topicScoreParams(Config score) {
    return new ScoreParams.TopicScoreParams(
        score.getDouble("weight"),
        term(score, "time-in-mesh"),
        term(score, "first-deliveries"),
        term(score, "mesh-deliveries"),
        score.getDouble("mesh-deliveries.cap"),
        score.getDuration("mesh-deliveries.activation").toMillis(),
        score.getDuration("mesh-deliveries.window").toMillis(),
        term(score, "mesh-failures"),
        term(score, "invalid-messages"));
  }

  private static ScoreParams.Term term(Config score, String name) {
    Config term = score.getConfig(name);
    String bound = term.hasPath("threshold") ? "threshold" : "cap";
    return new ScoreParams.Term(
        term.getDouble("weight"),
        term.hasPath(bound) ? term.getDouble(bound) : 0,
        term.hasPath("decay") ? term.getDouble("decay") : 1);
  }

  private static int bytes(Config config, String key) {
    long bytes = config.getBytes(key);
    require(bytes >= 1 && bytes <= MAX_RPC_BYTES, key + " must be 1 byte to 64 MiB, not " + bytes);
    return (int) bytes;
  }

  private static void require(boolean condition, String rule) {
    if (!condition) {
      throw new IllegalArgumentException("kaiku.gossipsub." + rule);
    }
  }
}
