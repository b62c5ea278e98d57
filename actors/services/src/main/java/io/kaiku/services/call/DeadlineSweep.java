package io.kaiku.services.call;

import io.kaiku.node.protocol.Alarms;
import io.kaiku.node.protocol.Registration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Wakes the calls that have reached their deadlines. Nearly all calls end earlier, so one timer for
 * the earliest deadline costs much less than a timer for each. Thread-safe.
 */
final class DeadlineSweep {
  /** The least time between two sweeps, each of which visits all calls. */
  private static final long MIN_INTERVAL_MS = 4;

  /** The scheduler has a longest delay. */
  private static final long MAX_INTERVAL_MS = TimeUnit.MINUTES.toMillis(1);

  private final Alarms alarms;

  /** The head of a ring of the waiting calls. */
  private final Entry head = new Entry(Deadline.NONE, () -> {});

  private Deadline next = Deadline.NONE;
  private Registration timer = () -> {};

  private static final class Entry {
    final Deadline deadline;
    final Runnable action;
    Entry before = this;
    Entry after = this;

    Entry(Deadline deadline, Runnable action) {
      this.deadline = deadline;
      this.action = action;
    }
  }

  DeadlineSweep(Alarms alarms) {
    this.alarms = alarms;
  }

  /** Runs an action once at a deadline, unless the result is closed first. It must not block. */
  synchronized Registration at(Deadline deadline, Runnable action) {
    var entry = new Entry(deadline, action);
    entry.before = head.before;
    entry.after = head;
    head.before.after = entry;
    head.before = entry;
    sweepBy(deadline);
    return () -> remove(entry);
  }

  private synchronized void remove(Entry entry) {
    entry.before.after = entry.after;
    entry.after.before = entry.before;
    entry.before = entry;
    entry.after = entry;
  }

  private void sweepBy(Deadline deadline) {
    if (deadline.isBefore(next)) {
      next = deadline;
      timer.close();
      timer =
          alarms.in(
              Math.clamp(deadline.toTimeoutMs(), MIN_INTERVAL_MS, MAX_INTERVAL_MS), this::sweep);
    }
  }

  private void sweep() {
    // A scheduler that has stopped runs its tasks at once. The calls then wait on their own
    // threads.
    boolean isStopped = Thread.holdsLock(this);
    List<Entry> due = new ArrayList<>();
    synchronized (this) {
      Deadline now = Deadline.inMs(0);
      Deadline earliest = Deadline.NONE;
      for (Entry entry = head.after; !entry.equals(head); entry = entry.after) {
        if (isStopped || entry.deadline.isBefore(now)) {
          due.add(entry);
        } else {
          earliest = earliest.min(entry.deadline);
        }
      }
      due.forEach(this::remove);
      next = Deadline.NONE;
      sweepBy(earliest);
    }
    due.forEach(entry -> entry.action.run());
  }
}
