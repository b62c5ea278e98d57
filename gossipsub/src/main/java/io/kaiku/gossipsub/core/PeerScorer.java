package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.LocalTopics.LocalTopic;
import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import java.net.Inet4Address;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Computes peer scores (gossipsub v1.1, "Peer Scoring"). Penalties apply at once, and rewards at
 * the next heartbeat.
 *
 * <p>Departs from the spec: the topic cap applies only to rewards, and penalties are added
 * afterwards. Otherwise rewards in many topics would offset any misbehaviour in one.
 */
final class PeerScorer {
  /** The most disconnected peers whose penalties are retained; the oldest is evicted first. */
  private static final int MAX_RETAINED = 4_096;

  private final ScoreParams params;
  private final Map<IpPrefix, SharedAddress> sharedAddresses = new HashMap<>();
  private final LinkedHashMap<PeerId, PeerStats> retained = new LinkedHashMap<>();
  private final Map<PeerId, Double> appScores = new HashMap<>();
  private long nowMs;

  /** The number of connected peers at one IP address. */
  private static final class SharedAddress {
    int peers;
  }

  /** The score counters of one peer. */
  static final class PeerStats {
    double total;

    /** The peer's IPv4 address or IPv6 /64; null if it is unknown or exempt from P6. */
    @Nullable IpPrefix address;

    private @Nullable SharedAddress sharedAddress;

    /**
     * The head of a linked list. Most peers have counters in one topic or none, and need no map.
     */
    private @Nullable TopicCounts topics;

    /** An index of {@link #topics}; null until the peer has had two at a time. */
    private @Nullable Map<String, TopicCounts> byName;

    private double behaviour;
    private long decayedMs;

    private @Nullable TopicCounts get(String topic) {
      if (byName != null) {
        return byName.get(topic);
      }
      return topics != null && topics.name.equals(topic) ? topics : null;
    }

    private void add(TopicCounts added) {
      if (byName == null && topics != null) {
        byName = new HashMap<>(4);
        byName.put(topics.name, topics);
      }
      if (byName != null) {
        byName.put(added.name, added);
      }
      added.next = topics;
      topics = added;
    }

    private void removeIf(Predicate<TopicCounts> obsolete) {
      TopicCounts previous = null;
      for (TopicCounts topic = topics; topic != null; topic = topic.next) {
        if (!obsolete.test(topic)) {
          previous = topic;
          continue;
        }
        if (previous == null) {
          topics = topic.next;
        } else {
          previous.next = topic.next;
        }
        if (byName != null) {
          byName.remove(topic.name);
        }
      }
    }
  }

  /** The score counters of one peer in one topic. */
  private static final class TopicCounts {
    final String name;
    @Nullable TopicCounts next;
    ScoreParams.TopicScoreParams params;
    boolean inMesh;
    long graftedMs;
    double first;
    double delivered;
    double failures;
    double invalid;

    TopicCounts(String name, ScoreParams.TopicScoreParams params) {
      this.name = name;
      this.params = params;
    }

    double squaredDeficit(long nowMs) {
      double deficit = params.meshDeliveries().bound() - delivered;
      return inMesh && deficit > 0 && nowMs - graftedMs > params.activationMs()
          ? deficit * deficit
          : 0;
    }

    /** Decays the counters, and returns whether they can be discarded. */
    boolean decay(long seconds) {
      first = params.firstDeliveries().decayed(first, seconds);
      delivered = params.meshDeliveries().decayed(delivered, seconds);
      failures = params.meshFailures().decayed(failures, seconds);
      invalid = params.invalid().decayed(invalid, seconds);
      return !inMesh && first + delivered + failures + invalid == 0;
    }
  }

  PeerScorer(ScoreParams params) {
    this.params = params;
  }

  /** Returns the counters of a newly connected peer, including any retained penalties. */
  PeerStats addPeer(PeerId peer, Multiaddr remoteAddress, long atMs) {
    PeerStats stats = Objects.requireNonNullElseGet(retained.remove(peer), PeerStats::new);
    stats.decayedMs = atMs;
    stats.address =
        remoteAddress
            .ip()
            .filter(
                ip ->
                    remoteAddress.scope() != AddressScope.RELAYED
                        && params.allowed().stream().noneMatch(prefix -> prefix.contains(ip)))
            .map(ip -> IpPrefix.of(ip, ip instanceof Inet4Address ? 32 : 64))
            .orElse(null);
    stats.sharedAddress =
        stats.address == null
            ? null
            : sharedAddresses.computeIfAbsent(stats.address, first -> new SharedAddress());
    if (stats.sharedAddress != null) {
      stats.sharedAddress.peers++;
    }
    stats.total = scoreOf(peer, stats, false).total();
    return stats;
  }

  /**
   * Discards the rewards of a disconnected peer. Its penalties are retained and do not decay
   * meanwhile.
   */
  void removePeer(Neighbour peer) {
    PeerStats stats = peer.stats;
    if (stats.sharedAddress != null && --stats.sharedAddress.peers == 0) {
      sharedAddresses.remove(stats.address);
    }
    stats.removeIf(topic -> topic.invalid + topic.failures == 0);
    for (TopicCounts topic = stats.topics; topic != null; topic = topic.next) {
      topic.first = 0;
    }
    if (stats.behaviour > 0 || stats.topics != null) {
      retained.put(peer.id, stats);
      if (retained.size() > MAX_RETAINED) {
        retained.pollFirstEntry();
      }
    }
  }

