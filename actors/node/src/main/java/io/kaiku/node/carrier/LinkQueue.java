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
import org.jspecify.annotations.Nullable;

/**
 * What waits to be written to one peer: bounded in bytes and messages, ordered by priority and age,
 * expiring, cancellable. Thread-safe: an actor fills it, the thread of the connection empties it.
 */
final class LinkQueue {
  /** What waits for longer says that the peer is slow, in milliseconds. */
  private static final long LATE_MS = 1_000;

  private static final class Entry {
    /** Null once it is lost: what is skipped later must not keep its bytes alive. */
    @Nullable Frame what;

    final long sinceMs;

    Entry(Frame what, long sinceMs) {
      this.what = what;
      this.sinceMs = sinceMs;
    }
  }

  private int maxBytes;
  private final int maxFrames;
  private final BiConsumer<Frame, Cause> lost;
  private final List<Deque<Entry>> classes = new ArrayList<>();
  private final Map<Object, List<Entry>> byKey = new HashMap<>();
  private long bytes;
  private int frames;
  private int dead;
  private long takenMs;
  private OptionalLong overflowedMs = OptionalLong.empty();

  /**
   * Creates an empty queue.
   *
   * @param lost told of everything that is not written, under the lock of the queue: it must only
   *     pass it on
   */
  LinkQueue(int maxBytes, int maxFrames, BiConsumer<Frame, Cause> lost) {
    this.maxBytes = maxBytes;
    this.maxFrames = maxFrames;
    this.lost = lost;
    for (int i = 0; i < LinkCarrier.PRIORITIES; i++) {
      classes.add(new ArrayDeque<>());
    }
  }

  /** Replaces the byte limit. */
  synchronized void resize(int newMaxBytes) {
    maxBytes = newMaxBytes;
  }

  /** Queues; what has to give way, perhaps this very message, is lost by overflow. */
  synchronized void offer(Frame what, long nowMs) {
    int size = what.framed().size();
    if (size > maxBytes) {
      lost.accept(what, Cause.OVERFLOW);
      return;
    }
    while (bytes + size > maxBytes || frames >= maxFrames) {
      overflowedMs = OptionalLong.of(nowMs);
      Entry victim = leastImportant(what.priority());
      if (victim == null) {
        lost.accept(what, Cause.OVERFLOW);
        return;
      }
      kill(victim, Cause.OVERFLOW);
    }
    if (frames == 0) {
      takenMs = nowMs;
    }
    Entry entry = new Entry(what, nowMs);
    classes.get(what.priority()).add(entry);
    if (what.key() != null) {
      byKey.computeIfAbsent(what.key(), key -> new ArrayList<>(1)).add(entry);
    }
    bytes += size;
    frames++;
  }

  /** Takes what is to be written next, past what has expired. */
  synchronized @Nullable Frame poll(long nowMs) {
    for (Deque<Entry> waiting : classes) {
      for (Entry next = waiting.poll(); next != null; next = waiting.poll()) {
        Frame what = next.what;
        if (what == null) {
          dead--;
          continue;
        }
        forget(next, what);
        if (nowMs - next.sinceMs <= what.ttlMs()) {
          takenMs = nowMs;
          return what;
        }
        lost.accept(what, Cause.EXPIRED);
      }
    }
    return null;
  }

  /** Puts messages back before those that wait, and lets the time of all begin anew. */
  synchronized void again(List<Frame> unconfirmed, long nowMs) {
    List<Frame> all = new ArrayList<>(unconfirmed);
    takeAll(all::add);
    all.forEach(what -> offer(what, nowMs));
  }

  /** Drops what waits under a key. */
  synchronized void cancel(Object key) {
    List<Entry> entries = byKey.get(key);
    if (entries != null) {
      for (Entry entry : List.copyOf(entries)) {
        kill(entry, Cause.CANCELLED);
      }
    }
  }

  /** Drops everything. */
  synchronized void clear(Cause cause) {
    takeAll(what -> lost.accept(what, cause));
  }

  private void takeAll(Consumer<Frame> taker) {
    for (Deque<Entry> waiting : classes) {
      for (Entry entry : waiting) {
        if (entry.what != null) {
          taker.accept(entry.what);
        }
      }
      waiting.clear();
    }
    byKey.clear();
    bytes = 0;
    frames = 0;
    dead = 0;
  }

  /** Whether something had to give way within the last second. */
  synchronized boolean overflows(long nowMs) {
    return overflowedMs.isPresent() && nowMs - overflowedMs.getAsLong() <= LATE_MS;
  }

  synchronized boolean isEmpty() {
    return frames == 0;
  }

  /** How the peer takes what is queued. */
  enum Pace {
    /** There is room. */
    READY,
    /** There will be room in a moment. */
    BUSY,
    /** What is queued waits for long, but goes on. */
    SLOW,
    /** The peer takes nothing. */
    STUCK
  }

  synchronized Pace pace(long nowMs) {
    if (frames < maxFrames / 8 && bytes < maxBytes / 2) {
      return Pace.READY;
    }
    if (nowMs - takenMs > LATE_MS) {
      return Pace.STUCK;
    }
    return waitedMs(nowMs) > LATE_MS ? Pace.SLOW : Pace.BUSY;
  }

  /** How long the oldest message has waited, of the most important there are. */
  synchronized long waitedMs(long nowMs) {
    for (Deque<Entry> waiting : classes) {
      Entry oldest = oldest(waiting);
      if (oldest != null) {
        return nowMs - oldest.sinceMs;
      }
    }
    return 0;
  }

  synchronized long bytes() {
    return bytes;
  }

  synchronized int frames() {
    return frames;
  }

  /** The oldest of the least important, if it is not more important than {@code priority}. */
  private @Nullable Entry leastImportant(int priority) {
    for (int i = classes.size() - 1; i >= priority; i--) {
      Entry oldest = oldest(classes.get(i));
      if (oldest != null) {
        return oldest;
      }
    }
    return null;
  }

  private @Nullable Entry oldest(Deque<Entry> waiting) {
    for (Entry oldest = waiting.peek(); oldest != null; oldest = waiting.peek()) {
      if (oldest.what != null) {
        return oldest;
      }
      waiting.poll();
      dead--;
    }
    return null;
  }

  /** Leaves the entry in its class, where it is skipped: removing it there would cost a search. */
  private void kill(Entry entry, Cause cause) {
    Frame what = entry.what;
    if (what == null) {
      return;
    }
    forget(entry, what);
    entry.what = null;
    dead++;
    if (dead > maxFrames) {
      sweep();
    }
    lost.accept(what, cause);
  }

  private void forget(Entry entry, Frame what) {
    bytes -= what.framed().size();
    frames--;
    Object key = what.key();
    if (key != null) {
      List<Entry> same = byKey.get(key);
      if (same != null && same.remove(entry) && same.isEmpty()) {
        byKey.remove(key);
      }
    }
  }

  private void sweep() {
    for (Deque<Entry> waiting : classes) {
      waiting.removeIf(entry -> entry.what == null);
    }
    dead = 0;
  }
}
