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
 * Chooses which Kaiku peers of a mesh push to us (docs/extension.md, "Feed"). While messages are
 * large, all but a few are choked, and only announce. Who brings on request what nobody has pushed
 * takes the place of the one that brings least.
 */
final class ChokeManager {
  /** In heartbeats. */
  private static final int LONGEST_LEASE = 64;

  private final RouterContext context;
  private final Mesh mesh;

  /** What has come in a topic. */
  static final class TopicStats {
    /** The moving mean of payloads. */
    int meanBytes;

    private boolean large;

    /** Halved each heartbeat. */
    int pushed;

    private int pulled;
    private boolean promoted;
  }

  ChokeManager(RouterContext context, Mesh mesh) {
    this.context = context;
    this.mesh = mesh;
  }

  /** A peer was the first to bring a valid message. */
  void onFirstDelivery(LocalTopic topic, Neighbour from, int bytes, boolean pulled) {
    TopicStats traffic = topic.stats;
    if (traffic == null) {
      traffic = new TopicStats();
      traffic.meanBytes = bytes;
      topic.stats = traffic;
      context.topics.markChanged(topic);
    }
    traffic.meanBytes += Math.ceilDiv(bytes - traffic.meanBytes, 8);
    int largeBytes = context.config.gossip().largeMessageBytes();
    if (traffic.large ? traffic.meanBytes < largeBytes / 2 : traffic.meanBytes >= largeBytes) {
      traffic.large = !traffic.large;
      context.topics.markChanged(topic);
    }
    if (!pulled) {
      traffic.pushed++;
    } else if (++traffic.pulled > (from.remote ? 2 * traffic.pushed : traffic.pushed / 8)
        && from.kaiku
        && !traffic.promoted) {
      traffic.promoted = true;
      promote(topic, from);
    }
    Member member = topic.member(from);
    if (member != null) {
      member.firstDeliveries++;
    }
  }

  void heartbeat(LocalTopic topic) {
    TopicStats traffic = topic.stats;
    if (traffic == null) {
      return;
    }
    if (traffic.pushed + traffic.pulled > 0) {
      for (Member member : topic.mesh) {
        member.firstDeliveries = member.firstDeliveries < 0.1 ? 0 : 0.8 * member.firstDeliveries;
        member.lease = Math.max(0, member.lease - 1);
      }
    }
    traffic.pushed /= 2;
    traffic.pulled /= 2;
    traffic.promoted = false;
    updateFeeds(topic);
  }

  /** Tells the peers of a mesh what has changed for them. */
  void updateFeeds(LocalTopic topic) {
    if (context.scorer.paramsOf(topic).expectsDeliveries()) {
      // P3 counts copies: an announcement proves nothing.
      topic.mesh.stream()
          .filter(member -> member.peer.kaiku)
          .forEach(member -> ask(topic, member, PushMode.COPIES));
      return;
    }
    TopicStats traffic = topic.stats;
    if (traffic == null) {
      return;
    }
    int wanted = context.config.gossip().dEager();
    List<Member> near = new ArrayList<>();
    boolean alone = true;
    for (Member member : topic.mesh) {
      if (member.peer.kaiku && !member.peer.remote) {
        near.add(member);
        alone &= member.peer.dataCentre.isEmpty();
      }
    }
    // What enters our data centre elsewhere does not reach a peer that has no neighbour in it.
    int helpers = alone ? wanted : 0;
    for (Member member : topic.mesh) {
      if (member.peer.remote) {
        ask(topic, member, member.lease > 0 || helpers-- > 0 ? PushMode.ALL : PushMode.USUAL);
      }
    }
    if (traffic.large && near.size() > wanted) {
      // By lot, not by speed: the fastest are close, and would feed one another in a circle.
      context
          .shufflePrefix(near, near.size())
          .sort(Comparator.comparingInt(ChokeManager::claim).reversed());
    }
    for (int i = 0; i < near.size(); i++) {
      Member member = near.get(i);
      member.eager = traffic.large && i < wanted;
      ask(topic, member, member.eager || !traffic.large ? PushMode.USUAL : PushMode.NONE);
    }
  }

  /** Who was chosen stays; then come those that we have dialed, whom no attacker has picked. */
  private static int claim(Member member) {
    return member.peer.slow ? -1 : member.eager ? 2 : member.peer.outbound ? 1 : 0;
  }

  /** Another data centre is asked for a short while, and for longer each time. */
  private void promote(LocalTopic topic, Neighbour peer) {
    mesh.tryGraft(topic, peer);
    Member member = topic.member(peer);
    if (member == null || member.eager || member.lease > 0) {
      return;
    }
    if (peer.remote) {
      member.lastLease = Math.clamp(4L * member.lastLease, 1, LONGEST_LEASE);
      member.lease = member.lastLease;
    } else {
      topic.mesh.stream()
          .filter(other -> other.eager)
          .min(Comparator.comparingDouble(other -> other.firstDeliveries))
          .ifPresent(
              least -> {
                least.eager = false;
                mesh.pruneIfFull(topic, least);
              });
      member.eager = true;
    }
    context.topics.markChanged(topic);
  }

  private void ask(LocalTopic topic, Member member, PushMode push) {
    if (member.inboundPush != push) {
      member.inboundPush = push;
      context.out.feed(member.peer.id, new Extension.Feed(topic.name, push));
    }
  }
}
