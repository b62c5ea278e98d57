package io.kaiku.kademlia.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import org.jspecify.annotations.Nullable;

/**
 * A position in the key space that peers and records share: the SHA-256 of a peer ID or record key
 * (libp2p specs, kad-dht/README.md, "Distance"). The distance between two keys is their XOR as an
 * unsigned integer.
 */
public final class Key implements Comparable<Key> {
  private final Bytes point;

  /** The first 64 bits, which decide most comparisons. */
  private final long head;

  private Key(Bytes point) {
    this.point = point;
    long first = 0;
    for (int i = 0; i < Long.BYTES; i++) {
      first = first << Byte.SIZE | (i < point.size() ? point.unsignedAt(i) : 0);
    }
    this.head = first;
  }

  /** Returns the key of a peer, which is the hash of its multihash bytes. */
  public static Key of(PeerId peer) {
    return of(peer.bytes());
  }

  /** Returns the position of a record key. */
  public static Key of(Bytes preimage) {
    return new Key(Sha256.of(preimage));
  }

  /** Returns the key with exactly these bytes, without hashing. Tests use short keys. */
  public static Key at(Bytes point) {
    return new Key(point);
  }

  /** Returns the bytes of the key: 32, unless it was created by {@link #at}. */
  public Bytes bytes() {
    return point;
  }

  /** Returns the length of the key in bits. */
  public int bits() {
    return Byte.SIZE * point.size();
  }

  /** Returns the number of leading bits that both keys share, from 0 to {@link #bits}. */
  public int commonPrefixLength(Key other) {
    if (head != other.head) {
      return Long.numberOfLeadingZeros(head ^ other.head);
    }
    for (int i = 0; i < point.size(); i++) {
      int xor = point.unsignedAt(i) ^ other.point.unsignedAt(i);
      if (xor != 0) {
        return i * Byte.SIZE + Integer.numberOfLeadingZeros(xor) - (Integer.SIZE - Byte.SIZE);
      }
    }
    return bits();
  }

  /** Returns the XOR distance as a fraction of the key space, from 0 to 1. */
  public double distance(Key other) {
    return ((head ^ other.head) >>> 11) * 0x1p-53;
  }

  /**
   * Returns a negative number if {@code a} is closer to this key than {@code b}, a positive number
   * if it is farther, and 0 if both are equal.
   */
  public int compareDistances(Key a, Key b) {
    if (a.head != b.head) {
      return Long.compareUnsigned(head ^ a.head, head ^ b.head);
    }
    for (int i = 0; i < point.size(); i++) {
      int self = point.unsignedAt(i);
      int order = Integer.compare(self ^ a.point.unsignedAt(i), self ^ b.point.unsignedAt(i));
      if (order != 0) {
        return order;
      }
    }
    return 0;
  }

  @Override
  public int compareTo(Key other) {
    return point.compareTo(other.point);
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof Key that && point.equals(that.point);
  }

  @Override
  public int hashCode() {
    return point.hashCode();
  }

  @Override
  public String toString() {
    return point.hex();
  }

  /** Removes and returns the first values of a queue whose keys share a prefix of this length. */
  static <T> List<T> pollRegion(NavigableMap<Key, T> queue, int prefixBits, int maxSize) {
    Key first = queue.firstKey();
    List<T> batch = new ArrayList<>();
    while (batch.size() < maxSize
        && !queue.isEmpty()
        && first.commonPrefixLength(queue.firstKey()) >= prefixBits) {
      batch.add(queue.pollFirstEntry().getValue());
    }
    return batch;
  }
}
