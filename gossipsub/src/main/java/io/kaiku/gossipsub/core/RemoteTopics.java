package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import java.util.BitSet;

/**
 * The subscriptions of connected peers to topics that this peer does not use, so that their
 * subscribers are known when it starts to use one. Only a hash of each name is kept, in a set per
 * peer, which takes 8 to 21 bytes.
 *
 * <p>There is a limit per peer, so that one peer cannot displace the others, and a limit in bytes
 * for all peers. Subscriptions beyond either are not recorded.
 */
final class RemoteTopics {
  /** The number of topics that every peer may have, even if the total limit is reached. */
  private static final int MIN_PER_PEER = 100;

  private final int maxPerPeer;
  private final long maxBytes;
  private final long salt;
  private long bytes;

  /**
   * Creates an empty table.
   *
   * @param maxPerPeer the limit of topics per peer
   * @param maxBytes the memory limit for all peers
   * @param salt a secret, so that peers cannot choose names that collide
   */
  RemoteTopics(int maxPerPeer, long maxBytes, long salt) {
    this.maxPerPeer = maxPerPeer;
    this.maxBytes = maxBytes;
    this.salt = salt;
  }

  /** Records a subscription. Returns false if a limit is reached. */
  boolean add(Neighbour peer, String topic) {
    if (peer.remoteTopics == null) {
      peer.remoteTopics = new FingerprintSet();
    }
    FingerprintSet names = peer.remoteTopics;
    long hash = hash(topic);
    if (names.contains(hash)) {
      return true;
    }
    if (names.size() >= maxPerPeer || (names.size() >= MIN_PER_PEER && bytes >= maxBytes)) {
      return false;
    }
    long before = names.bytes();
    names.add(hash);
    bytes += names.bytes() - before;
    return true;
  }

  void remove(Neighbour peer, String topic) {
    FingerprintSet names = peer.remoteTopics;
    long hash = hash(topic);
    if (names != null && names.contains(hash)) {
      long before = names.bytes();
      names.remove(hash);
      bytes += names.bytes() - before;
    }
  }

  boolean contains(Neighbour peer, String topic) {
    return peer.remoteTopics != null && peer.remoteTopics.contains(hash(topic));
  }

  /** Returns the indices of the given peers that subscribe to a topic. */
  BitSet subscribers(String topic, Iterable<Neighbour> peers) {
    long hash = hash(topic);
    BitSet indices = new BitSet();
    for (Neighbour peer : peers) {
      if (peer.remoteTopics != null && peer.remoteTopics.contains(hash)) {
        indices.set(peer.index);
      }
    }
    return indices;
  }

  /** Like {@link #subscribers}, and removes the topic because this peer starts to use it. */
  BitSet takeSubscribers(String topic, Iterable<Neighbour> peers) {
    BitSet indices = subscribers(topic, peers);
    for (Neighbour peer : peers) {
      if (indices.get(peer.index)) {
        remove(peer, topic);
      }
    }
    return indices;
  }

  void removePeer(Neighbour peer) {
    bytes -= peer.remoteTopics == null ? 0 : peer.remoteTopics.bytes();
    peer.remoteTopics = null;
  }

  /** Returns the memory of all hash sets. */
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
