package io.kaiku.harness;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/**
 * What a process has printed, in order. Thread-safe. A wait ends early at the end of the output, or
 * on an interrupt, which stays set.
 *
 * @param <T> a line, or what has been parsed from it
 */
public final class Transcript<T> {
  private final int capacity;
  private final List<T> entries = new ArrayList<>();
  private boolean ended;
  private boolean complete;

  /** Creates a transcript that keeps all entries. */
  public Transcript() {
    this(Integer.MAX_VALUE);
  }

  /** Creates a transcript that keeps only the latest entries. */
  public Transcript(int capacity) {
    this.capacity = capacity;
  }

  /** Appends an entry. */
  public synchronized void add(T entry) {
    entries.add(entry);
    if (entries.size() > capacity) {
      entries.removeFirst();
    }
    notifyAll();
  }

  /** Ends the transcript when a reader, such as {@link ChildProcess#readOutput}, has finished. */
  public void endWith(CompletionStage<?> reader) {
    var unused = reader.whenComplete((done, failure) -> end(failure == null));
  }

  /** Returns whether the reader has finished. */
  public synchronized boolean hasEnded() {
    return ended;
  }

  /** Returns the entries so far. */
  public List<T> entries() {
    return from(0);
  }

  /** Returns the entries so far, from an index on. */
  public synchronized List<T> from(int index) {
    return List.copyOf(entries.subList(Math.clamp(index, 0, entries.size()), entries.size()));
  }

  /** Returns at most this many of the latest entries. */
  public synchronized List<T> last(int count) {
    return from(entries.size() - count);
  }

  /** Waits for the first matching entry, which may have been added before. */
  public synchronized Optional<T> awaitFirst(Predicate<T> matcher, Duration timeout) {
    await(all -> all.stream().anyMatch(matcher), timeout);
    return entries.stream().filter(matcher).findFirst();
  }

  /** Waits for the reader, and returns whether it has read all of the output. */
  public boolean awaitEnd(Duration timeout) {
    return await(all -> complete, timeout);
  }

  /** Waits until the entries meet a condition, and returns whether they do. */
  public synchronized boolean await(Predicate<List<T>> condition, Duration timeout) {
    long deadlineNanos = System.nanoTime() + timeout.toNanos();
    while (!condition.test(Collections.unmodifiableList(entries))) {
      long leftNanos = deadlineNanos - System.nanoTime();
      if (ended || leftNanos <= 0) {
        return false;
      }
      try {
        TimeUnit.NANOSECONDS.timedWait(this, leftNanos);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return false;
      }
    }
    return true;
  }

  private synchronized void end(boolean hasReadAll) {
    ended = true;
    complete = hasReadAll;
    notifyAll();
  }
}
