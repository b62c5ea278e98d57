package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.gossipsub.core.LocalTopics.LocalTopic;
import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.gossipsub.core.ordering.StreamDelivery;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.Rpc.SubOpts;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Sends the local subscriptions to remote peers, and records theirs (pubsub spec, "The RPC"). */
final class SubscriptionHandler {
  /**
   * The subscription changes and GRAFTs that a peer may send per heartbeat, for each local topic.
   */
  private static final int MAX_CHANGES_PER_TOPIC = 16;

  private static final int MIN_TOPICS = 25;

  /** How long to wait for a new peer's subscriptions before sending many local ones. */
  private static final long SUBSCRIPTIONS_DELAY_MS = 300;

  private static final int MAX_SHARED_TOPICS = 1_000;

  private final RouterContext context;
  private final Mesh mesh;
  private final PartialMessages partials;
  private final StreamDelivery ordering;

  /** The cached RPCs with the public subscriptions; null after a topic was joined or left. */
  private @Nullable List<Rpc> initialRpcs;

  SubscriptionHandler(
      RouterContext context, Mesh mesh, PartialMessages partials, StreamDelivery ordering) {
    this.ordering = ordering;
    this.context = context;
    this.mesh = mesh;
    this.partials = partials;
  }

  /** Applies a topic configuration. A new allow-list evicts the peers that are not on it. */
  void configure(String name, TopicConfig config) {
    LocalTopic topic = context.topics.get(name);
    TopicAccess before = topic == null ? config.access() : topic.config.access();
    TopicAccess after = config.access();
    boolean partialChanged = topic != null && topic.config.partial() != config.partial();
    context.topics.configure(name, config);
    if (topic != null) {
      context.scorer.updateParams(topic);
      if (partialChanged && topic.joined) {
        announce(List.of(topic));
      }
    }
    if (topic == null || before.equals(after)) {
      return;
    }
    initialRpcs = null;
    context
        .peers
        .all(peer -> !after.listsSubscriber(peer))
        .forEach(peer -> changed(topic, peer, false));
    if (topic.joined) {
      context.out.announce(
          context.peers.all(peer -> before.isMember(peer) && !after.isMember(peer)),
          List.of(new SubOpts(name, false)));
    }
  }

  void subscribe(List<String> names) {
    List<LocalTopic> joined = new ArrayList<>(names.size());
    for (String name : names) {
      LocalTopic topic = context.topics.use(name, context.nowMs);
      if (!topic.joined) {
        context.topics.setJoined(topic, true);
        mesh.join(topic);
        ordering.join(name);
        context.topics.markChanged(topic);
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
        ordering.leave(name);
        mesh.leave(topic);
        context.topics.setJoined(topic, false);
        topic.lastUsedMs = context.nowMs;
        left.add(topic);
      }
    }
    announce(left);
  }

  void unsubscribeAll() {
    List<LocalTopic> joined = context.topics.all().stream().filter(topic -> topic.joined).toList();
    for (LocalTopic topic : joined) {
      ordering.leave(topic.name);
      List.copyOf(topic.mesh).forEach(member -> mesh.removePeer(topic, member.peer));
      context.topics.setJoined(topic, false);
      topic.lastUsedMs = context.nowMs;
    }
    announce(joined);
  }

  /**
   * Announces subscription changes: public topics to all peers, and restricted topics to their
   * members.
   */
  private void announce(List<LocalTopic> changed) {
    if (changed.isEmpty()) {
      return;
    }
    initialRpcs = null;
    context.out.announce(
        context.peers.all(), subscriptions(changed.stream().filter(SubscriptionHandler::isPublic)));
    List<LocalTopic> restricted = changed.stream().filter(topic -> !isPublic(topic)).toList();
    if (!restricted.isEmpty()) {
      for (Neighbour peer : context.peers.all()) {
        context.out.announce(
            List.of(peer),
            subscriptions(
                restricted.stream().filter(topic -> topic.config.access().isMember(peer.id))));
      }
    }
  }

