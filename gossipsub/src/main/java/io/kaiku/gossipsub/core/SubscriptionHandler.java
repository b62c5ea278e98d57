package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.gossipsub.core.LocalTopics.LocalTopic;
import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.Rpc.SubOpts;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Who takes part in which topic: tells peers of ours, and hears theirs (pubsub README, "The RPC").
 */
final class SubscriptionHandler {
  /** How often a peer may change its mind between two heartbeats, for each of our topics. */
  private static final int CHURN = 16;

  private static final int MIN_TOPICS = 25;

  /** How long a new peer may take to name its topics before we name ours, if they are many. */
  private static final long LISTEN_MS = 300;

  private static final int MAX_SHARED = 1_000;

  private final RouterContext context;
  private final Mesh mesh;
  private final PartialMessages partials;

  /** What a new peer is told; null when we have joined or left a topic since. */
  private @Nullable List<Rpc> greeting;

  SubscriptionHandler(RouterContext context, Mesh mesh, PartialMessages partials) {
    this.context = context;
    this.mesh = mesh;
    this.partials = partials;
  }

  /** Rules that come late close the door behind those who should never have come in. */
  void configure(String name, TopicConfig config) {
    LocalTopic topic = context.topics.get(name);
    TopicAccess before = topic == null ? config.access() : topic.config.access();
    TopicAccess now = config.access();
    boolean partsChange = topic != null && topic.config.partial() != config.partial();
    context.topics.configure(name, config);
    if (topic != null) {
      context.scorer.updateParams(topic);
      if (partsChange && topic.joined) {
        announce(List.of(topic));
      }
    }
    if (topic == null || before.equals(now)) {
      return;
    }
    greeting = null;
    context.peers.all(peer -> !now.maySubscribe(peer)).forEach(peer -> changed(topic, peer, false));
    if (topic.joined) {
      context.out.announce(
          context.peers.all(peer -> before.isMember(peer) && !now.isMember(peer)),
          List.of(new SubOpts(name, false)));
    }
  }

  void subscribe(List<String> names) {
    List<LocalTopic> joined = new ArrayList<>(names.size());
    for (String name : names) {
      LocalTopic topic = context.topics.use(name, context.nowMs);
      if (!topic.joined) {
        topic.joined = true;
        mesh.join(topic);
        joined.add(topic);
      }
    }
    announce(joined);
  }

  void unsubscribe(List<String> names) {
    List<LocalTopic> left = new ArrayList<>(names.size());
    for (String name : names) {
      LocalTopic topic = context.topics.joined(name);
      if (topic != null) {
        mesh.leave(topic);
        topic.joined = false;
        topic.lastUsedMs = context.nowMs;
        left.add(topic);
      }
    }
    announce(left);
  }

  void unsubscribeAll() {
    List<LocalTopic> joined = context.topics.all().stream().filter(topic -> topic.joined).toList();
    for (LocalTopic topic : joined) {
      List.copyOf(topic.mesh).forEach(member -> mesh.removePeer(topic, member.peer));
      topic.joined = false;
      topic.lastUsedMs = context.nowMs;
    }
    announce(joined);
  }

  /** Tells all peers at once of topics that all may know of, and each of the others it may. */
  private void announce(List<LocalTopic> changed) {
    if (changed.isEmpty()) {
      return;
    }
    greeting = null;
    context.out.announce(
        context.peers.all(), subscriptions(changed.stream().filter(SubscriptionHandler::isOpen)));
    List<LocalTopic> others = changed.stream().filter(topic -> !isOpen(topic)).toList();
    if (!others.isEmpty()) {
      for (Neighbour peer : context.peers.all()) {
        context.out.announce(
            List.of(peer),
            subscriptions(
                others.stream().filter(topic -> topic.config.access().isMember(peer.id))));
      }
    }
  }

  private static boolean isOpen(LocalTopic topic) {
    return topic.config.access().subscribers() == null;
  }

  private static List<SubOpts> subscriptions(Stream<LocalTopic> topics) {
    return topics
        .map(
            topic ->
                new SubOpts(
                    topic.name, topic.joined, topic.config.partial(), topic.config.partial()))
        .toList();
  }

