package io.kaiku.gossipsub.core;

import io.kaiku.kernel.bytes.Bytes;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;

/** A set of non-zero 64-bit hashes, using open addressing with linear probing. */
final class FingerprintSet {
  private static final VarHandle WORDS =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);
  private static final long[] NONE = {};
  private long[] slots = NONE;
  private int size;

  /** Returns the non-zero hash of an id. The salt is secret, so peers cannot cause collisions. */
  static long fingerprint(Bytes id, long salt) {
    long factor = Long.rotateLeft(salt * 0x9e3779b97f4a7c15L + 0xbf58476d1ce4e5b9L, 32) | 1;
    long hash = fold(salt ^ id.size(), factor);
    int index = 0;
    for (; index + Long.BYTES <= id.size(); index += Long.BYTES) {
      hash = fold(hash ^ (long) WORDS.get(id.array(), id.offset() + index), factor);
    }
    long rest = 0;
    for (; index < id.size(); index++) {
      rest = rest << Byte.SIZE | id.unsignedAt(index);
    }
    hash = fold(fold(hash ^ rest, factor), factor);
    return hash == 0 ? 1 : hash;
  }

  private static long fold(long a, long b) {
    return (a * b) ^ Math.unsignedMultiplyHigh(a, b);
  }

  int size() {
    return size;
  }

  long bytes() {
    return (long) Long.BYTES * slots.length;
  }

  /** Returns the slot that holds a hash, or the free slot where it would be inserted. */
  private int find(long hash) {
    int index = (int) hash & (slots.length - 1);
    while (slots[index] != 0 && slots[index] != hash) {
      index = (index + 1) & (slots.length - 1);
    }
    return index;
  }

  boolean contains(long hash) {
    return size > 0 && slots[find(hash)] == hash;
  }

  /** Adds a hash that is not in the set. */
  void add(long hash) {
    if (4 * (size + 1) > 3 * slots.length) {
      resize(Math.max(8, 2 * slots.length));
    }
    slots[find(hash)] = hash;
    size++;
  }

  /** Removes a hash that is in the set, using backward-shift deletion. */
  void remove(long hash) {
    int gap = find(hash);
    int mask = slots.length - 1;
    for (int next = (gap + 1) & mask; slots[next] != 0; next = (next + 1) & mask) {
      int home = (int) slots[next] & mask;
      if (((next - home) & mask) >= ((next - gap) & mask)) {
        slots[gap] = slots[next];
        gap = next;
      }
    }
    slots[gap] = 0;
    size--;
    if (8 * size < slots.length) {
      resize(size == 0 ? 0 : slots.length / 2);
    }
  }

  private void resize(int length) {
    long[] previous = slots;
    slots = length == 0 ? NONE : new long[length];
    for (long hash : previous) {
      if (hash != 0) {
        slots[find(hash)] = hash;
      }
    }
  }
}
