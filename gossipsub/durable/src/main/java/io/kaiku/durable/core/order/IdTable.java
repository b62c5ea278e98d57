package io.kaiku.durable.core.order;

import io.kaiku.durable.proto.LogWire;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.proto.ProtoBytes;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;

/**
 * The 128-bit hashes of a topic's recent event IDs with the offsets of their events, in the order
 * of their arrival. They are in a ring with chained buckets, which takes 32 bytes for each slot,
 * where a hash map would take over 100.
 */
final class IdTable {
  static final long ABSENT = -1;

  private static final int HASH_BYTES = 16;
  private static final int MIN_CAPACITY = 16;

  /** The IDs that arrive within this time expire together. */
  private static final long BLOCK_MS = 1_000;

  private final Deque<Block> blocks = new ArrayDeque<>(0);
  private long[] hashes = new long[0];

  /** An element is 0 if its offset is not known. */
  private long[] offsets = new long[0];

  // Each element of these two arrays is a slot index plus one, or 0 at the end of a chain.
  private int[] buckets = new int[0];
  private int[] next = new int[0];

  private int oldest;
  private int size;

  private static final class Block {
    final long untilMs;
    int count;

    Block(long untilMs) {
      this.untilMs = untilMs;
    }
  }

  int size() {
    return size;
  }

  /**
   * Looks up the first 16 bytes of a hash. Returns the offset of its event, 0 if that is not known,
   * or {@link #ABSENT}.
   */
  long offsetOf(Bytes hash) {
    long high = hash.beLong(0);
    long low = hash.beLong(Long.BYTES);
    for (int slot = size == 0 ? -1 : buckets[bucketOf(low)] - 1; slot >= 0; slot = next[slot] - 1) {
      if (hashes[2 * slot] == high && hashes[2 * slot + 1] == low) {
        return offsets[slot];
      }
    }
    return ABSENT;
  }

  /** Adds a hash that is absent. */
  void add(Bytes hash, long offset, long ageMs) {
    if (size == next.length) {
      resize(Math.max(MIN_CAPACITY, size + size / 2));
    }
    put((oldest + size++) % next.length, hash.beLong(0), hash.beLong(Long.BYTES), offset);
    if (blocks.isEmpty() || blocks.getLast().untilMs < ageMs) {
      blocks.add(new Block(Math.ceilDiv(ageMs, BLOCK_MS) * BLOCK_MS));
    }
    blocks.getLast().count++;
  }

  void forgetOffsets() {
    Arrays.fill(offsets, 0);
  }

  /** Forgets the IDs that were added before a running time. */
  void expire(long beforeMs) {
    while (!blocks.isEmpty() && blocks.getFirst().untilMs < beforeMs) {
      for (int left = blocks.remove().count; left > 0; left--) {
        removeOldest();
      }
    }
    if (size < next.length / 3 && next.length > MIN_CAPACITY) {
      resize(Math.max(MIN_CAPACITY, size + size / 2));
    }
  }

  /** Removes the oldest ID, which is always the last in its bucket's chain. */
  private void removeOldest() {
    int bucket = bucketOf(hashes[2 * oldest + 1]);
    int slot = buckets[bucket] - 1;
    if (slot == oldest) {
      buckets[bucket] = 0;
    } else {
      while (next[slot] - 1 != oldest) {
        slot = next[slot] - 1;
      }
      next[slot] = 0;
    }
    oldest = (oldest + 1) % next.length;
    size--;
  }

  private void put(int slot, long high, long low, long offset) {
    offsets[slot] = offset;
    hashes[2 * slot] = high;
    hashes[2 * slot + 1] = low;
    next[slot] = buckets[bucketOf(low)];
    buckets[bucketOf(low)] = slot + 1;
  }

  private int bucketOf(long low) {
    return Math.floorMod(low, buckets.length);
  }

  private void resize(int capacity) {
    long[] old = hashes;
    long[] oldOffsets = offsets;
    hashes = new long[2 * capacity];
    offsets = new long[capacity];
    buckets = new int[capacity];
    next = new int[capacity];
    for (int i = 0; i < size; i++) {
      int at = 2 * (oldest + i) % old.length;
      put(i, old[at], old[at + 1], oldOffsets[at / 2]);
    }
    oldest = 0;
  }

  List<LogWire.IdBlock> toWire(boolean withOffsets) {
    List<LogWire.IdBlock> wire = new ArrayList<>();
    int at = oldest;
    for (Block block : blocks) {
      var bytes = ByteBuffer.allocate(HASH_BYTES * block.count);
      var part = LogWire.IdBlock.newBuilder();
      for (long previous = 0; bytes.hasRemaining(); at++) {
        int slot = at % offsets.length;
        bytes.putLong(hashes[2 * slot]).putLong(hashes[2 * slot + 1]);
        if (withOffsets) {
          part.addOffsets(offsets[slot] - previous);
          previous = offsets[slot];
        }
      }
      wire.add(
          part.setAgeMs(block.untilMs)
              .setHashes(ProtoBytes.toByteString(Bytes.wrap(bytes.array())))
              .build());
    }
    return wire;
  }

  void restore(List<LogWire.IdBlock> wire) {
    for (LogWire.IdBlock block : wire) {
      Bytes bytes = ProtoBytes.fromByteString(block.getHashes());
      long offset = 0;
      for (int i = 0; i < bytes.size() / HASH_BYTES; i++) {
        offset = i < block.getOffsetsCount() ? offset + block.getOffsets(i) : 0;
        add(bytes.slice(i * HASH_BYTES), offset, block.getAgeMs());
      }
    }
  }
}
