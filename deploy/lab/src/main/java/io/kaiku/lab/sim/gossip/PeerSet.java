package io.kaiku.lab.sim.gossip;

import java.util.Arrays;
import java.util.stream.IntStream;

/** A sorted set of peer numbers. It takes 4 bytes for each, where a {@code TreeSet} takes 56. */
final class PeerSet {
  private int[] peers = {};
  private int size;

  boolean contains(int peer) {
    return indexOf(peer) >= 0;
  }

  /** Adds a peer, and returns whether it was absent. */
  boolean add(int peer) {
    int at = ~indexOf(peer);
    if (at < 0) {
      return false;
    }
    if (size == peers.length) {
      peers = Arrays.copyOf(peers, size + Math.max(8, size / 4));
    }
    System.arraycopy(peers, at, peers, at + 1, size++ - at);
    peers[at] = peer;
    return true;
  }

  /** Removes a peer, and returns whether it was present. */
  boolean remove(int peer) {
    int at = indexOf(peer);
    if (at >= 0) {
      System.arraycopy(peers, at + 1, peers, at, --size - at);
    }
    return at >= 0;
  }

  void clear() {
    size = 0;
  }

  /** Returns the current members in ascending order. The set may be changed meanwhile. */
  IntStream snapshot() {
    return IntStream.of(Arrays.copyOf(peers, size));
  }

  private int indexOf(int peer) {
    return Arrays.binarySearch(peers, 0, size, peer);
  }
}
