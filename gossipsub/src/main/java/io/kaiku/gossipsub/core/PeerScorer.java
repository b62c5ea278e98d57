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
import org.jspecify.annotations.Nullable;

/**
 * What we think of peers (gossipsub v1.1, "Peer Scoring"). A fault counts at once, a merit from the
 * next heartbeat on.
 *
 * <p>Departs from the spec: the cap holds for the rewards of topics alone, and their penalties are
 * added afterwards. Else merits in many topics would pay for any fault in one.
 */
final class PeerScorer {
  /**
   * Peers that have gone and whose faults are remembered; beyond it the first to go is forgotten.
   */
  private static final int MAX_RETAINED = 4_096;

  private final ScoreParams params;
  private final Map<IpPrefix, Origin> origins = new HashMap<>();
  private final LinkedHashMap<PeerId, PeerStats> retained = new LinkedHashMap<>();
  private final Map<PeerId, Double> rated = new HashMap<>();
  private long nowMs;

  /** The connected peers at one address. */
  private static final class Origin {
    int peers;
  }

  /** The counters of one peer. */
  static final class PeerStats {
    double total;

    /** Its IPv4 address or IPv6 network; null if it is allowed, or not known. */
    @Nullable IpPrefix address;

    private @Nullable Origin origin;
    private final Map<String, TopicCounts> topics = new LinkedHashMap<>(2);
    private double behaviour;
    private long decayedMs;
  }

  /** Its counters in one topic. */
  private static final class TopicCounts {
    ScoreParams.TopicScoreParams params;
    boolean inMesh;
    long graftedMs;
    double first;
    double delivered;
    double failures;
    double invalid;

    TopicCounts(ScoreParams.TopicScoreParams params) {
      this.params = params;
    }

    double squaredDeficit(long nowMs) {
      double deficit = params.meshDeliveries().bound() - delivered;
      return inMesh && deficit > 0 && nowMs - graftedMs > params.activationMs()
          ? deficit * deficit
          : 0;
    }

    /** Whether nothing is left afterwards. */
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

  /** The account of a peer that connects: its old one, if it has left faults behind. */
  PeerStats addPeer(PeerId peer, Multiaddr at, long atMs) {
    PeerStats account = Objects.requireNonNullElseGet(retained.remove(peer), PeerStats::new);
    account.decayedMs = atMs;
    account.address =
        at.ip()
            .filter(
                ip ->
                    at.scope() != AddressScope.RELAYED
                        && params.allowed().stream().noneMatch(prefix -> prefix.contains(ip)))
            .map(ip -> IpPrefix.of(ip, ip instanceof Inet4Address ? 32 : 64))
            .orElse(null);
    account.origin =
        account.address == null
            ? null
            : origins.computeIfAbsent(account.address, first -> new Origin());
    if (account.origin != null) {
      account.origin.peers++;
    }
    account.total = scoreOf(peer, account, false).total();
    return account;
  }

  /** Its merits go with a peer; its faults stay, and do not decay while it is away. */
  void removePeer(Neighbour peer) {
    PeerStats account = peer.stats;
    if (account.origin != null && --account.origin.peers == 0) {
      origins.remove(account.address);
    }
    account.topics.values().removeIf(topic -> topic.invalid + topic.failures == 0);
    account.topics.values().forEach(topic -> topic.first = 0);
    if (account.behaviour > 0 || !account.topics.isEmpty()) {
      retained.put(peer.id, account);
      if (retained.size() > MAX_RETAINED) {
        retained.pollFirstEntry();
      }
    }
  }

  /** P1. */
  void onGraft(Neighbour peer, LocalTopic topic, long atMs) {
    TopicCounts counters = in(peer, topic);
    counters.inMesh = true;
    counters.graftedMs = atMs;
  }

  /** P3b. */
  void onPrune(Neighbour peer, LocalTopic topic, long atMs) {
    TopicCounts counters = in(peer, topic);
    counters.failures += counters.squaredDeficit(atMs);
    counters.inMesh = false;
  }

  /** P2. */
  void markFirstDelivery(Neighbour peer, LocalTopic topic) {
    TopicCounts counters = in(peer, topic);
    counters.first = Math.min(counters.params.firstDeliveries().bound(), counters.first + 1);
  }

  /** P3. */
  void markMeshDelivery(Neighbour peer, LocalTopic topic) {
    TopicCounts counters = in(peer, topic);
    if (counters.inMesh) {
      counters.delivered = Math.min(counters.params.meshDeliveriesCap(), counters.delivered + 1);
    }
  }

  /** P4. */
  void markInvalidDelivery(Neighbour peer, LocalTopic topic, int count) {
    TopicCounts counters = in(peer, topic);
    peer.stats.total +=
        counters.params.weight() * growth(counters.params.invalid(), counters.invalid, count);
    counters.invalid += count;
  }

  /** P5. */
  void setAppScore(PeerId peer, double score) {
    if (score == 0) {
      rated.remove(peer);
    } else {
      rated.put(peer, score);
    }
  }

  /** P7. */
  void addPenalty(Neighbour peer, int count) {
    peer.stats.total += growth(params.behaviour(), peer.stats.behaviour, count);
    peer.stats.behaviour += count;
  }

  /** Lets counters decay, and adds them up anew. */
  void heartbeat(Collection<Neighbour> peers, long atMs) {
    nowMs = atMs;
    for (Neighbour peer : peers) {
      PeerStats account = peer.stats;
      long seconds = (nowMs - account.decayedMs) / 1_000;
      if (seconds > 0) {
        account.decayedMs += 1_000 * seconds;
        account.behaviour = params.behaviour().decayed(account.behaviour, seconds);
        account.topics.values().removeIf(topic -> topic.decay(seconds));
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

  private Score scoreOf(PeerId peer, PeerStats account, boolean slow) {
    double time = 0;
    double first = 0;
    double mesh = 0;
    double invalid = 0;
    for (TopicCounts topic : account.topics.values()) {
      ScoreParams.TopicScoreParams weights = topic.params;
      long seconds = topic.inMesh ? Math.max(0, nowMs - topic.graftedMs) / 1_000 : 0;
      time += weights.weight() * weights.timeInMesh().reward((double) seconds);
      first += weights.weight() * weights.firstDeliveries().reward(topic.first);
      mesh +=
          weights.weight()
              * (weights.meshDeliveries().weight() * topic.squaredDeficit(nowMs)
                  + weights.meshFailures().weight() * topic.failures);
      invalid += weights.weight() * weights.invalid().penalty(topic.invalid);
    }
    double application = rated.isEmpty() ? 0 : rated.getOrDefault(peer, 0.0);
    double colocation =
        account.origin == null ? 0 : params.colocation().penalty(account.origin.peers);
    double behaviour = params.behaviour().penalty(account.behaviour);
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

  /** A topic has other weights. */
  void updateParams(LocalTopic topic) {
    topic.mesh.forEach(member -> in(member.peer, topic));
  }

  private static double growth(ScoreParams.Term term, double counter, int more) {
    return term.penalty(counter + more) - term.penalty(counter);
  }

  private TopicCounts in(Neighbour peer, LocalTopic topic) {
    ScoreParams.TopicScoreParams weights = paramsOf(topic);
    TopicCounts counters =
        peer.stats.topics.computeIfAbsent(topic.name, first -> new TopicCounts(weights));
    counters.params = weights;
    return counters;
  }
}
