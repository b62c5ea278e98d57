package io.kaiku.node.carrier;

import io.kaiku.node.carrier.LinkCodec.Frame;
import io.kaiku.node.protocol.CarrierEvent.Cause;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The send queue of one peer: a priority queue that is bounded in bytes and in frames, with expiry
 * and with cancellation by key. Frames of one priority keep their order. Thread-safe: the actor
 * fills it, and the connection's event loop drains it.
 */
final class PeerSendQueue {

  /** How long frames may wait in the queue before the peer counts as slow. */
  private static final long SLOW_MS = 1_000;

  /** How well a peer keeps up with its queue. */
  enum Pace {
    /** The queue has room. */
    READY,
    /** The queue is filling up, but drains quickly. */
    BUSY,
    /** The queue drains, but frames wait for more than a second. */
    SLOW,
    /** The queue is filling up, and nothing has left it for more than a second. */
    STUCK
  }

  private static final class Entry {
    /**
     * The queued frame, or null once it was dropped, so that the entry does not keep its bytes in
     * memory.
     */
    @Nullable Frame frame;

    final long queuedAtMs;

    Entry(Frame frame, long queuedAtMs) {
      this.frame = frame;
      this.queuedAtMs = queuedAtMs;
    }
  }

  private final int maxFrames;
  private final BiConsumer<Frame, Cause> onDropped;
  private final List<Deque<Entry>> byPriority = new ArrayList<>();
  private final Map<Object, List<Entry>> byKey = new HashMap<>();
  private final LongConsumer onRepaid;

  /** The room beyond the limits that retransmitted frames have brought along from their window. */
  private long borrowedBytes;

  private int borrowedFrames;
  private int maxBytes;
  private long bytes;
  private int frames;
  private int tombstones;
  private long lastProgressMs;
  private OptionalLong lastOverflowMs = OptionalLong.empty();

  /**
   * Creates an empty queue.
   *
   * @param onDropped receives each dropped frame; it runs under the queue's lock and must not block
   * @param onRepaid receives the borrowed bytes of {@link #requeue} as frames leave the queue
   */
  PeerSendQueue(
      int maxBytes, int maxFrames, BiConsumer<Frame, Cause> onDropped, LongConsumer onRepaid) {
    this.onRepaid = onRepaid;
    this.maxBytes = maxBytes;
    this.maxFrames = maxFrames;
    this.onDropped = onDropped;
    for (int i = 0; i < LinkCarrier.PRIORITIES; i++) {
      byPriority.add(new ArrayDeque<>());
    }
  }

  /** Replaces the byte limit. */
  synchronized void resize(int newMaxBytes) {
    maxBytes = newMaxBytes;
  }

  /**
   * Queues a frame. If the queue is full, it evicts the oldest frames of the lowest priority, or
   * drops the new frame if all queued ones have a higher priority.
   */
  synchronized void offer(Frame frame, long nowMs) {
    int size = frame.framed().size();
    if (size > maxBytes) {
      onDropped.accept(frame, Cause.OVERFLOW);
      return;
    }
    while (bytes + size > maxBytes + borrowedBytes || frames >= maxFrames + borrowedFrames) {
      lastOverflowMs = OptionalLong.of(nowMs);
      Entry victim = findVictim(frame.priority());
      if (victim == null) {
        onDropped.accept(frame, Cause.OVERFLOW);
        return;
      }
      drop(victim, Cause.OVERFLOW);
    }
    if (frames == 0) {
      lastProgressMs = nowMs;
    }
    Entry entry = new Entry(frame, nowMs);
    byPriority.get(frame.priority()).add(entry);
    if (frame.key() != null) {
      byKey.computeIfAbsent(frame.key(), key -> new ArrayList<>(1)).add(entry);
    }
    bytes += size;
    frames++;
  }

  /** Removes and returns the next frame to write, or null. Drops the expired frames ahead of it. */
  synchronized @Nullable Frame poll(long nowMs) {
    for (Deque<Entry> entries : byPriority) {
      for (Entry next = entries.poll(); next != null; next = entries.poll()) {
        Frame frame = next.frame;
        if (frame == null) {
          tombstones--;
          continue;
        }
        unindex(next, frame);
        repay(Math.max(frame.framed().size(), borrowedBytes - bytes));
        if (nowMs - next.queuedAtMs <= frame.ttlMs()) {
          lastProgressMs = nowMs;
          return frame;
        }
        onDropped.accept(frame, Cause.EXPIRED);
      }
    }
    return null;
  }

