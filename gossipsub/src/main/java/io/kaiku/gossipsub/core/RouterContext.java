package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.Gossipsub.RetainedState;
import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.gossipsub.core.LocalTopics.LocalTopic;
import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.kernel.id.PeerId;
import java.util.Collections;
import java.util.List;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** What the parts of one router share. */
final class RouterContext {
  final PeerId self;
  final GossipsubConfig config;
  final ScoreParams.Thresholds thresholds;
  final LinkStatus links;
  final RandomGenerator random;

  /** A secret of our hash tables. */
  final long salt;

  final NeighbourTable peers = new NeighbourTable();
  final PeerScorer scorer;
  final RemoteTopics remoteTopics;
  final RetainedState retained;
  final LocalTopics topics;
  final MessageCache cache;
  final ValidationQueue validationQueue;
  final RpcBatcher out = new RpcBatcher();

  /** The time of the step that is being taken. */
  long nowMs;

  /** Whether {@link GossipsubTimer#REPAIR} is set. */
  boolean repairScheduled;

  RouterContext(
      PeerId self,
      GossipsubConfig config,
      LinkStatus links,
      RandomGenerator random,
      @Nullable RetainedState inherited) {
    this.self = self;
    this.config = config;
    this.thresholds = config.score().thresholds();
    this.links = links;
    this.random = random;
    this.salt = random.nextLong();
    var limits = config.limits();
    this.scorer = new PeerScorer(config.score());
    this.remoteTopics =
        new RemoteTopics(limits.peer().maxTopics(), limits.maxRemoteTopicsBytes(), salt);
    this.retained = inherited != null ? inherited : new RetainedState(config, salt);
    this.topics = new LocalTopics(config, peers, remoteTopics, retained.seen());
    this.cache = new MessageCache(config.gossip().historyLength(), limits.maxCacheBytes());
    this.validationQueue = new ValidationQueue(limits.maxPending(), limits.maxPendingBytes());
  }

  /** Does not take something of a peer, and says so to whoever may want to know. */
  void reportDrop(PeerId from, DropReason why, int count, String topic) {
    if (count > 0) {
      out.emit(new GossipsubEvent.Dropped(from, why, count, topic));
    }
  }

  /** The period of announcements and of the requests that follow them. */
  long repairIntervalMs() {
    return Math.ceilDiv(config.timing().heartbeatMs(), 5);
  }

  void scheduleRepair() {
    if (!repairScheduled) {
      repairScheduled = true;
      out.after(repairIntervalMs(), GossipsubTimer.REPAIR);
    }
  }

  /** Up to so many peers of a topic that match, chosen at random, in random order. */
  List<Neighbour> randomPeers(LocalTopic topic, int count, Predicate<Neighbour> matching) {
    return count <= 0 ? List.of() : shufflePrefix(peers.select(topic.peers, matching), count);
  }

  /** Draws up to so many to the front of the list, and returns them. */
  <T> List<T> shufflePrefix(List<T> all, int count) {
    int drawn = Math.min(count, all.size());
    for (int i = 0; i < drawn; i++) {
      Collections.swap(all, i, i + random.nextInt(all.size() - i));
    }
    return all.subList(0, drawn);
  }
}
