package io.kaiku.gossipsub.core.ordering;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamControl.SlotDigest;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Sums up the batches that this peer has put in order, by topic and by the time at which they were
 * signed. A neighbour with the same sum for a slot has all of that slot's batches, so one digest
 * can replace the heads of any number of streams.
 *
 * <p>The signed time is only a label on which all peers agree. If the publishers' clocks differ,
 * fewer batches share a slot, but nothing is overlooked.
 */
final class TimeSlots {
  /** The width of a slot, which is part of the protocol. */
  static final long SLOT_MS = 500;

  /** How long a slot must be unchanged before it is announced, because batches are in transit. */
  private static final long SETTLE_MS = 250;

  /** How long further changes can delay the announcement of a slot. */
  private static final long MAX_DELAY_MS = 1_500;

  /** How long the batches of a slot may be arriving. A publisher could otherwise hide a loss. */
  private static final long MAX_ARRIVAL_MS = 5_000;

  /** How long a slot is kept after it has ceased to hold the head of a stream. */
  private static final long KEEP_MS = 10_000;

  private final int maxSlots;
  private final Map<String, Map<Long, Slot>> topics = new HashMap<>();
  private int size;

  /** The batches of one topic whose time lies in one interval. */
  static final class Slot {
    final long number;
    private final long createdMs;
    private long sum;
    private long changedMs;
    private long usedMs;

    /** Whether the slot has changed since it was last announced, and when it first did. */
    private boolean pending;

    private long pendingSinceMs;

    private Slot(long number, long nowMs) {
      this.number = number;
      this.createdMs = nowMs;
    }

    private boolean isArriving(long nowMs) {
      return nowMs - changedMs < SETTLE_MS && nowMs - createdMs < MAX_ARRIVAL_MS;
    }

    boolean isPending() {
      return pending;
    }

    /** Keeps the slot, because it holds the head of a stream. */
    void retain(long nowMs) {
      usedMs = nowMs;
    }

    SlotDigest digest() {
      return new SlotDigest(number, sum);
    }
  }

  TimeSlots(int maxSlots) {
    this.maxSlots = maxSlots;
  }

  /** Adds the batch that has just become the head of its stream, unless there is no room. */
  void add(NumberedStream stream, Batch batch, long nowMs) {
    Map<Long, Slot> slots =
        topics.computeIfAbsent(stream.id.topic(), unused -> new LinkedHashMap<>());
    long number = batch.header().timeMs() / SLOT_MS;
    Slot slot = slots.get(number);
    if (slot == null) {
      if (size == maxSlots) {
        return;
      }
      slot = new Slot(number, nowMs);
      slots.put(number, slot);
      size++;
    }
    slot.sum += hash(batch);
    slot.changedMs = nowMs;
    slot.usedMs = nowMs;
    if (!slot.pending) {
      slot.pending = true;
      slot.pendingSinceMs = nowMs;
    }
    stream.slot = slot;
    stream.slotHead = batch.last();
  }

  /**
   * Returns whether this peer has other batches in a slot than the sender of a digest. While
   * batches of the slot are still arriving, a difference says nothing about losses.
   */
  boolean differs(String topic, SlotDigest digest, long nowMs) {
    Slot slot = slotsOf(topic).get(digest.slot());
    return slot == null || (slot.sum != digest.sum() && !slot.isArriving(nowMs));
  }

  /** Returns the changed slots that are due to be announced, and marks them as announced. */
  List<Slot> takeSettled(String topic, long nowMs) {
    List<Slot> settled = new ArrayList<>(0);
    for (Slot slot : slotsOf(topic).values()) {
      if (slot.pending
          && (nowMs - slot.changedMs >= SETTLE_MS || nowMs - slot.pendingSinceMs >= MAX_DELAY_MS)) {
        slot.pending = false;
        settled.add(slot);
      }
    }
    return settled;
  }

  /** Removes the slots that have not been {@linkplain Slot#retain retained} for some time. */
  void expire(long nowMs) {
    size = 0;
    for (Map<Long, Slot> slots : topics.values()) {
      slots.values().removeIf(slot -> nowMs - slot.usedMs > KEEP_MS);
      size += slots.size();
    }
    topics.values().removeIf(Map::isEmpty);
  }

  private Map<Long, Slot> slotsOf(String topic) {
    return topics.getOrDefault(topic, Collections.emptyMap());
  }

  private static long hash(Batch batch) {
    Bytes author = batch.stream().author().bytes();
    byte[] input = new byte[author.size() + StreamId.EPOCH_BYTES + Long.BYTES];
    author.copyTo(input, 0);
    batch.stream().epoch().copyTo(input, author.size());
    ByteBuffer.wrap(input).putLong(input.length - Long.BYTES, batch.last());
    return Sha256.of(Bytes.wrap(input)).beLong(0);
  }
}
