package io.kaiku.gossipsub.core;

import io.kaiku.kernel.id.PeerId;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;

/**
 * Parameters of the router, named as in the specs (gossipsub v1.0 "Parameters", v1.1 "Overview of
 * New Parameters"). What the specs forbid cannot be constructed.
 *
 * @param topicDefaults for topics that are not configured on their own
 * @param dataCentre our label; empty if we have none
 * @param direct peers that get every message, outside of meshes and scores (v1.1, "Explicit Peering
 *     Agreements")
 */
public record GossipsubConfig(
    MeshParams mesh,
    GossipParams gossip,
    Timing timing,
    RouterLimits limits,
    TopicConfig topicDefaults,
    ScoreParams score,
    String dataCentre,
    List<PeerId> direct) {

  /** The same for a peer of this data centre. */
  public GossipsubConfig withDataCentre(String label) {
    return new GossipsubConfig(mesh, gossip, timing, limits, topicDefaults, score, label, direct);
  }

  /**
   * The mesh of a topic.
   *
   * @param d the degree it is brought to
   * @param dLow the degree below which peers are added
   * @param dHigh the degree above which peers are removed
   * @param dScore how many of the best peers stay when peers are removed
   * @param dOut how many of its peers we have dialed, at least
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
   * How messages go beside the mesh.
   *
   * @param floodPublish whether our own messages go to every peer of the topic (v1.1)
   * @param dLazy to how many peers outside the mesh we gossip, at least
   * @param factor to which share of those peers we gossip, if that is more
   * @param historyLength for how many heartbeats messages are kept to be asked for
   * @param historyGossip for how many heartbeats we gossip about a message
   * @param largeMessageBytes from which size of payload copies are avoided, by IDONTWANT and by
   *     choking
   * @param dEager how many Kaiku peers of the mesh push large messages to us
   * @param peerExchange whether a peer that finds our mesh full is told of others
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
   * Periods in milliseconds.
   *
   * @param heartbeatMs between two heartbeats
   * @param fanoutTtlMs how long we remember the peers of a topic that we only publish to
   * @param seenTtlMs how long a message is recognised as seen
   * @param pruneBackoffMs how long not to graft after a PRUNE
   * @param unsubscribeBackoffMs the same after we left the topic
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
   * What peers may make us hold or do.
   *
   * @param peer what one peer may do
   * @param maxPending messages that wait for their verdict
   * @param maxPendingBytes the same in bytes
   * @param maxCacheBytes messages that are kept to be asked for, in bytes
   * @param maxSeen ids of messages that are recognised as seen, in each topic
   * @param maxRemoteTopicsBytes what is remembered of topics that we do not use, in bytes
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
   * What one peer may do; counts are per heartbeat unless they say otherwise.
   *
   * @param maxTopics topics that it subscribes to and we do not use, of which we remember so many
   * @param maxTopicBytes the length of a topic's name in UTF-8
   * @param maxIhaveRpcs RPCs with IHAVE that are read
   * @param maxIds ids that we ask it for, and ids that it may ask us for
   * @param maxRetransmissions how often it is given the same message, in all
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

    /** Whether a topic may be named so. */
    public boolean isTopicName(String name) {
      return !name.isEmpty()
          && name.length() <= maxTopicBytes
          && (3 * name.length() <= maxTopicBytes
              || name.getBytes(StandardCharsets.UTF_8).length <= maxTopicBytes);
    }
  }

  static void require(boolean holds, String rule, Object... values) {
    if (!holds) {
      throw new IllegalArgumentException(
          "gossipsub needs " + rule + ", not " + Arrays.toString(values));
    }
  }
}