  /**
   * Subscriptions and GRAFTs. Those of topics that we use are work, of which a peer may make so
   * much between two heartbeats: more than one of ours does that joins and leaves as many all the
   * time.
   */
  void handleSubscriptions(Neighbour from, Rpc rpc) {
    int most = CHURN * Math.max(MIN_TOPICS, context.topics.all().size());
    int churn = 0;
    int unnamed = 0;
    int forgotten = 0;
    for (SubOpts subscription : rpc.subscriptions()) {
      partials.handleSubscription(from, subscription);
      String name = subscription.topic();
      LocalTopic topic = context.topics.get(name);
      if (topic != null) {
        if (++from.subscriptionChanges <= most) {
          boolean subscribes =
              subscription.subscribe() && topic.config.access().maySubscribe(from.id);
          changed(topic, from, subscribes);
        } else {
          churn++;
        }
      } else if (!subscription.subscribe()) {
        context.remoteTopics.remove(from, name);
      } else if (!context.config.limits().peer().isTopicName(name)) {
        unnamed++;
      } else if (!context.remoteTopics.add(from, name)) {
        forgotten++;
      }
    }
    if (!rpc.subscriptions().isEmpty()) {
      sendSubscriptions(from);
    }
    for (String name : rpc.control().graft()) {
      LocalTopic topic = context.topics.joined(name);
      if (topic != null
          && from.meetsThreshold(context.thresholds.graylist())
          && topic.config.access().maySubscribe(from.id)) {
        if (++from.subscriptionChanges <= most) {
          mesh.handleGraft(from, topic);
        } else {
          churn++;
        }
      }
    }
    context.reportDrop(from.id, DropReason.CHURN, churn, "");
    context.reportDrop(from.id, DropReason.TOPIC_NAME, unnamed, "");
    context.reportDrop(from.id, DropReason.TOPIC_LIMIT, forgotten, "");
  }

  private void changed(LocalTopic topic, Neighbour from, boolean subscribes) {
    topic.peers.set(from.index, subscribes);
    context.topics.markChanged(topic);
    if (!subscribes) {
      mesh.removePeer(topic, from);
    } else if (topic.joined) {
      mesh.onSubscribed(topic, from);
    }
  }

  void addPeer(Neighbour neighbour, String protocol) {
    if (greeting().size() <= 1 || protocol.startsWith("/kaiku/")) {
      sendSubscriptions(neighbour);
    } else {
      context.out.after(LISTEN_MS, GossipsubTimer.SEND_SUBSCRIPTIONS);
    }
  }

  /**
   * Tells a new peer which topics we have joined. If they are many, those that it has named itself
   * come first: of one peer js-libp2p remembers about 1,000 topics, and rust-libp2p 100. For Kaiku
   * peers, which remember all, we need not wait until they have named theirs.
   */
  void sendSubscriptions(Neighbour neighbour) {
    if (neighbour.subscriptionsSent) {
      return;
    }
    neighbour.subscriptionsSent = true;
    PeerId peer = neighbour.id;
    if (greeting().size() > 1) {
      context
          .out
          .subscriptionRpcs(
              subscriptions(joined(topic -> topic.peers.get(neighbour.index)).limit(MAX_SHARED)))
          .forEach(rpc -> context.out.send(peer, rpc));
    }
    greeting().forEach(rpc -> context.out.send(peer, rpc));
    context
        .out
        .subscriptionRpcs(
            subscriptions(joined(topic -> !isOpen(topic) && topic.config.access().isMember(peer))))
        .forEach(rpc -> context.out.send(peer, rpc));
  }

  void resendSubscriptions(PeerId peer) {
    Neighbour neighbour = context.peers.get(peer);
    if (neighbour != null) {
      neighbour.subscriptionsSent = false;
      sendSubscriptions(neighbour);
    }
  }

  private List<Rpc> greeting() {
    if (greeting == null) {
      greeting = context.out.subscriptionRpcs(subscriptions(joined(SubscriptionHandler::isOpen)));
    }
    return greeting;
  }

  private Stream<LocalTopic> joined(Predicate<LocalTopic> which) {
    return context.topics.all().stream().filter(topic -> topic.joined && which.test(topic));
  }

  void removePeer(Neighbour gone) {
    context.remoteTopics.removePeer(gone);
    for (LocalTopic topic : context.topics.all()) {
      if (topic.peers.get(gone.index)) {
        topic.peers.clear(gone.index);
        mesh.removePeer(topic, gone);
        context.topics.markChanged(topic);
      }
    }
  }
}
