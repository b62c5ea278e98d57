package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.DueTime;
import io.kaiku.durable.core.rpc.DurableMessage.FoundRow;
import io.kaiku.durable.core.rpc.DurableMessage.TableExtent;
import io.kaiku.durable.core.rpc.TableRow;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.limit.Backoff;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The due times of the timers in some buckets of a table, and the keepers' clock. It is not
 * thread-safe.
 *
 * <p>The due times come from a follower that can lag, so they only say when to ask the keepers. A
 * timer fires if a read that was sent after its due time still finds it. A cancellation that was
 * acknowledged before that time therefore holds.
 */
public final class DueTimers {
  /** The most timers that are being confirmed or handled at a time. */
  public static final int MAX_RUNNING = 128;

  /** About what a timer takes beyond its ID. */
  private static final int ENTRY_BYTES = 176;

  /** How often it reads the keepers' clock while timers wait. */
  private static final long CLOCK_MS = 30_000;

  private static final long NEVER = Long.MAX_VALUE;
  private static final Backoff RETRIES = new Backoff(1_000, 300_000);

  private final Map<String, Entry> byId = new HashMap<>();
  private final NavigableSet<Entry> waiting =
      new TreeSet<>(
          Comparator.<Entry>comparingLong(entry -> entry.dueMs).thenComparing(entry -> entry.id));
  private long buckets;
  private int running;
  private long heapBytes;

  /** The keepers' time of day is at least the monotonic time plus this. */
  private long offsetMs = Long.MIN_VALUE / 2;

  private long clockDueMs = Long.MIN_VALUE;
  private long advanceMs;

  private static final class Entry {
    final String id;

    /** While it runs, this is the time of a row that has arrived since, or {@link #NEVER}. */
    long dueMs = NEVER;

    int failures;
    boolean isRunning;

    Entry(String id) {
      this.id = id;
    }
  }

  /**
   * Sets the buckets, and forgets the timers of others. The table must be read anew for added ones.
   */
  public void setBuckets(long owned) {
    boolean hasLost = (buckets & ~owned) != 0;
    buckets = owned;
    if (hasLost) {
      waiting.stream()
          .filter(entry -> !isOwned(entry.id))
          .toList()
          .forEach(entry -> move(entry, NEVER));
    }
  }

  private boolean isOwned(String id) {
    return BucketOffsets.contains(buckets, BucketOffsets.bucketOf(id, 0));
  }

  /** Applies a write that the follower has read. */
  public void onRow(TableRow row) {
    EventAttributes attributes = row.attributes();
    DueTime due = isOwned(attributes.key()) ? DueTime.of(row, attributes) : null;
    Entry entry = byId.get(attributes.key());
    if (entry == null && due != null) {
      entry = new Entry(attributes.key());
      byId.put(entry.id, entry);
      heapBytes += ENTRY_BYTES + entry.id.length();
    }
    if (entry != null) {
      move(entry, due == null ? NEVER : due.atMs());
    }
  }

  private void move(Entry entry, long dueMs) {
    waiting.remove(entry);
    entry.dueMs = dueMs;
    if (entry.isRunning) {
      return;
    }
    if (dueMs != NEVER && isOwned(entry.id)) {
      waiting.add(entry);
    } else {
      byId.remove(entry.id);
      heapBytes -= ENTRY_BYTES + entry.id.length();
    }
  }

  /** Returns whether the caller should now read the table's extent, for {@link #onClock}. */
  public boolean takeClockRequest(long nowMs) {
    boolean isDue = !waiting.isEmpty() && nowMs >= clockDueMs;
    clockDueMs = isDue ? nowMs + RETRIES.minMs() : clockDueMs;
    return isDue;
  }

  /** Takes the keepers' time from the response to a request. */
  public void onClock(TableExtent response, long sentMs, long nowMs) {
    if (response.clockMs() > 0) {
      long leastMs = response.clockMs() - nowMs - 1;
      // The estimate falls only if the response contradicts it.
      offsetMs = offsetMs > response.clockMs() - sentMs ? leastMs : Math.max(offsetMs, leastMs);
      clockDueMs = nowMs + CLOCK_MS;
    }
  }

  /** Adds to the keepers' time, for tests. */
  public void setAdvance(long millis) {
    advanceMs = millis;
  }

  /** Returns a time of day that the keepers have reached. */
  public long clockMs(long nowMs) {
    return nowMs + offsetMs + advanceMs;
  }

  /** Returns the ID of a timer that the caller must read, or null. {@link #onEnded} must follow. */
  public @Nullable String poll(long nowMs) {
    if (waiting.isEmpty() || running >= MAX_RUNNING || waiting.first().dueMs > clockMs(nowMs)) {
      return null;
    }
    Entry entry = waiting.removeFirst();
    entry.dueMs = NEVER;
    entry.isRunning = true;
    running++;
    return entry.id;
  }

  /**
   * Takes the response for a polled timer. Returns its due time if it fires, and otherwise null.
   */
  public @Nullable DueTime confirm(String id, FoundRow response, long sentMs, long nowMs) {
    onClock(response.table(), sentMs, nowMs);
    TableRow row = response.row();
    DueTime due = row == null ? null : DueTime.of(row, row.attributes());
    if (due == null || (response.table().clockMs() > 0 && due.atMs() <= clockMs(sentMs))) {
      return due;
    }
    Entry entry = entryOf(id);
    move(
        entry,
        Math.min(
            entry.dueMs,
            Math.max(
                due.atMs(),
                clockMs(nowMs) + (response.table().clockMs() > 0 ? 0 : RETRIES.minMs()))));
    return null;
  }

  /** Returns the number of a polled timer's attempt at this owner, from 1. */
  public int attemptOf(String id) {
    return entryOf(id).failures + 1;
  }

  private Entry entryOf(String id) {
    return Objects.requireNonNull(byId.get(id));
  }

  /** How the turn of a polled timer has ended. */
  public enum Ending {
    /** It was not due, or has fired and has been deleted or moved. */
    SETTLED,
    HANDLER_FAILED,
    KEEPERS_FAILED
  }

  /** Ends the turn of a polled timer. */
  public void onEnded(String id, Ending ending, long nowMs) {
    Entry entry = entryOf(id);
    long retryMs =
        switch (ending) {
          case SETTLED -> NEVER;
          case HANDLER_FAILED -> clockMs(nowMs) + RETRIES.delayMs(entry.failures);
          case KEEPERS_FAILED -> clockMs(nowMs) + RETRIES.minMs();
        };
    entry.failures =
        ending == Ending.SETTLED ? 0 : entry.failures + (ending == Ending.HANDLER_FAILED ? 1 : 0);
    entry.isRunning = false;
    running--;
    move(entry, Math.min(entry.dueMs, retryMs));
  }

  /** Returns the time after which something is due even without a further input. */
  public long pauseMs(long nowMs) {
    return waiting.isEmpty() || running >= MAX_RUNNING
        ? NEVER
        : Math.max(
            0,
            Math.min(waiting.first().dueMs - clockMs(nowMs), Math.max(clockDueMs, nowMs) - nowMs));
  }

  /** Returns the number of timers, including the running ones. */
  public int size() {
    return byId.size();
  }

  public long heapBytes() {
    return heapBytes;
  }
}
