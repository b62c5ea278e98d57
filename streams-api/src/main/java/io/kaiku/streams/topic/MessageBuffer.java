package io.kaiku.streams.topic;

import io.kaiku.gossipsub.core.ordering.OrderingEvent;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.limit.Saturating;
import io.kaiku.streams.internal.Element;
import io.kaiku.streams.internal.NumberedEvent;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The messages that await one subscriber's demand, and the gaps between them. Adjacent gaps are
 * merged, so there is at most one more gap than entries. Not thread-safe.
 *
 * <p>A spilling buffer keeps the batches of event streams whole. Beyond its capacity and its share
 * of the spill area, it keeps only their references into the repair cache.
 *
 * <p>Events that have moved on to the queue of a consumer still use the capacity.
 */
final class MessageBuffer {

  /** The number of references into the cache that are added between two scans for evicted ones. */
  private static final int MIN_SCAN_INTERVAL = 1_024;

  private final Buffer options;
  private final SpillBudget spillBudget;
  private final Deque<Entry> entries = new ArrayDeque<>();

  private QueueLoad queued = QueueLoad.EMPTY;
  private int messages;
  private long bytes;
  private long spilledBytes;
  private long missedAtEnd;
  private long missed;

  /** The part of {@link #missed} that was evicted from the cache since {@link #takeEvicted}. */
  private long evicted;

  /** The number of entries that only refer to the cache; they are scanned when it has doubled. */
  private int references;

  private int scanAt = MIN_SCAN_INTERVAL;

  /** One or more messages, and the size of the gap before them. */
  private static final class Entry {

    // Exactly one of these two is set.
    final @Nullable Element single;
    final @Nullable BatchReader reader;

    int messages;
    long bytes;
    long spilledBytes;
    long missedBefore;

    Entry(Element single) {
      this(single, null, 1, sizeOf(single));
    }

