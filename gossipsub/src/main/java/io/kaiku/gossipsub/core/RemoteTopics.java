package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import java.util.BitSet;

/**
 * The topics of connected peers that we do not use, so that their peers are found when we come to
 * use them. Of each name a hash is kept, in a set for each peer: 8 to 21 bytes.
 *
 * <p>Bounded for each peer, so that nobody takes the place of others, and in bytes for all
 * together; what goes beyond is forgotten.
 */
final class RemoteTopics {
  /** Whatever the others have, this many are kept of everybody. */
  private static final int SURE = 100;

  private final int maxPerPeer;
  private final long maxBytes;
  private final long salt;
  private long bytes;

  /**
   * Keeps nothing yet.
   *
   * @param maxPerPeer how many topics of one peer are kept
   * @param maxBytes what those of all peers may take
   * @param salt a secret: peers must not know which names collide
   */
  RemoteTopics(int maxPerPeer, long maxBytes, long salt) {
    this.maxPerPeer = maxPerPeer;
    this.maxBytes = maxBytes;
    this.salt = salt;
  }

  /** Keeps a topic of a peer; false if there is no place for it. */
  boolean add(Neighbour peer, String topic) {
    FingerprintSet names = peer.remoteTopics;
    long hash = hash(topic);
    if (names.contains(hash)) {
      return true;
    }
    if (names.size() >= maxPerPeer || (names.size() >= SURE && bytes >= maxBytes)) {
      return false;
    }
    long before = names.bytes();
    names.add(hash);
    bytes += names.bytes() - before;
    return true;
  }

  /** Forgets a topic of a peer. */
  void remove(Neighbour peer, String topic) {
    FingerprintSet names = peer.remoteTopics;
    long hash = hash(topic);
    if (names.contains(hash)) {
      long before = names.bytes();
      names.remove(hash);
      bytes += names.bytes() - before;
    }
  }

  boolean contains(Neighbour peer, String topic) {
    return peer.remoteTopics.contains(hash(topic));
  }

  /** Which of these peers have a topic, by number. */
  BitSet subscribers(String topic, Iterable<Neighbour> peers) {
    long hash = hash(topic);
    BitSet numbers = new BitSet();
    for (Neighbour peer : peers) {
      if (peer.remoteTopics.contains(hash)) {
        numbers.set(peer.index);
      }
    }
    return numbers;
  }

  /** The same of a topic that we come to use, and forgets it. */
  BitSet takeSubscribers(String topic, Iterable<Neighbour> peers) {
    BitSet numbers = subscribers(topic, peers);
    for (Neighbour peer : peers) {
      if (numbers.get(peer.index)) {
        remove(peer, topic);
      }
    }
    return numbers;
  }

  /** Forgets all topics of a peer. */
  void removePeer(Neighbour peer) {
    bytes -= peer.remoteTopics.bytes();
    peer.remoteTopics = new FingerprintSet();
  }

  /** What all of it takes, in bytes. */
  long bytes() {
    return bytes;
  }

  private long hash(String topic) {
    long hash = salt;
    for (int i = 0; i < topic.length(); i++) {
      hash = (hash ^ topic.charAt(i)) * 0x9e3779b97f4a7c15L;
      hash ^= hash >>> 32;
    }
    return hash == 0 ? 1 : hash;
  }
}
