package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.LocalTopics.LocalTopic;
import io.kaiku.gossipsub.core.Mesh.Member;
import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.Extension.PushMode;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * Chooses which Kaiku peers of a mesh push messages to this peer (the {@code Feed} extension).
 * While messages are large, all but {@code dEager} peers are choked and send only IHAVE. A peer
 * that supplies messages on IWANT which no other peer pushed replaces the eager peer with the
 * fewest first deliveries.
 */
final class ChokeManager {

  private static final int MAX_LEASE_HEARTBEATS = 64;

  private final RouterContext context;
  private final Mesh mesh;

  /** Statistics of the messages received in a topic. */
  static final class TopicStats {
    /** The exponential moving average of the payload size. */
    int meanBytes;

    private boolean large;

    /**
     * The number of messages that were pushed; the next field counts those requested with IWANT.
     * Both counts are halved at each heartbeat.
     */
    int pushed;

    private int pulled;
    private boolean promoted;
  }

  ChokeManager(RouterContext context, Mesh mesh) {
    this.context = context;
    this.mesh = mesh;
  }

  /** Records that a peer was the first to deliver a valid message. */
  void onFirstDelivery(LocalTopic topic, Neighbour from, int bytes, boolean pulled) {
    TopicStats stats = topic.stats;
    if (stats == null) {
      stats = new TopicStats();
      stats.meanBytes = bytes;
      topic.stats = stats;
      context.topics.markChanged(topic);
    }
    stats.meanBytes += Math.ceilDiv(bytes - stats.meanBytes, 8);
    int largeBytes = context.config.gossip().largeMessageBytes();
    if (stats.large ? stats.meanBytes < largeBytes / 2 : stats.meanBytes >= largeBytes) {
      stats.large = !stats.large;
      context.topics.markChanged(topic);
    }
    if (!pulled) {
      stats.pushed++;
    } else if (++stats.pulled > (from.remote ? 2 * stats.pushed : stats.pushed / 8)
        && from.kaiku
        && !stats.promoted) {
      stats.promoted = true;
      promote(topic, from);
    }
    Member member = topic.member(from);
    if (member != null) {
      member.firstDeliveries++;
    }
  }

  void heartbeat(LocalTopic topic) {
    TopicStats stats = topic.stats;
    if (stats == null) {
      return;
    }
    if (stats.pushed + stats.pulled > 0) {
      for (Member member : topic.mesh) {
        member.firstDeliveries = member.firstDeliveries < 0.1 ? 0 : 0.8 * member.firstDeliveries;
        member.lease = Math.max(0, member.lease - 1);
      }
    }
    stats.pushed /= 2;
    stats.pulled /= 2;
    stats.promoted = false;
    updateFeeds(topic);
  }

  /** Recomputes the push mode of each mesh peer, and sends a {@code Feed} where it has changed. */
  void updateFeeds(LocalTopic topic) {
    if (context.scorer.paramsOf(topic).expectsDeliveries()) {
      // Mesh delivery scoring (P3) counts only full messages, because an IHAVE proves no delivery.
      topic.mesh.stream()
          .filter(member -> member.peer.kaiku)
          .forEach(member -> requestPush(topic, member, PushMode.COPIES));
      return;
    }
    TopicStats stats = topic.stats;
    if (stats == null) {
      return;
    }
    int dEager = context.config.gossip().dEager();
    List<Member> local = new ArrayList<>();
    boolean isolated = true;
    for (Member member : topic.mesh) {
      if (member.peer.kaiku && !member.peer.remote) {
        local.add(member);
        isolated &= member.peer.dataCentre.isEmpty();
      }
    }
    // Without a neighbour in its own data centre, this peer misses messages that enter elsewhere.
    int remoteFeeders = isolated ? dEager : 0;
    for (Member member : topic.mesh) {
      if (member.peer.remote) {
        requestPush(
            topic, member, member.lease > 0 || remoteFeeders-- > 0 ? PushMode.ALL : PushMode.USUAL);
      }
    }
    if (stats.large && local.size() > dEager) {
      // The eager peers are chosen at random, because the fastest peers are close together and
      // would form a cycle.
      context
          .shufflePrefix(local, local.size())
          .sort(Comparator.comparingInt(ChokeManager::priority).reversed());
    }
    for (int i = 0; i < local.size(); i++) {
      Member member = local.get(i);
      member.eager = stats.large && i < dEager;
      requestPush(topic, member, member.eager || !stats.large ? PushMode.USUAL : PushMode.NONE);
    }
  }

  /** Ranks current eager peers first, then outbound peers, which an attacker cannot choose. */
  private static int priority(Member member) {
    return member.peer.slow ? -1 : member.eager ? 2 : member.peer.outbound ? 1 : 0;
  }

  /**
   * Makes a mesh peer push its messages to this peer. A peer in another data centre does so only
   * for a limited number of heartbeats, which grows with each promotion.
   */
  private void promote(LocalTopic topic, Neighbour peer) {
    mesh.tryGraft(topic, peer);
    Member member = topic.member(peer);
    if (member == null || member.eager || member.lease > 0) {
      return;
    }
    if (peer.remote) {
      member.lastLease = Math.clamp(4L * member.lastLease, 1, MAX_LEASE_HEARTBEATS);
      member.lease = member.lastLease;
    } else {
      topic.mesh.stream()
          .filter(other -> other.eager)
          .min(Comparator.comparingDouble(other -> other.firstDeliveries))
          .ifPresent(
              worst -> {
                worst.eager = false;
                mesh.pruneIfFull(topic, worst);
              });
      member.eager = true;
    }
    context.topics.markChanged(topic);
  }

  private void requestPush(LocalTopic topic, Member member, PushMode push) {
    if (member.inboundPush != push) {
      member.inboundPush = push;
      context.out.feed(member.peer.id, new Extension.Feed(topic.name, push));
    }
  }
}