    Entry(@Nullable Element single, @Nullable BatchReader reader, int messages, long bytes) {
      this.single = single;
      this.reader = reader;
      this.messages = messages;
      this.bytes = bytes;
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
  boolean offer(Element message) {
    return offer(new Entry(message));
  }

  /**
   * Adds the events of a batch or records them as missed. Returns their number, which is less than
   * that of all only if the policy is {@code FAIL} and the buffer is full.
   */
  int offer(OrderingEvent.Deliver events, long nowMs) {
    Batch batch = events.batch();
    var origin = NumberedEvent.Origin.of(batch, events.from(), nowMs);
    if (options.overflow() == Overflow.SPILL) {
      return offerWhole(events, origin);
    }
    int count = 0;
    for (int i = events.next(0); i >= 0; i = events.next(i + 1)) {
      if (!offer(NumberedEvent.of(origin, batch, i))) {
        break;
      }
      count++;
    }
    return count;
  }

  private int offerWhole(OrderingEvent.Deliver events, NumberedEvent.Origin origin) {
    var reader = new BatchReader(events, origin);
    int count = events.count();
    var entry =
        new Entry(null, reader, count, reader.eventBytes() + (long) count * Buffer.EVENT_BYTES);
    if (!fits(entry) && !spill(entry)) {
      reader.release();
      references++;
    }
    add(entry);
    if (references >= scanAt) {
      removeEvicted();
    }
    return count;
  }

  private boolean offer(Entry entry) {
    Overflow policy = options.overflow();
    while (policy == Overflow.DROP_OLDEST
        && !entries.isEmpty()
        && entry.bytes <= options.bytes()
        && !fits(entry)) {
      Entry oldest = entries.remove();
      addGapAtFront(drop(oldest));
    }
    if (fits(entry) || (policy == Overflow.SPILL && spill(entry))) {
      add(entry);
    } else if (policy == Overflow.FAIL) {
      return false;
    } else {
      miss(1);
    }
    return true;
  }

  /** Removes and returns the next element, or returns null. */
  @Nullable Element poll() {
    Entry head = entries.peek();
    while (head != null && head.reader != null && head.reader.isReleased()) {
      references--;
      if (!head.reader.reload()) {
        entries.remove();
        evicted += head.messages;
        addGapAtFront(drop(head));
        head = entries.peek();
      }
    }
    long gap = head == null ? missedAtEnd : head.missedBefore;
    if (head == null) {
      missedAtEnd = 0;
      return gap == 0 ? null : new Element.Gap(gap);
    }
    if (gap > 0) {
      head.missedBefore = 0;
      return new Element.Gap(gap);
    }
    Element next = head.reader == null ? Objects.requireNonNull(head.single) : head.reader.next();
    if (head.messages == 1) {
      discount(entries.remove());
    } else {
      long size = sizeOf(next);
      head.messages--;
      head.bytes -= size;
      messages--;
      bytes -= size;
    }
    return next;
  }

  /** Turns the references to evicted batches into gaps. */
  void removeEvicted() {
    long gap = 0;
    for (int remaining = references == 0 ? 0 : entries.size(); remaining > 0; remaining--) {
      Entry entry = entries.remove();
      if (entry.reader != null && entry.reader.isEvicted()) {
        references--;
        evicted += entry.messages;
        gap = Saturating.add(gap, drop(entry));
      } else {
        entry.missedBefore = Saturating.add(entry.missedBefore, gap);
        gap = 0;
        entries.add(entry);
      }
    }
    missedAtEnd = Saturating.add(missedAtEnd, gap);
    scanAt = 2 * references + MIN_SCAN_INTERVAL;
  }

  /** Returns the number of messages that were lost to eviction since the last call. */
  long takeEvicted() {
    long count = evicted;
    evicted = 0;
    return count;
  }

  boolean isEmpty() {
    return entries.isEmpty() && missedAtEnd == 0;
  }

  /** Drops all messages. They count as missed, but leave no gap to report. */
  void clear() {
    miss(messages);
    while (!entries.isEmpty()) {
      discount(entries.remove());
    }
    references = 0;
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

  /** Records that messages are missing after those that are buffered. */
  void miss(long count) {
    missedAtEnd = Saturating.add(missedAtEnd, count);
    missed = Saturating.add(missed, count);
  }

  QueueLoad queued() {
    return queued;
  }

  void setQueued(QueueLoad load) {
    queued = load;
  }

  /** See {@link ElementFeed#isOverfull}. */
  boolean isOverfull() {
    return options.overflow() == Overflow.DROP_OLDEST && !hasRoom(queued.waiting(), queued.bytes());
  }

  static long sizeOf(Element event) {
    return (long) event.contentBytes() + Buffer.EVENT_BYTES;
  }

  private boolean fits(Entry entry) {
    // Under DROP_OLDEST, the queue makes room when it takes the entry.
    return options.overflow() == Overflow.DROP_OLDEST
        ? hasRoom(entry.messages, entry.bytes)
        : hasRoom((long) entry.messages + queued.waiting(), entry.bytes + queued.bytes());
  }

  private boolean hasRoom(long moreMessages, long moreBytes) {
    return messages + moreMessages <= options.events() && bytes + moreBytes <= options.bytes();
  }

  private boolean spill(Entry entry) {
    if (!spillBudget.reserve(entry.bytes, spilledBytes)) {
      return false;
    }
    entry.spilledBytes = entry.bytes;
    spilledBytes += entry.bytes;
    return true;
  }

  private void add(Entry entry) {
    entry.missedBefore = missedAtEnd;
    missedAtEnd = 0;
    entries.add(entry);
    messages += entry.messages;
    bytes += entry.bytes;
  }

  /** Counts a removed entry as missed, and returns the gap that it leaves. */
  private long drop(Entry entry) {
    discount(entry);
    missed = Saturating.add(missed, entry.messages);
    return Saturating.add(entry.missedBefore, entry.messages);
  }

  private void addGapAtFront(long count) {
    Entry first = entries.peek();
    if (first == null) {
      missedAtEnd = Saturating.add(missedAtEnd, count);
    } else {
      first.missedBefore = Saturating.add(first.missedBefore, count);
    }
  }

  private void discount(Entry removed) {
    messages -= removed.messages;
    bytes -= removed.bytes;
    if (removed.spilledBytes > 0) {
      spilledBytes -= removed.spilledBytes;
      spillBudget.release(removed.spilledBytes);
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
