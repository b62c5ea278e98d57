package io.kaiku.durable.core.order;

import io.kaiku.durable.proto.LogWire;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.proto.ProtoBytes;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * The 128-bit hashes of a topic's recent event IDs, in the order of their arrival. They are in a
 * ring with chained buckets, which takes 24 bytes for each slot, where a hash set would take about
 * 90.
 */
final class IdTable {
  private static final int HASH_BYTES = 16;
  private static final int MIN_CAPACITY = 16;

  /** The IDs that arrive within this time expire together. */
  private static final long BLOCK_MS = 1_000;

  private final Deque<Block> blocks = new ArrayDeque<>(0);
  private long[] hashes = new long[0];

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

  /** Adds the first 16 bytes of a hash. Returns false if they are already there. */
  boolean add(Bytes hash, long ageMs) {
    long high = hash.beLong(0);
    long low = hash.beLong(Long.BYTES);
    if (size == next.length) {
      resize(Math.max(MIN_CAPACITY, size + size / 2));
    }
    for (int slot = buckets[bucketOf(low)] - 1; slot >= 0; slot = next[slot] - 1) {
      if (hashes[2 * slot] == high && hashes[2 * slot + 1] == low) {
        return false;
      }
    }
    put((oldest + size++) % next.length, high, low);
    if (blocks.isEmpty() || blocks.getLast().untilMs < ageMs) {
      blocks.add(new Block(Math.ceilDiv(ageMs, BLOCK_MS) * BLOCK_MS));
    }
    blocks.getLast().count++;
    return true;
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

  private void put(int slot, long high, long low) {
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
    hashes = new long[2 * capacity];
    buckets = new int[capacity];
    next = new int[capacity];
    for (int i = 0; i < size; i++) {
      int at = 2 * (oldest + i) % old.length;
      put(i, old[at], old[at + 1]);
    }
    oldest = 0;
  }

  List<LogWire.IdBlock> toWire() {
    List<LogWire.IdBlock> wire = new ArrayList<>();
    int at = 2 * oldest;
    for (Block block : blocks) {
      var bytes = ByteBuffer.allocate(HASH_BYTES * block.count);
      while (bytes.hasRemaining()) {
        bytes.putLong(hashes[at++ % hashes.length]);
      }
      wire.add(
          LogWire.IdBlock.newBuilder()
              .setAgeMs(block.untilMs)
              .setHashes(ProtoBytes.toByteString(Bytes.wrap(bytes.array())))
              .build());
    }
    return wire;
  }

  void restore(List<LogWire.IdBlock> wire) {
    for (LogWire.IdBlock block : wire) {
      Bytes bytes = ProtoBytes.fromByteString(block.getHashes());
      for (int at = 0; at + HASH_BYTES <= bytes.size(); at += HASH_BYTES) {
        add(bytes.slice(at), block.getAgeMs());
      }
    }
  }
}
