package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.Gossipsub.RetainedState;
import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.gossipsub.core.LocalTopics.LocalTopic;
import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.gossipsub.core.ordering.CachedBatch;
import io.kaiku.gossipsub.core.ordering.OrderingConfig;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** The state that the components of one router share. */
final class RouterContext {
  final PeerId self;
  final GossipsubConfig config;
  final ScoreParams.Thresholds thresholds;
  final NetworkStatus network;
  final RandomGenerator random;

  /** The secret salt of the hash tables, so that remote peers cannot cause collisions. */
  final long salt;

  final NeighbourTable peers = new NeighbourTable();
  final PeerScorer scorer;
  final RemoteTopics remoteTopics;
  final RetainedState retained;
  final LocalTopics topics;
  final MessageCache cache;
  final ValidationQueue validationQueue;
  final RpcBatcher out = new RpcBatcher();

  /** The policy and the service names, as of the last {@link GossipsubCommand.Authorize}. */
  Authorizer authorizer = Authorizer.LISTS_ONLY;

  /** The time of the current step. */
  long nowMs;

  /** Whether the {@link GossipsubTimer#REPAIR} timer is pending. */
  boolean repairScheduled;

  RouterContext(
      PeerId self,
      GossipsubConfig config,
      NetworkStatus network,
      RandomGenerator random,
      @Nullable RetainedState inherited) {
    this.self = self;
    this.config = config;
    this.thresholds = config.score().thresholds();
    this.network = network;
    this.random = random;
    this.salt = random.nextLong();
    var limits = config.limits();
    this.scorer = new PeerScorer(config.score());
    this.remoteTopics =
        new RemoteTopics(limits.peer().maxTopics(), limits.maxRemoteTopicsBytes(), salt);
    this.retained = inherited != null ? inherited : new RetainedState(self, config, salt);
    this.topics = new LocalTopics(config, peers, remoteTopics, retained.seen(), () -> authorizer);
    this.cache = new MessageCache(config.gossip().historyLength(), limits.maxCacheBytes());
    this.validationQueue = new ValidationQueue(limits.maxPending(), limits.maxPendingBytes());
  }

  /** Returns why the rules of its topic do not allow a received message, or null if they do. */
  @Nullable DropReason checkMessage(TopicConfig topic, GossipMessage message) {
    if (!topic.policy().allows(message) || (message.isBatch() && !topic.allowsBatches())) {
      return DropReason.POLICY;
    }
    if (self.bytes().equals(message.from())) {
      return DropReason.OUR_OWN;
    }
    if (!topic.hasKnownAuthors(authorizer, message.topic())) {
      return DropReason.NOT_GRANTED;
    }
    if (topic.access().publishers() != null
        || (authorizer.needsPolicy() && topic.policy() == SignaturePolicy.STRICT_SIGN)) {
      DropReason denial = checkAuthor(topic, message);
      if (denial != null) {
        return denial;
      }
    }
    // The events of a batch are checked one by one when it is delivered.
    int maxBytes =
        message.isBatch()
            ? Math.max(topic.maxDataBytes(), Batch.MAX_BYTES) + Batch.OVERHEAD_BYTES
            : topic.maxDataBytes();
    return message.data().size() > maxBytes ? DropReason.TOO_LARGE : null;
  }

  private @Nullable DropReason checkAuthor(TopicConfig topic, GossipMessage message) {
    PeerId author = authorOf(message);
    if (author == null) {
      return DropReason.NO_PUBLISHER;
    }
    if (isUndecided(author, message.topic())) {
      return DropReason.UNKNOWN_AUTHOR;
    }
    Denial denial = topic.access().checkPublisher(authorizer, message.topic(), author);
    if (denial == null) {
      return null;
    }
    return denial.kind() == Denial.Kind.UNLISTED ? DropReason.NO_PUBLISHER : DropReason.NOT_GRANTED;
  }

  /** Returns whether the credential of a message's author, or the policy, is still missing. */
  boolean isUndecided(GossipMessage message) {
    PeerId author = authorOf(message);
    return author != null && isUndecided(author, message.topic());
  }

  private boolean isUndecided(PeerId author, String topic) {
    return authorizerOf(topic).isUndecided(author, new Permission(Right.PUBLISH, topic));
  }

  private static @Nullable PeerId authorOf(GossipMessage message) {
    try {
      return PeerId.fromBytes(Objects.requireNonNullElse(message.from(), Bytes.EMPTY));
    } catch (MalformedException e) {
      return null;
    }
  }

  /** Returns whether a peer may be sent the messages of a topic. It reports no denial. */
  boolean maySubscribe(String topic, PeerId peer) {
    return authorizerOf(topic).allows(peer, new Permission(Right.SUBSCRIBE, topic));
  }

  /** Returns whether a peer may subscribe or publish. It reports no denial. */
  boolean isMember(String topic, PeerId peer) {
    return topics.configOf(topic).access().isMember(peer)
        && (maySubscribe(topic, peer)
            || authorizerOf(topic).allows(peer, new Permission(Right.PUBLISH, topic)));
  }

  private Authorizer authorizerOf(String topic) {
    return topics.configOf(topic).access().authorizer(authorizer, topic);
  }

  /**
   * Lets a batch that has been pushed share the repair cache, if that retains it at least as long.
   */
  void onPushed(MessageCache.Entry entry) {
    OrderingConfig ordering = config.ordering();
    if (entry.isBatch
        && ordering.cacheBytes() >= config.limits().maxCacheBytes()
        && ordering.retentionMs()
            >= config.gossip().historyLength() * config.timing().heartbeatMs()) {
      CachedBatch cached = retained.ordering.find(entry.message().validBatch());
      if (cached != null) {
        entry.share(cached);
      }
    }
  }

  /** Emits {@link GossipsubEvent.Dropped} if the count is positive. */
  void reportDrop(PeerId from, DropReason reason, int count, String topic) {
    if (count > 0) {
      out.emit(new GossipsubEvent.Dropped(from, reason, count, topic));
    }
  }

  /** Returns the interval of the IHAVEs and IWANTs that are sent between heartbeats. */
  long repairIntervalMs() {
    return Math.ceilDiv(config.timing().heartbeatMs(), 5);
  }

  void scheduleRepair() {
    if (!repairScheduled) {
      repairScheduled = true;
      out.after(repairIntervalMs(), GossipsubTimer.REPAIR);
    }
  }

  /** Returns the indices of the subscribers of a topic, whether or not this peer uses it. */
  BitSet subscribersOf(String topic) {
    LocalTopic local = topics.get(topic);
    return local != null
        ? local.peers
        : remoteTopics.subscribers(topic, peers.all(peer -> maySubscribe(topic, peer)));
  }

  /** Returns up to {@code count} matching subscribers of a topic, in random order. */
  List<Neighbour> randomPeers(LocalTopic topic, int count, Predicate<Neighbour> matching) {
    return count <= 0 ? List.of() : shufflePrefix(peers.select(topic.peers, matching), count);
  }

  /** Moves up to {@code count} random elements to the front of a list, and returns that prefix. */
  <T> List<T> shufflePrefix(List<T> all, int count) {
    int selected = Math.min(count, all.size());
    for (int i = 0; i < selected; i++) {
      Collections.swap(all, i, i + random.nextInt(all.size() - i));
    }
    return all.subList(0, selected);
  }
}
