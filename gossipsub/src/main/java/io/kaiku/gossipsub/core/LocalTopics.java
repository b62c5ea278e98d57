package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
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
import org.jspecify.annotations.Nullable;

/** The topics that we use: those that the local user joined or published to of late. */
final class LocalTopics {
  private final GossipsubConfig config;
  private final NeighbourTable peers;
  private final RemoteTopics others;
  private final SeenMessages seen;
  private final Map<String, TopicConfig> configured = new LinkedHashMap<>();
  private final Map<String, LocalTopic> topics = new LinkedHashMap<>();
  private final Set<LocalTopic> changed = new LinkedHashSet<>();

  /** One topic and whom we exchange its messages with. */
  static final class LocalTopic {
    final String name;
    final SeenCache seen;

    /** The numbers of connected peers that subscribe to it. */
    final BitSet peers;

    final List<Mesh.Member> mesh = new ArrayList<>(0);
    final List<Neighbour> fanout = new ArrayList<>(0);

    /**
     * One for each other data centre, and whether they are to be chosen anew; of {@link
     * MessageForwarder}.
     */
    List<MessageForwarder.Bridge> bridges = List.of();

    boolean bridgesStale = true;

    /** Null until a message of ours has reached a data centre through others. */
    @Nullable BridgeDelegates delegates;

    /** Null until a message has come. */
    ChokeManager.@Nullable TopicStats stats;

    /** Messages of ours that nobody was there for, the oldest first; kept by {@link Publisher}. */
    final Deque<Publisher.HeldMessage> held = new ArrayDeque<>(0);

    final long createdMs;
    TopicConfig config;
    boolean joined;

    /** Whether its rules end with its next use or its expiry. */
    boolean released;

    long lastUsedMs;
    private int toldPeers;
    private List<Mesh.Member> toldMesh = List.of();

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
      GossipsubConfig config, NeighbourTable peers, RemoteTopics others, SeenMessages seen) {
    this.seen = seen;
    this.config = config;
    this.peers = peers;
    this.others = others;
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

  /** See {@link GossipsubCommand.Release}. */
  void release(String name) {
    LocalTopic topic = topics.get(name);
    if (topic == null) {
      configured.remove(name);
    } else {
      topic.released = true;
    }
  }

  /** The rules of a topic, used or not. */
  TopicConfig configOf(String name) {
    return configured.getOrDefault(name, config.topicDefaults());
  }

  /** The topic, which counts as used now. */
  LocalTopic use(String name, long nowMs) {
    LocalTopic topic = topics.get(name);
    if (topic == null) {
      topic =
          new LocalTopic(
              name,
              nowMs,
              configOf(name),
              seen.of(name),
              others.takeSubscribers(name, peers.all(configOf(name).access()::maySubscribe)));
      topics.put(name, topic);
    } else if (topic.released) {
      configure(name, config.topicDefaults());
    }
    topic.lastUsedMs = nowMs;
    return topic;
  }

  @Nullable LocalTopic get(String name) {
    return topics.get(name);
  }

  /** The topic if we joined it. */
  @Nullable LocalTopic joined(String name) {
    LocalTopic topic = topics.get(name);
    return topic != null && topic.joined ? topic : null;
  }

  Collection<LocalTopic> all() {
    return topics.values();
  }

  /** Forgets topics that we left, or published to, too long ago, and ids that are too old. */
  void expire(long nowMs) {
    seen.expire(nowMs, topics::containsKey);
    long ttlMs = config.timing().fanoutTtlMs();
    for (Iterator<LocalTopic> all = topics.values().iterator(); all.hasNext(); ) {
      LocalTopic topic = all.next();
      if (!topic.joined && topic.held.isEmpty() && nowMs - topic.lastUsedMs > ttlMs) {
        all.remove();
        if (topic.released) {
          configured.remove(topic.name);
        }
        for (Neighbour peer : peers.all()) {
          if (topic.peers.get(peer.index)) {
            others.add(peer, topic.name);
          }
        }
      }
    }
  }

  /** Notes that the peers of the topic, or those in its mesh, may have changed. */
  void markChanged(LocalTopic topic) {
    topic.bridgesStale = true;
    changed.add(topic);
  }

  /** The topics that were touched since {@link #reportChanges}. */
  Collection<LocalTopic> changed() {
    return changed;
  }

  /** The same for a change that numbers do not show. */
  void forceReport(LocalTopic topic) {
    topic.toldPeers = -1;
    markChanged(topic);
  }

  /** Tells of the topics of which not the same is true as was told last. */
  void reportChanges(RpcBatcher outflow) {
    for (LocalTopic topic : changed) {
      int count = topic.peers.cardinality();
      boolean meshChanged = !topic.mesh.equals(topic.toldMesh);
      if (count != topic.toldPeers || meshChanged) {
        topic.toldPeers = count;
        topic.toldMesh = List.copyOf(topic.mesh);
        outflow.emit(new GossipsubEvent.TopicChanged(topic.name, count, topic.mesh.size()));
      }
    }
    changed.clear();
  }
}