  /**
   * Queues frames for retransmission, ahead of the queued frames of the same priority, and restarts
   * the time to live of all queued frames.
   *
   * @param borrowed the memory that their window had borrowed, by which they may exceed the limit
   */
  synchronized void requeue(List<Frame> unacknowledged, long borrowed, long nowMs) {
    borrowedBytes += borrowed;
    borrowedFrames += borrowed > 0 ? unacknowledged.size() : 0;
    List<Frame> all = new ArrayList<>(unacknowledged);
    removeAll(all::add);
    all.forEach(frame -> offer(frame, nowMs));
    repay(borrowedBytes - bytes);
  }

  private void repay(long most) {
    long repaid = Math.min(borrowedBytes, most);
    if (repaid > 0) {
      borrowedBytes -= repaid;
      borrowedFrames = borrowedBytes == 0 ? 0 : Math.min(borrowedFrames, frames);
      onRepaid.accept(repaid);
    }
  }

  /** Drops the frames with the given key. */
  synchronized void cancel(Object key) {
    List<Entry> entries = byKey.get(key);
    if (entries != null) {
      for (Entry entry : List.copyOf(entries)) {
        drop(entry, Cause.CANCELLED);
      }
      repay(borrowedBytes - bytes);
    }
  }

  /** Drops all frames. */
  synchronized void clear(Cause cause) {
    removeAll(frame -> onDropped.accept(frame, cause));
    repay(borrowedBytes);
  }

  private void removeAll(Consumer<Frame> action) {
    for (Deque<Entry> entries : byPriority) {
      for (Entry entry : entries) {
        if (entry.frame != null) {
          action.accept(entry.frame);
        }
      }
      entries.clear();
    }
    byKey.clear();
    bytes = 0;
    frames = 0;
    tombstones = 0;
  }

  /** Returns whether a full queue has caused a drop within the last second. */
  synchronized boolean hasRecentlyOverflowed(long nowMs) {
    return lastOverflowMs.isPresent() && nowMs - lastOverflowMs.getAsLong() <= SLOW_MS;
  }

  synchronized boolean isEmpty() {
    return frames == 0;
  }

  synchronized Pace pace(long nowMs) {
    if (frames < maxFrames / 8 && bytes < maxBytes / 2) {
      return Pace.READY;
    }
    if (nowMs - lastProgressMs > SLOW_MS) {
      return Pace.STUCK;
    }
    return headAgeMs(nowMs) > SLOW_MS ? Pace.SLOW : Pace.BUSY;
  }

  /** Returns how long the frame at the head of the queue has waited, or 0 if the queue is empty. */
  synchronized long headAgeMs(long nowMs) {
    for (Deque<Entry> entries : byPriority) {
      Entry oldest = oldest(entries);
      if (oldest != null) {
        return nowMs - oldest.queuedAtMs;
      }
    }
    return 0;
  }

  synchronized long bytes() {
    return bytes;
  }

  /**
   * Returns how much of the queue the frames with the given key use, in bytes. A small frame counts
   * as {@link LinkCarrier#MIN_FRAME_COST}.
   */
  synchronized long bytes(Object key) {
    return byKey.getOrDefault(key, List.of()).stream()
        .mapToLong(
            entry ->
                entry.frame == null
                    ? 0
                    : Math.max(LinkCarrier.MIN_FRAME_COST, entry.frame.framed().size()))
        .sum();
  }

  synchronized int frames() {
    return frames;
  }

  /**
   * Returns the oldest entry of the lowest priority, or null if all queued frames have a higher
   * priority than the given one.
   */
  private @Nullable Entry findVictim(int priority) {
    for (int i = byPriority.size() - 1; i >= priority; i--) {
      Entry oldest = oldest(byPriority.get(i));
      if (oldest != null) {
        return oldest;
      }
    }
    return null;
  }

  private @Nullable Entry oldest(Deque<Entry> entries) {
    for (Entry oldest = entries.peek(); oldest != null; oldest = entries.peek()) {
      if (oldest.frame != null) {
        return oldest;
      }
      entries.poll();
      tombstones--;
    }
    return null;
  }

  /** Drops a frame and leaves its entry as a tombstone, because removal would need a search. */
  private void drop(Entry entry, Cause cause) {
    Frame frame = entry.frame;
    if (frame == null) {
      return;
    }
    unindex(entry, frame);
    entry.frame = null;
    if (++tombstones > maxFrames) {
      byPriority.forEach(entries -> entries.removeIf(each -> each.frame == null));
      tombstones = 0;
    }
    onDropped.accept(frame, cause);
  }

  private void unindex(Entry entry, Frame frame) {
    bytes -= frame.framed().size();
    frames--;
    Object key = frame.key();
    if (key != null) {
      List<Entry> sameKey = byKey.get(key);
      if (sameKey != null && sameKey.remove(entry) && sameKey.isEmpty()) {
        byKey.remove(key);
      }
    }
  }
}