  /** Starts counting the time in the mesh (P1). */
  void onGraft(Neighbour peer, LocalTopic topic, long atMs) {
    TopicCounts counters = countsOf(peer, topic);
    counters.inMesh = true;
    counters.graftedMs = atMs;
  }

  /** Turns a mesh delivery deficit into a lasting penalty (P3b). */
  void onPrune(Neighbour peer, LocalTopic topic, long atMs) {
    TopicCounts counters = countsOf(peer, topic);
    counters.failures += counters.squaredDeficit(atMs);
    counters.inMesh = false;
  }

  /** Counts a first delivery (P2). */
  void markFirstDelivery(Neighbour peer, LocalTopic topic) {
    TopicCounts counters = countsOf(peer, topic);
    counters.first = Math.min(counters.params.firstDeliveries().bound(), counters.first + 1);
  }

  /** Counts a mesh delivery within the window (P3). */
  void markMeshDelivery(Neighbour peer, LocalTopic topic) {
    TopicCounts counters = countsOf(peer, topic);
    if (counters.inMesh) {
      counters.delivered = Math.min(counters.params.meshDeliveriesCap(), counters.delivered + 1);
    }
  }

  /** Counts invalid messages (P4). */
  void markInvalidDelivery(Neighbour peer, LocalTopic topic, int count) {
    TopicCounts counters = countsOf(peer, topic);
    peer.stats.total +=
        counters.params.weight()
            * penaltyIncrease(counters.params.invalid(), counters.invalid, count);
    counters.invalid += count;
  }

  /** Sets the application-specific score (P5). */
  void setAppScore(PeerId peer, double score) {
    if (score == 0) {
      appScores.remove(peer);
    } else {
      appScores.put(peer, score);
    }
  }

  /** Adds a behaviour penalty (P7). */
  void addPenalty(Neighbour peer, int count) {
    peer.stats.total += penaltyIncrease(params.behaviour(), peer.stats.behaviour, count);
    peer.stats.behaviour += count;
  }

  /** Decays the counters and recomputes all scores. */
  void heartbeat(Collection<Neighbour> peers, long atMs) {
    nowMs = atMs;
    for (Neighbour peer : peers) {
      PeerStats stats = peer.stats;
      long seconds = (nowMs - stats.decayedMs) / 1_000;
      if (seconds > 0) {
        stats.decayedMs += 1_000 * seconds;
        stats.behaviour = params.behaviour().decayed(stats.behaviour, seconds);
        stats.removeIf(topic -> topic.decay(seconds));
      }
      recompute(peer);
    }
    while (!retained.isEmpty()
        && nowMs - retained.firstEntry().getValue().decayedMs > params.retainMs()) {
      retained.pollFirstEntry();
    }
  }

  void recompute(Neighbour peer) {
    peer.stats.total = scoreOf(peer).total();
  }

  Score scoreOf(Neighbour peer) {
    return scoreOf(peer.id, peer.stats, peer.slow);
  }

  private Score scoreOf(PeerId peer, PeerStats stats, boolean slow) {
    double time = 0;
    double first = 0;
    double mesh = 0;
    double invalid = 0;
    for (TopicCounts topic = stats.topics; topic != null; topic = topic.next) {
      ScoreParams.TopicScoreParams topicParams = topic.params;
      long seconds = topic.inMesh ? Math.max(0, nowMs - topic.graftedMs) / 1_000 : 0;
      time += topicParams.weight() * topicParams.timeInMesh().reward((double) seconds);
      first += topicParams.weight() * topicParams.firstDeliveries().reward(topic.first);
      mesh +=
          topicParams.weight()
              * (topicParams.meshDeliveries().weight() * topic.squaredDeficit(nowMs)
                  + topicParams.meshFailures().weight() * topic.failures);
      invalid += topicParams.weight() * topicParams.invalid().penalty(topic.invalid);
    }
    double application = appScores.isEmpty() ? 0 : appScores.getOrDefault(peer, 0.0);
    double colocation =
        stats.sharedAddress == null ? 0 : params.colocation().penalty(stats.sharedAddress.peers);
    double behaviour = params.behaviour().penalty(stats.behaviour);
    double total =
        Math.min(params.topicCap(), time + first)
            + mesh
            + invalid
            + application
            + colocation
            + behaviour;
    return new Score(
        slow ? Math.min(0, total) : total,
        time,
        first,
        mesh,
        invalid,
        application,
        colocation,
        behaviour);
  }

  ScoreParams.TopicScoreParams paramsOf(LocalTopic topic) {
    return Objects.requireNonNullElse(topic.config.score(), params.topic());
  }

  /** Applies the changed score parameters of a topic to its mesh peers. */
  void updateParams(LocalTopic topic) {
    topic.mesh.forEach(member -> countsOf(member.peer, topic));
  }

  private static double penaltyIncrease(ScoreParams.Term term, double counter, int increment) {
    return term.penalty(counter + increment) - term.penalty(counter);
  }

  private TopicCounts countsOf(Neighbour peer, LocalTopic topic) {
    ScoreParams.TopicScoreParams topicParams = paramsOf(topic);
    TopicCounts counters = peer.stats.get(topic.name);
    if (counters == null) {
      counters = new TopicCounts(topic.name, topicParams);
      peer.stats.add(counters);
    }
    counters.params = topicParams;
    return counters;
  }
}