  private static boolean isPublic(LocalTopic topic) {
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
   * Handles the subscriptions and GRAFTs of an RPC. Those for local topics cause work, so they are
   * limited per heartbeat. The limit is high enough for a Kaiku peer that constantly joins and
   * leaves all of those topics.
   */
  void handleSubscriptions(Neighbour from, Rpc rpc) {
    int maxChanges = MAX_CHANGES_PER_TOPIC * Math.max(MIN_TOPICS, context.topics.all().size());
    int churn = 0;
    int invalidNames = 0;
    int overLimit = 0;
    for (SubOpts subscription : rpc.subscriptions()) {
      partials.handleSubscription(from, subscription);
      String name = subscription.topic();
      if (subscription.subscribe() && from.streams) {
        ordering.onSubscribed(name, from.id);
      }
      LocalTopic topic = context.topics.get(name);
      if (topic != null) {
        if (++from.subscriptionChanges <= maxChanges) {
          if (subscription.subscribe()) {
            admit(topic, from);
          } else {
            changed(topic, from, false);
          }
        } else {
          churn++;
        }
      } else if (!subscription.subscribe()) {
        context.remoteTopics.remove(from, name);
      } else if (!context.config.limits().peer().isTopicName(name)) {
        invalidNames++;
      } else if (!context.remoteTopics.add(from, name)) {
        overLimit++;
      }
    }
    if (!rpc.subscriptions().isEmpty()) {
      sendSubscriptions(from);
    }
    for (String name : rpc.control().graft()) {
      LocalTopic topic = context.topics.joined(name);
      if (topic != null
          && from.meetsThreshold(context.thresholds.graylist())
          && context.maySubscribe(name, from.id)) {
        if (++from.subscriptionChanges <= maxChanges) {
          mesh.handleGraft(from, topic);
        } else {
          churn++;
        }
      }
    }
    context.reportDrop(from.id, DropReason.CHURN, churn, "");
    context.reportDrop(from.id, DropReason.TOPIC_NAME, invalidNames, "");
    context.reportDrop(from.id, DropReason.TOPIC_LIMIT, overLimit, "");
  }

  /** Records a subscription, and applies it unless a list or the policy forbids it. */
  private void admit(LocalTopic topic, Neighbour from) {
    Denial denial = topic.config.access().checkSubscriber(context.authorizer, topic.name, from.id);
    changed(topic, from, denial == null);
    if (denial != null && denial.kind() == Denial.Kind.UNLISTED) {
      context.reportDrop(from.id, DropReason.NO_SUBSCRIBER, 1, topic.name);
    } else if (denial != null) {
      topic.denied.set(from.index);
    }
  }

  /** Decides again on the subscriptions of the neighbours for which the policy has changed. */
  void onAuthorizerChanged(Authorizer earlier) {
    for (Neighbour peer : context.peers.all(id -> !earlier.agreesWith(context.authorizer, id))) {
      for (LocalTopic topic : context.topics.all()) {
        boolean isAdmitted = topic.peers.get(peer.index);
        if (topic.denied.get(peer.index)
            || (isAdmitted
                && topic.config.access().checkSubscriber(context.authorizer, topic.name, peer.id)
                    != null)) {
          admit(topic, peer);
        }
      }
    }
  }

  private void changed(LocalTopic topic, Neighbour from, boolean subscribes) {
    topic.denied.clear(from.index);
    topic.peers.set(from.index, subscribes);
    context.topics.markChanged(topic);
    if (!subscribes) {
      mesh.removePeer(topic, from);
    } else if (topic.joined) {
      mesh.onSubscribed(topic, from);
    }
  }

  void addPeer(Neighbour neighbour, String protocol) {
    if (initialRpcs().size() <= 1 || protocol.startsWith("/kaiku/")) {
      sendSubscriptions(neighbour);
    } else {
      context.out.after(SUBSCRIPTIONS_DELAY_MS, GossipsubTimer.SEND_SUBSCRIPTIONS);
    }
  }

  /**
   * Sends the local subscriptions to a new peer, once. If there are many, the shared topics come
   * first, because js-libp2p records only about 1,000 topics per peer and rust-libp2p 100. Kaiku
   * peers record all, so {@link #addPeer} does not wait for their subscriptions.
   */
  void sendSubscriptions(Neighbour neighbour) {
    if (neighbour.subscriptionsSent) {
      return;
    }
    neighbour.subscriptionsSent = true;
    PeerId peer = neighbour.id;
    if (initialRpcs().size() > 1) {
      context
          .out
          .subscriptionRpcs(
              subscriptions(
                  joined(topic -> topic.peers.get(neighbour.index)).limit(MAX_SHARED_TOPICS)))
          .forEach(rpc -> context.out.send(peer, rpc));
    }
    initialRpcs().forEach(rpc -> context.out.send(peer, rpc));
    context
        .out
        .subscriptionRpcs(
            subscriptions(
                joined(topic -> !isPublic(topic) && topic.config.access().isMember(peer))))
        .forEach(rpc -> context.out.send(peer, rpc));
  }

  void resendSubscriptions(PeerId peer) {
    Neighbour neighbour = context.peers.get(peer);
    if (neighbour != null) {
      neighbour.subscriptionsSent = false;
      sendSubscriptions(neighbour);
    }
  }

  private List<Rpc> initialRpcs() {
    if (initialRpcs == null) {
      initialRpcs =
          context.out.subscriptionRpcs(subscriptions(joined(SubscriptionHandler::isPublic)));
    }
    return initialRpcs;
  }

  private Stream<LocalTopic> joined(Predicate<LocalTopic> filter) {
    return context.topics.all().stream().filter(topic -> topic.joined && filter.test(topic));
  }

  void removePeer(Neighbour peer) {
    context.remoteTopics.removePeer(peer);
    for (LocalTopic topic : context.topics.all()) {
      topic.denied.clear(peer.index);
      if (topic.peers.get(peer.index)) {
        topic.peers.clear(peer.index);
        mesh.removePeer(topic, peer);
        context.topics.markChanged(topic);
      }
    }
  }
}
