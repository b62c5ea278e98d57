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
import io.kaiku.gossipsub.core.rpc.MessageIdFunction;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.node.carrier.LinkConfig;
import java.util.List;
import java.util.Locale;

/**
 * How gossipsub behaves; every value is explained in {@code reference.conf} under {@code
 * kaiku.gossipsub}.
 *
 * @param router the parameters of the router
 * @param maxRpcBytes the largest RPC that is read at first, in bytes
 * @param rpcCeilingBytes how far topics with larger payloads may raise that limit
 * @param maxWaiting how many messages of ours may be on their way
 * @param maxWaitingBytes what their payload may take, in bytes
 * @param verifiers how many signatures are verified at a time
 * @param maxConcurrentValidations how many messages of one topic its validator judges at a time
 * @param direct the addresses of direct peers
 * @param privateNetwork whether only members can connect
 * @param topic what {@link #applyOverrides} falls back on
 */
public record GossipsubSettings(
    GossipsubConfig router,
    int maxRpcBytes,
    int rpcCeilingBytes,
    int maxWaiting,
    long maxWaitingBytes,
    int verifiers,
    int maxConcurrentValidations,
    List<Multiaddr> direct,
    boolean privateNetwork,
    Config topic) {
  /** What the fields of a message beside its payload may take, in bytes. */
  static final int ENVELOPE_BYTES = 4_096;

  /** The default RPC size limit, here and in other implementations. */
  private static final int STANDARD_RPC_BYTES = 1 << 20;

  private static final int MAX_RPC_BYTES = 64 << 20;
  private static final long LEAST_SHARE_BYTES = 4L << 20;

  /** What an id that is remembered takes, about. */
  private static final int SEEN_BYTES = 40;

  /** Refuses values that cannot work. */
  public GossipsubSettings {
    requireSafePolicy(router.topicDefaults(), privateNetwork);
    int maxDataBytes = router.topicDefaults().maxDataBytes();
    require(
        maxDataBytes <= rpcCeilingBytes - ENVELOPE_BYTES,
        "topic.max-data-bytes is "
            + maxDataBytes
            + ": lower it, or raise kaiku.gossipsub.limits.max-rpc-bytes (at its default,"
            + " max-pending-bytes), to leave "
            + ENVELOPE_BYTES
            + " bytes for other fields");
    require(
        maxWaiting >= 1 && maxWaitingBytes >= 65_536,
        "publish needs 1 <= max-waiting and 64 KiB <= max-waiting-bytes, not "
            + maxWaiting
            + " and "
            + maxWaitingBytes);
    long minAckTimeoutMs = router.timing().minAckTimeoutMs();
    require(
        minAckTimeoutMs >= 1,
        "publish.min-ack-timeout must be at least 1 ms, not " + minAckTimeoutMs);
    require(
        verifiers >= 1 && verifiers <= 64,
        "validation.verifiers is 1 to 64, or auto, not " + verifiers);
    require(
        maxConcurrentValidations >= 1 && maxConcurrentValidations <= 4_096,
        "validation.max-concurrent is 1 to 4096, not " + maxConcurrentValidations);
  }

  /**
   * What the announcement of all our topics may take, in bytes: it waits in the queue of each new
   * peer, with as many GRAFTs behind it.
   */
  long maxAnnouncedBytes() {
    return LinkConfig.of(Gossipsub.PROTOCOLS, maxRpcBytes).maxQueueBytes() * 3L / 8;
  }

  /** The defaults, under what the system properties and {@code application.conf} say. */
  public static GossipsubSettings load() {
    return parse(ConfigFactory.load().getConfig("kaiku.gossipsub"));
  }

  /** For a peer without a data centre, in an open network. */
  public static GossipsubSettings parse(Config config) {
    return parse(config, "", false);
  }

  /**
   * Reads the settings below {@code kaiku.gossipsub}.
   *
   * @throws IllegalArgumentException if a value cannot work; {@link
   *     com.typesafe.config.ConfigException} if one is missing
   */
  public static GossipsubSettings parse(Config config, String dataCentre, boolean closed) {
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
            share(config.getBytes("limits.max-pending-bytes")),
            share(config.getBytes("limits.max-cache-bytes")),
            (int) Math.min(config.getInt("limits.max-seen"), share(Long.MAX_VALUE) / SEEN_BYTES),
            share(config.getBytes("limits.max-other-topics-bytes")));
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
    return new GossipsubSettings(
        new GossipsubConfig(
            mesh,
            gossip,
            timing,
            limits,
            defaults,
            score(config.getConfig("score"), topic, closed),
            dataCentre,
            direct.stream().flatMap(address -> address.peerId().stream()).toList()),
        maxRpcBytes,
        // A larger message would never fit into the validation queue.
        rpcGrows
            ? Math.clamp(limits.maxPendingBytes(), STANDARD_RPC_BYTES, MAX_RPC_BYTES)
            : maxRpcBytes,
        config.getInt("publish.max-waiting"),
        share(config.getBytes("publish.max-waiting-bytes")),
        config.getString("validation.verifiers").equals("auto")
            ? Math.clamp(Runtime.getRuntime().availableProcessors(), 1, 8)
            : config.getInt("validation.verifiers"),
        config.getInt("validation.max-concurrent"),
        direct,
        closed,
        topic);
  }

  /** What was configured, but no more than an eighth of the heap: small heaps stay whole. */
  private static long share(long configuredBytes) {
    return Math.min(
        configuredBytes, Math.max(LEAST_SHARE_BYTES, Runtime.getRuntime().maxMemory() / 8));
  }

  /**
   * The rules of a topic, changed by settings with the keys of {@code kaiku.gossipsub.topic}.
   *
   * @throws IllegalArgumentException if they cannot work
   */
  public TopicConfig applyOverrides(TopicConfig rules, Config said) {
    for (var setting : said.entrySet()) {
      require(
          topic.hasPath(setting.getKey()),
          "topic has no " + setting.getKey() + ": see reference.conf");
    }
    TopicConfig changed = applyOverrides(rules, said, topic);
    requireSafePolicy(changed, privateNetwork);
    return changed;
  }

  private static TopicConfig applyOverrides(TopicConfig given, Config said, Config defaults) {
    TopicConfig rules = given;
    if (said.hasPath("signature-policy")) {
      String policy = said.getString("signature-policy");
      require(
          List.of("strict-sign", "strict-no-sign", "hop-by-hop").contains(policy),
          "topic.signature-policy is strict-sign, strict-no-sign or hop-by-hop, not " + policy);
      rules =
          rules.withPolicy(
              SignaturePolicy.valueOf(policy.replace('-', '_').toUpperCase(Locale.ROOT)));
    }
    if (rules.policy() != given.policy() || said.hasPath("message-id")) {
      String id = said.withFallback(defaults).getString("message-id");
      boolean anonymous = rules.policy() == SignaturePolicy.STRICT_NO_SIGN;
      require(
          id.equals("auto") || id.equals("content") || (id.equals("origin") && !anonymous),
          "topic.message-id is auto, content, or origin where authors are named, not " + id);
      rules =
          rules.withMessageId(
              anonymous || id.equals("content")
                  ? MessageIdFunction.CONTENT
                  : MessageIdFunction.ORIGIN);
    }
    if (said.hasPath("max-data-bytes")) {
      rules = rules.withMaxDataBytes(bytes(said.atKey("topic"), "topic.max-data-bytes"));
    }
    if (said.hasPath("max-pending")) {
      rules = rules.withMaxPending(said.getInt("max-pending"));
    }
    return said.hasPath("score")
        ? rules.withScore(weights(said.withFallback(defaults).getConfig("score")))
        : rules;
  }

  static void requireSafePolicy(TopicConfig rules, boolean closed) {
    require(
        closed || rules.policy() != SignaturePolicy.HOP_BY_HOP,
        "topic.signature-policy hop-by-hop believes whoever can connect, and anybody can: set"
            + " kaiku.node.network-key-file or members-file, or sign messages");
  }

  private static ScoreParams score(Config score, Config topic, boolean closed) {
    Config below = score.getConfig("thresholds");
    List<String> allowed =
        closed ? List.of("0.0.0.0/0", "::/0") : score.getStringList("colocation.allowed");
    return new ScoreParams(
        new ScoreParams.Thresholds(
            below.getDouble("gossip"),
            below.getDouble("publish"),
            below.getDouble("graylist"),
            below.getDouble("accept-px"),
            below.getDouble("opportunistic-graft")),
        weights(topic.getConfig("score")),
        score.getDouble("topic-cap"),
        term(score, "colocation"),
        allowed.stream().map(IpPrefix::of).toList(),
        term(score, "behaviour"),
        score.getDuration("retain").toMillis(),
        score.getDuration("opportunistic-period").toMillis());
  }

  private static ScoreParams.TopicScoreParams weights(Config score) {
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
    require(bytes >= 1 && bytes <= MAX_RPC_BYTES, key + " is 1 byte to 64 MiB, not " + bytes);
    return (int) bytes;
  }

  private static void require(boolean holds, String rule) {
    if (!holds) {
      throw new IllegalArgumentException("kaiku.gossipsub." + rule);
    }
  }
}
