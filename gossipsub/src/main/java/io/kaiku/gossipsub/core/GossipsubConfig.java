package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.ordering.OrderingConfig;
import io.kaiku.kernel.id.PeerId;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;

/**
 * The parameters of the router, named as in the specs (gossipsub v1.0 "Parameters", v1.1 "Overview
 * of New Parameters"). The constructors reject values that the specs forbid.
 *
 * @param topicDefaults the configuration of topics that have none of their own
 * @param dataCentre the local data centre label, or empty
 * @param direct peers that receive every message regardless of mesh and score (v1.1, "Explicit
 *     Peering Agreements")
 * @param ordering the limits of event streams
 */
public record GossipsubConfig(
    MeshParams mesh,
    GossipParams gossip,
    Timing timing,
    RouterLimits limits,
    TopicConfig topicDefaults,
    ScoreParams score,
    String dataCentre,
    List<PeerId> direct,
    OrderingConfig ordering) {

  /** Creates a configuration with the default limits for event streams. */
  public GossipsubConfig(
      MeshParams mesh,
      GossipParams gossip,
      Timing timing,
      RouterLimits limits,
      TopicConfig topicDefaults,
      ScoreParams score,
      String dataCentre,
      List<PeerId> direct) {
    this(
        mesh,
        gossip,
        timing,
        limits,
        topicDefaults,
        score,
        dataCentre,
        direct,
        OrderingConfig.DEFAULTS);
  }

  /** Returns a copy with other limits for event streams. */
  public GossipsubConfig withOrdering(OrderingConfig changed) {
    return new GossipsubConfig(
        mesh, gossip, timing, limits, topicDefaults, score, dataCentre, direct, changed);
  }

  /** Returns the most bytes of events that the peers of a topic accept in one message. */
  public int maxMessageBytes(TopicConfig topic) {
    return Math.max(topic.maxDataBytes(), topicDefaults.maxDataBytes());
  }

  /** Returns a copy with another data centre label. */
  public GossipsubConfig withDataCentre(String label) {
    return new GossipsubConfig(
        mesh, gossip, timing, limits, topicDefaults, score, label, direct, ordering);
  }

  /**
   * The mesh degrees.
   *
   * @param d the target degree
   * @param dLow the degree below which peers are grafted
   * @param dHigh the degree above which peers are pruned
   * @param dScore how many of the best-scoring peers survive pruning
   * @param dOut the least number of outbound peers
   */
  public record MeshParams(int d, int dLow, int dHigh, int dScore, int dOut) {
    public MeshParams {
      require(0 <= dLow && dLow <= d && d <= dHigh, "0 <= dLow <= d <= dHigh", dLow, d, dHigh);
      require(
          dOut == 0 || (0 < dOut && dOut < dLow && dOut <= d / 2),
          "dOut = 0, or dOut < dLow and dOut <= d / 2",
          dOut,
          dLow,
          d);
      require(0 <= dScore && dScore <= d, "0 <= dScore <= d", dScore, d);
      require(dHigh <= 1_000, "dHigh <= 1000", dHigh);
    }
  }

  /**
   * The parameters of gossip, flood publishing and duplicate avoidance.
   *
   * @param floodPublish whether local messages are sent to every subscriber (v1.1)
   * @param dLazy the least number of peers outside the mesh that receive gossip
   * @param factor the share of those peers that receive gossip, if that is more
   * @param historyLength for how many heartbeats messages are cached for IWANT
   * @param historyGossip for how many heartbeats a message is announced with IHAVE
   * @param largeMessageBytes the payload size from which IDONTWANT and choking are used
   * @param dEager how many Kaiku mesh peers push large messages to this peer
   * @param peerExchange whether a PRUNE from a full mesh offers other peers
   */
  public record GossipParams(
      boolean floodPublish,
      int dLazy,
      double factor,
      int historyLength,
      int historyGossip,
      int largeMessageBytes,
      int dEager,
      boolean peerExchange) {
    public GossipParams {
      require(dEager >= 1, "1 <= dEager", dEager);
      require(dLazy >= 0, "0 <= dLazy", dLazy);
      require(factor >= 0 && factor <= 1, "0 <= factor <= 1", factor);
      require(
          1 <= historyGossip && historyGossip <= historyLength && historyLength <= 100,
          "1 <= historyGossip <= historyLength <= 100",
          historyGossip,
          historyLength);
    }
  }

  /**
   * Intervals and timeouts, in milliseconds.
   *
   * @param heartbeatMs the heartbeat interval
   * @param fanoutTtlMs how long the fanout of a topic is kept after the last publish
   * @param seenTtlMs how long the seen cache retains an id
   * @param pruneBackoffMs the back-off after a PRUNE
   * @param unsubscribeBackoffMs the back-off after leaving a topic
   * @param minAckTimeoutMs the least time that a publish waits for an acknowledgement
   */
  public record Timing(
      long heartbeatMs,
      long fanoutTtlMs,
      long seenTtlMs,
      long pruneBackoffMs,
      long unsubscribeBackoffMs,
      long minAckTimeoutMs) {
    public Timing {
      require(heartbeatMs >= 1, "1 <= heartbeatMs", heartbeatMs);
      require(fanoutTtlMs >= heartbeatMs, "heartbeatMs <= fanoutTtlMs", fanoutTtlMs);
      require(seenTtlMs >= heartbeatMs, "heartbeatMs <= seenTtlMs", seenTtlMs);
      require(
          1_000 <= unsubscribeBackoffMs
              && unsubscribeBackoffMs <= pruneBackoffMs
              && pruneBackoffMs <= 3_600_000,
          "1 s <= unsubscribeBackoffMs <= pruneBackoffMs <= 1 h",
          unsubscribeBackoffMs,
          pruneBackoffMs);
    }
  }

  /**
   * Limits on the memory and work that remote peers can cause.
   *
   * @param peer the limits per peer
   * @param maxPending the most messages that may await validation
   * @param maxPendingBytes the most bytes that may await validation
   * @param maxCacheBytes the size of the message cache
   * @param maxSeen the most ids in the seen cache of each topic
   * @param maxRemoteTopicsBytes the memory for subscriptions to topics that this peer does not use
   */
  public record RouterLimits(
      PeerLimits peer,
      int maxPending,
      long maxPendingBytes,
      long maxCacheBytes,
      int maxSeen,
      long maxRemoteTopicsBytes) {
    static final int MAX_ID_BYTES = 256;

    public RouterLimits {
      require(maxPending >= 1, "1 <= maxPending", maxPending);
      require(maxPendingBytes >= 65_536, "64 KiB <= maxPendingBytes", maxPendingBytes);
      require(maxCacheBytes >= 65_536, "64 KiB <= maxCacheBytes", maxCacheBytes);
      require(maxSeen >= 100, "100 <= maxSeen", maxSeen);
      require(maxRemoteTopicsBytes >= 0, "0 <= maxOtherTopicsBytes", maxRemoteTopicsBytes);
    }
  }

  /**
   * The limits for one remote peer.
   *
   * @param maxTopics the most recorded subscriptions to topics that this peer does not use
   * @param maxTopicBytes the longest topic name, in bytes of UTF-8
   * @param maxIhaveRpcs the most RPCs with IHAVE per heartbeat
   * @param maxIds the most IWANT ids per heartbeat, in each direction
   * @param maxRetransmissions how often the peer is sent the same message on IWANT
   */
  public record PeerLimits(
      int maxTopics, int maxTopicBytes, int maxIhaveRpcs, int maxIds, int maxRetransmissions) {
    public PeerLimits {
      require(maxTopics >= 1, "1 <= maxTopics", maxTopics);
      require(
          1 <= maxTopicBytes && maxTopicBytes <= 4_096,
          "1 <= maxTopicBytes <= 4096",
          maxTopicBytes);
      require(maxIhaveRpcs >= 1, "1 <= maxIhaveRpcs", maxIhaveRpcs);
      require(maxIds >= 1, "1 <= maxIds", maxIds);
      require(maxRetransmissions >= 1, "1 <= maxRetransmissions", maxRetransmissions);
    }

    /** Returns whether a name has a valid length. */
    public boolean isTopicName(String name) {
      return !name.isEmpty()
          && name.length() <= maxTopicBytes
          && (3 * name.length() <= maxTopicBytes
              || name.getBytes(StandardCharsets.UTF_8).length <= maxTopicBytes);
    }
  }

  static void require(boolean condition, String rule, Object... values) {
    if (!condition) {
      throw new IllegalArgumentException(
          "gossipsub needs " + rule + ", not " + Arrays.toString(values));
    }
  }
}
