package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.kernel.access.Authorizer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.Deque;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The topics that this peer uses: those that it has joined, or has recently published to. */
final class LocalTopics {
  private final GossipsubConfig config;
  private final NeighbourTable peers;
  private final RemoteTopics remoteTopics;
  private final SeenMessages seen;
  private final Supplier<Authorizer> authorizer;
  private final Map<String, TopicConfig> configured = new LinkedHashMap<>();
  private final Map<String, LocalTopic> topics = new LinkedHashMap<>();
  private final Set<LocalTopic> changed = new LinkedHashSet<>();
  private long version;

  /** The state of one topic. */
  static final class LocalTopic {
    final String name;
    final SeenCache seen;

    /** The connected subscribers, by {@link Neighbour#index}. */
    final BitSet peers;

    /** The subscribers that only the policy excludes, which a later one may admit. */
    final BitSet denied = new BitSet(0);

    final List<Mesh.Member> mesh = new ArrayList<>(0);
    final List<Neighbour> fanout = new ArrayList<>(0);

    /**
     * For each remote data centre, the subscribers through which messages are sent into it. {@link
     * MessageForwarder} recomputes them when they are stale.
     */
    List<MessageForwarder.Bridge> bridges = List.of();

    boolean bridgesStale = true;

    /**
     * Selects the peers that forward local messages into data centres that are reached only
     * indirectly; null until a local message has reached a data centre through other peers.
     */
    @Nullable DataCentreForwarderSelector delegates;

    /** The traffic statistics for choking; null until a message has been received. */
    ChokeManager.@Nullable TopicStats stats;

    /** The local messages that wait for a first remote subscriber, oldest first. */
    final Deque<Publisher.HeldMessage> held = new ArrayDeque<>(0);

    long heldBytes;

    final long createdMs;
    TopicConfig config;
    boolean joined;

    /** Whether the configuration is dropped at the next use of the topic, or when it expires. */
    boolean released;

    long lastUsedMs;
    private int reportedPeers;
    private List<Mesh.Member> reportedMesh = List.of();

    LocalTopic(String name, long createdMs, TopicConfig config, SeenCache seen, BitSet peers) {
      this.name = name;
      this.createdMs = createdMs;
      this.config = config;
      this.seen = seen;
      this.peers = peers;
    }

    Mesh.@Nullable Member member(Neighbour peer) {
      for (Mesh.Member member : mesh) {
        if (member.peer == peer) {
          return member;
        }
      }
      return null;
    }
  }

  LocalTopics(
      GossipsubConfig config,
      NeighbourTable peers,
      RemoteTopics remoteTopics,
      SeenMessages seen,
      Supplier<Authorizer> authorizer) {
    this.authorizer = authorizer;
    this.seen = seen;
    this.config = config;
    this.peers = peers;
    this.remoteTopics = remoteTopics;
  }

  void configure(String name, TopicConfig topicConfig) {
    if (topicConfig.equals(config.topicDefaults())) {
      configured.remove(name);
    } else {
      configured.put(name, topicConfig);
    }
    LocalTopic topic = topics.get(name);
    if (topic != null) {
      topic.config = topicConfig;
      topic.released = false;
    }
  }

  /**
   * Releases the configuration of a topic that is not joined; see {@link GossipsubCommand.Release}.
   */
  void release(String name) {
    LocalTopic topic = topics.get(name);
    if (topic == null) {
      configured.remove(name);
    } else {
      topic.released = true;
    }
  }

  /** Returns the configuration of a topic, whether or not it is in use. */
  TopicConfig configOf(String name) {
    return configured.getOrDefault(name, config.topicDefaults());
  }

  /** Returns a topic, creating it if necessary, and renews its time of last use. */
  LocalTopic use(String name, long nowMs) {
    LocalTopic topic = topics.get(name);
    if (topic == null) {
      topic =
          new LocalTopic(
              name,
              nowMs,
              configOf(name),
              seen.of(name),
              remoteTopics.takeSubscribers(
                  name, peers.all(configOf(name).access()::listsSubscriber)));
      topics.put(name, topic);
      version++;
      if (authorizer.get().needsPolicy()) {
        excludeDenied(topic);
      }
    } else if (topic.released) {
      configure(name, config.topicDefaults());
    }
    topic.lastUsedMs = nowMs;
    return topic;
  }

  private void excludeDenied(LocalTopic topic) {
    for (Neighbour peer : peers.select(topic.peers, subscriber -> true)) {
      if (topic.config.access().checkSubscriber(authorizer.get(), topic.name, peer.id) != null) {
        topic.peers.clear(peer.index);
        topic.denied.set(peer.index);
      }
    }
  }

  @Nullable LocalTopic get(String name) {
    return topics.get(name);
  }

  /** Returns a topic if it is joined, or else null. */
  @Nullable LocalTopic joined(String name) {
    LocalTopic topic = topics.get(name);
    return topic != null && topic.joined ? topic : null;
  }

  void setJoined(LocalTopic topic, boolean joined) {
    topic.joined = joined;
    version++;
  }

  /** Returns a number that changes with the topics, their joins, and each report of a change. */
  long version() {
    return version;
  }

  Collection<LocalTopic> all() {
    return topics.values();
  }

  /**
   * Removes expired message ids, and topics that are not joined and have been idle for the fanout
   * TTL.
   */
  void expire(long nowMs) {
    seen.expire(nowMs, topics::containsKey);
    long ttlMs = config.timing().fanoutTtlMs();
    for (Iterator<LocalTopic> all = topics.values().iterator(); all.hasNext(); ) {
      LocalTopic topic = all.next();
      if (!topic.joined && topic.held.isEmpty() && nowMs - topic.lastUsedMs > ttlMs) {
        all.remove();
        version++;
        if (topic.released) {
          configured.remove(topic.name);
        }
        for (Neighbour peer : peers.all()) {
          if (topic.peers.get(peer.index) || topic.denied.get(peer.index)) {
            remoteTopics.add(peer, topic.name);
          }
        }
      }
    }
  }

  /** Records that the subscribers or the mesh of a topic may have changed. */
  void markChanged(LocalTopic topic) {
    topic.bridgesStale = true;
    changed.add(topic);
  }

  /** Returns the topics that were marked as changed since the last {@link #reportChanges}. */
  Collection<LocalTopic> changed() {
    return changed;
  }

  /**
   * Marks a topic as changed, and reports it even if its subscriber count and mesh are unchanged.
   */
  void forceReport(LocalTopic topic) {
    topic.reportedPeers = -1;
    markChanged(topic);
  }

  /**
   * Emits {@link GossipsubEvent.TopicChanged} for each marked topic that differs from its last
   * report.
   */
  void reportChanges(RpcBatcher out) {
    for (LocalTopic topic : changed) {
      int count = topic.peers.cardinality();
      boolean meshChanged = !topic.mesh.equals(topic.reportedMesh);
      if (count != topic.reportedPeers || meshChanged) {
        version++;
        topic.reportedPeers = count;
        topic.reportedMesh = List.copyOf(topic.mesh);
        out.emit(new GossipsubEvent.TopicChanged(topic.name, count, topic.mesh.size()));
      }
    }
    changed.clear();
  }
}
