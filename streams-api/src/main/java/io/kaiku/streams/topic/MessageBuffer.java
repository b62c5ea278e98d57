package io.kaiku.streams.topic;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The messages that await one subscriber's demand, and the gaps between them. Adjacent gaps are
 * merged, so there is at most one more gap than messages. Not thread-safe.
 */
final class MessageBuffer {
  private final Buffer options;
  private final SpillBudget spillBudget;
  private final Deque<Entry> entries = new ArrayDeque<>();
  private int messages;
  private long bytes;
  private long spilledBytes;
  private long missedAtEnd;
  private long missed;

  /** A message, and the size of the gap before it. */
  private static final class Entry {
    final TopicMessage message;
    final boolean spilled;
    long missedBefore;

    Entry(TopicMessage message, boolean spilled, long missedBefore) {
      this.message = message;
      this.spilled = spilled;
      this.missedBefore = missedBefore;
    }
  }

  MessageBuffer(Buffer options, SpillBudget spillBudget) {
    this.options = options;
    this.spillBudget = spillBudget;
  }

  /**
   * Adds a message or records it as missed. Returns false if the policy is {@code FAIL} and the
   * buffer is full.
   */
  @SuppressWarnings("deprecation") // BACKPRESSURE is the policy behind Buffer.spilling().
  boolean offer(TopicMessage message) {
    long size = sizeOf(message);
    if (fits(size)) {
      add(message, size, false);
      return true;
    }
    return switch (options.overflow()) {
      case BACKPRESSURE -> {
        if (spillBudget.reserve(size, spilledBytes)) {
          spilledBytes += size;
          add(message, size, true);
        } else {
          miss(1);
        }
        yield true;
      }
      case DROP_OLDEST -> {
        while (!entries.isEmpty() && size <= options.bytes() && !fits(size)) {
          dropOldest();
        }
        if (fits(size)) {
          add(message, size, false);
        } else {
          miss(1);
        }
        yield true;
      }
      case DROP_NEWEST -> {
        miss(1);
        yield true;
      }
      case FAIL -> false;
    };
  }

  /** Removes and returns the next message or gap, or returns null if there is none. */
  @Nullable Received poll() {
    Entry head = entries.peek();
    if (head == null) {
      long count = missedAtEnd;
      missedAtEnd = 0;
      return count == 0 ? null : new Received.Missed(count);
    }
    if (head.missedBefore > 0) {
      long count = head.missedBefore;
      head.missedBefore = 0;
      return new Received.Missed(count);
    }
    remove();
    return head.message;
  }

  boolean isEmpty() {
    return entries.isEmpty() && missedAtEnd == 0;
  }

  void clear() {
    while (!entries.isEmpty()) {
      remove();
    }
    missedAtEnd = 0;
  }

  int messages() {
    return messages;
  }

  long bytes() {
    return bytes;
  }

  /** Returns the total number of dropped messages. */
  long missed() {
    return missed;
  }

  private static long sizeOf(TopicMessage message) {
    return (long) message.data().size() + Buffer.EVENT_BYTES;
  }

  private boolean fits(long size) {
    return messages < options.events() && bytes + size <= options.bytes();
  }

  private void add(TopicMessage message, long size, boolean spilled) {
    entries.add(new Entry(message, spilled, missedAtEnd));
    missedAtEnd = 0;
    messages++;
    bytes += size;
  }

  /** Records that messages are missing after those that are buffered. */
  void miss(long count) {
    missedAtEnd += count;
    missed += count;
  }

  private void dropOldest() {
    long before = entries.element().missedBefore + 1;
    remove();
    missed++;
    Entry next = entries.peek();
    if (next == null) {
      missedAtEnd += before;
    } else {
      next.missedBefore += before;
    }
  }

  private void remove() {
    Entry oldest = entries.remove();
    long size = sizeOf(oldest.message);
    messages--;
    bytes -= size;
    if (oldest.spilled) {
      spilledBytes -= size;
      spillBudget.release(size);
    }
  }

  /**
   * The budget for messages that {@linkplain Buffer#spilling spilling} subscribers keep beyond
   * their buffers. All subscribers of a peer share it. Thread-safe.
   */
  static final class SpillBudget {
    private final long maxBytes;
    private final AtomicLong used = new AtomicLong();

    SpillBudget(long maxBytes) {
      this.maxBytes = maxBytes;
    }

    /** Returns the bytes in use. */
    long used() {
      return used.get();
    }

    /**
     * Reserves bytes, unless the budget is exhausted or the subscriber would exceed a quarter of
     * it.
     */
    private boolean reserve(long bytes, long spilledBySubscriber) {
      if (spilledBySubscriber + bytes > maxBytes / 4) {
        return false;
      }
      if (used.addAndGet(bytes) > maxBytes) {
        used.addAndGet(-bytes);
        return false;
      }
      return true;
    }

    private void release(long bytes) {
      used.addAndGet(-bytes);
    }
  }
}
