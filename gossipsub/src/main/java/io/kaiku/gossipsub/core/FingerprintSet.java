package io.kaiku.gossipsub.core;

import io.kaiku.kernel.bytes.Bytes;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;

/** A set of 64-bit hashes: an open table with linear probing, in which 0 is a free place. */
final class FingerprintSet {
  private static final VarHandle WORDS =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);
  private static final long[] NONE = {};
  private long[] places = NONE;
  private int size;

  /** The hash of an id, never 0. The salt is a secret, so that no peer knows which ids collide. */
  static long fingerprint(Bytes id, long salt) {
    long factor = Long.rotateLeft(salt * 0x9e3779b97f4a7c15L + 0xbf58476d1ce4e5b9L, 32) | 1;
    long hash = fold(salt ^ id.size(), factor);
    int at = 0;
    for (; at + Long.BYTES <= id.size(); at += Long.BYTES) {
      hash = fold(hash ^ (long) WORDS.get(id.array(), id.offset() + at), factor);
    }
    long rest = 0;
    for (; at < id.size(); at++) {
      rest = rest << Byte.SIZE | id.unsignedAt(at);
    }
    hash = fold(fold(hash ^ rest, factor), factor);
    return hash == 0 ? 1 : hash;
  }

  private static long fold(long one, long other) {
    return (one * other) ^ Math.unsignedMultiplyHigh(one, other);
  }

  int size() {
    return size;
  }

  long bytes() {
    return (long) Long.BYTES * places.length;
  }

  /** Where the hash stands, or the free place where it would. */
  private int find(long hash) {
    int at = (int) hash & (places.length - 1);
    while (places[at] != 0 && places[at] != hash) {
      at = (at + 1) & (places.length - 1);
    }
    return at;
  }

  boolean contains(long hash) {
    return size > 0 && places[find(hash)] == hash;
  }

  /** Adds one that is not there. */
  void add(long hash) {
    if (4 * (size + 1) > 3 * places.length) {
      resize(Math.max(8, 2 * places.length));
    }
    places[find(hash)] = hash;
    size++;
  }

  /** Closes the gap with what had found its place taken. */
  void remove(long hash) {
    int gap = find(hash);
    int mask = places.length - 1;
    for (int next = (gap + 1) & mask; places[next] != 0; next = (next + 1) & mask) {
      int home = (int) places[next] & mask;
      if (((next - home) & mask) >= ((next - gap) & mask)) {
        places[gap] = places[next];
        gap = next;
      }
    }
    places[gap] = 0;
    size--;
    if (8 * size < places.length) {
      resize(size == 0 ? 0 : places.length / 2);
    }
  }

  private void resize(int length) {
    long[] before = places;
    places = length == 0 ? NONE : new long[length];
    for (long hash : before) {
      if (hash != 0) {
        places[find(hash)] = hash;
      }
    }
  }
}
