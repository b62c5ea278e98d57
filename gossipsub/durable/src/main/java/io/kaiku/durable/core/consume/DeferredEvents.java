package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.store.Ranges;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.LongStream;

/**
 * The unfinished events of one bucket in one stream that a consumer has read past without keeping
 * them; see {@link BlockedKeys}. They are <em>blocked</em> until a key of the bucket resumes, and
 * then <em>due</em> to be read again. Not thread-safe.
 *
 * <p>Consecutive events of the bucket form one <em>run</em>, which includes the numbers of other
 * buckets between them. A run never includes a queued event.
 */
public final class DeferredEvents {
  private final Runs blocked = new Runs();
  private final Runs due = new Runs();

  /** The number up to which the due events have been read again. */
  private long reread;

  private long lastBlocked;
  private long lastReread;

  /** A set of numbers to which adding takes constant time. */
  private static final class Runs {
    private final List<long[]> added = new ArrayList<>();
    private Ranges ranges = Ranges.EMPTY;

    void add(long first, long last) {
      if (!added.isEmpty() && added.getLast()[1] + 1 == first) {
        added.getLast()[1] = last;
      } else {
        added.add(new long[] {first, last});
      }
    }

    Ranges get() {
      if (added.isEmpty()) {
        return ranges;
      }
      added.sort(Comparator.comparingLong(run -> run[0]));
      LongStream.Builder bounds = LongStream.builder().add(added.getFirst()[0]);
      long last = added.getFirst()[1];
      for (long[] run : added) {
        if (run[0] > last + 1) {
          bounds.add(last).add(run[0]);
        }
        last = Math.max(last, run[1]);
      }
      added.clear();
      ranges = ranges.union(Ranges.ofBounds(bounds.add(last).build().toArray()));
      return ranges;
    }
  }

  /**
   * Adds a blocked event.
   *
   * @param previous the number of the bucket's previous event, or 0 if that is not known
   */
  public void block(long number, long previous) {
    blocked.add(previous > 0 && previous == lastBlocked ? previous + 1 : number, number);
    lastBlocked = number;
  }

  /** Adds the numbers of a job that has left the queue unfinished. They are due at once. */
  void addDue(long first, long last) {
    rewind();
    due.add(first, last);
  }

  /** Makes all blocked events due. */
  public void resume() {
    rewind();
    due.ranges = due.get().union(blocked.get());
    blocked.ranges = Ranges.EMPTY;
    lastBlocked = 0;
  }

  private void rewind() {
    if (reread > 0) {
      due.ranges = due.get().minus(Ranges.of(1, reread));
    }
    reread = 0;
    lastReread = 0;
  }

  /** Returns the first due number, or {@link Long#MAX_VALUE}. */
  public long next() {
    return due.get().ceiling(reread + 1);
  }

  public boolean isDue(long number) {
    return number > reread && due.get().contains(number);
  }

  /**
   * Records that a due event has been read again. Returns the previous such event of its run, or 0.
   */
  long takeDue(long number) {
    long previous = lastReread > 0 && due.get().runEnd(lastReread) >= number ? lastReread : 0;
    lastReread = number;
    return previous;
  }

  /** Records that all due events up to a number have been read again. */
  public void advance(long number) {
    reread = Math.max(reread, number);
  }

  /** Returns the blocked and the due numbers. */
  public Ranges all() {
    return due.get().minus(Ranges.of(1, reread)).union(blocked.get());
  }

  /** Returns an upper bound for the number of runs of blocked events, in constant time. */
  public int blockedRuns() {
    return blocked.ranges.size() + blocked.added.size();
  }

  boolean isEmpty() {
    return blockedRuns() == 0 && next() == Long.MAX_VALUE;
  }
}
