package io.kaiku.node.carrier;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.carrier.LinkCodec.Frame;
import io.kaiku.node.carrier.core.FairQueue;
import io.kaiku.node.protocol.CarrierEvent.Cause;
import java.util.ArrayList;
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
 * and with cancellation by key. Thread-safe: the actor fills it, and the connection's event loop
 * drains it.
 *
 * <p>Within a priority, the {@linkplain LinkCodec#flowOf flows} take turns.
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

  /** Entries are compared by identity, because one frame can be queued twice. */
  static final class Entry {
    final Frame frame;
    private final LinkCompression.@Nullable Encoding encoding;
    private final long queuedAtMs;

    private Entry(Frame frame, LinkCompression.@Nullable Encoding encoding, long queuedAtMs) {
      this.encoding = encoding;
      this.frame = frame;
      this.queuedAtMs = queuedAtMs;
    }

    /** Returns the bytes to write. */
    Bytes write(boolean acceptsCompressed) {
      return encoding == null ? frame.framed() : encoding.write(acceptsCompressed);
    }
  }

  private final int maxFrames;
  private final BiConsumer<Frame, Cause> onDropped;
  private final LongConsumer onRepaid;
  private final List<FairQueue<Entry>> byPriority = new ArrayList<>();
  private final Map<Object, List<Entry>> byKey = new HashMap<>();

  // The room beyond the limits for the frames that have returned from a window, and how much of
  // it that window had borrowed.
  private long extraBytes;
  private int extraFrames;
  private long borrowedBytes;

  private int maxBytes;
  private long bytes;
  private int frames;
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
      byPriority.add(new FairQueue<>());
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
  void offer(Frame frame, @Nullable Object flow, long nowMs) {
    offer(frame, flow, null, nowMs);
  }

  /** Queues a frame that may be written in another encoding, unless it is retransmitted. */
  synchronized void offer(
      Frame frame, @Nullable Object flow, LinkCompression.@Nullable Encoding encoding, long nowMs) {
    int size = frame.framed().size();
    if (size > maxBytes) {
      onDropped.accept(frame, Cause.OVERFLOW);
      return;
    }
    while (bytes + size > maxBytes + extraBytes || frames >= maxFrames + extraFrames) {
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
    Entry entry = new Entry(frame, encoding, nowMs);
    byPriority.get(frame.priority()).add(entry, flow, size);
    if (frame.key() != null) {
      byKey.computeIfAbsent(frame.key(), key -> new ArrayList<>(1)).add(entry);
    }
    bytes += size;
    frames++;
  }

  /** Removes and returns the next frame to write, or null. Drops the expired frames ahead of it. */
  synchronized @Nullable Entry poll(long nowMs) {
    for (FairQueue<Entry> entries : byPriority) {
      for (Entry next = entries.poll(); next != null; next = entries.poll()) {
        unindex(next);
        shrinkExtraRoom(next.frame.framed().size(), 1);
        if (nowMs - next.queuedAtMs <= next.frame.ttlMs()) {
          lastProgressMs = nowMs;
          return next;
        }
        onDropped.accept(next.frame, Cause.EXPIRED);
      }
    }
    return null;
  }

  /**
   * Queues frames for retransmission, beyond the limits and ahead of the queued frames of the same
   * priority, and restarts the time to live of all queued frames. No later frame overtakes them, as
   * it may share their flow.
   *
   * @param borrowed the memory that their window had borrowed
   */
  synchronized void requeue(List<Frame> unacknowledged, long borrowed, long nowMs) {
    extraBytes += unacknowledged.stream().mapToLong(frame -> frame.framed().size()).sum();
    extraFrames += unacknowledged.size();
    borrowedBytes += borrowed;
    List<Frame> all = new ArrayList<>(unacknowledged);
    removeAll(all::add);
    all.forEach(frame -> offer(frame, null, nowMs));
    shrinkExtraRoom(0, 0);
  }

  /** Takes back the room of the frames that have been written, and all that is unused. */
  private void shrinkExtraRoom(long writtenBytes, int writtenFrames) {
    extraBytes = Math.clamp(extraBytes - writtenBytes, 0, bytes);
    extraFrames = Math.clamp(extraFrames - (long) writtenFrames, 0, frames);
    if (borrowedBytes > extraBytes) {
      onRepaid.accept(borrowedBytes - extraBytes);
      borrowedBytes = extraBytes;
    }
  }

  /** Drops the frames with the given key. */
  synchronized void cancel(Object key) {
    List<Entry> entries = byKey.get(key);
    if (entries != null) {
      for (Entry entry : List.copyOf(entries)) {
        drop(entry, Cause.CANCELLED);
      }
      shrinkExtraRoom(0, 0);
    }
  }

  /** Drops all frames. */
  synchronized void clear(Cause cause) {
    removeAll(frame -> onDropped.accept(frame, cause));
    shrinkExtraRoom(0, 0);
  }

  private void removeAll(Consumer<Frame> action) {
    for (FairQueue<Entry> entries : byPriority) {
      for (Entry next = entries.poll(); next != null; next = entries.poll()) {
        action.accept(next.frame);
      }
    }
    byKey.clear();
    bytes = 0;
    frames = 0;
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

  /**
   * Returns how long the oldest frame of the highest priority has waited, or 0 if the queue is
   * empty.
   */
  synchronized long headAgeMs(long nowMs) {
    for (FairQueue<Entry> entries : byPriority) {
      Entry oldest = entries.oldest();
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
        .mapToLong(entry -> Math.max(LinkCarrier.MIN_FRAME_COST, entry.frame.framed().size()))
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
      Entry oldest = byPriority.get(i).oldest();
      if (oldest != null) {
        return oldest;
      }
    }
    return null;
  }

  private void drop(Entry entry, Cause cause) {
    byPriority.get(entry.frame.priority()).remove(entry);
    unindex(entry);
    onDropped.accept(entry.frame, cause);
  }

  private void unindex(Entry entry) {
    bytes -= entry.frame.framed().size();
    frames--;
    Object key = entry.frame.key();
    if (key != null) {
      List<Entry> sameKey = byKey.get(key);
      if (sameKey != null && sameKey.remove(entry) && sameKey.isEmpty()) {
        byKey.remove(key);
      }
    }
  }
}
