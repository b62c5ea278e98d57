package io.kaiku.keepergroup;

import io.kaiku.durable.core.group.GroupLog.Committed;
import io.kaiku.durable.core.group.GroupLog.Dropped;
import io.kaiku.durable.core.group.GroupLog.Event;
import io.kaiku.durable.core.group.GroupLog.Leader;
import io.kaiku.durable.core.group.GroupLog.Snapshot;
import io.kaiku.durable.core.group.GroupLog.Voters;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** The bounded queue of the events that the keeper has not polled. Thread-safe. */
final class LogEvents {
  static final int MAX_BYTES = 4 << 20;

  /** The estimated heap use of an entry in addition to its bytes. */
  static final int ENTRY_OVERHEAD = 512;

  private final Deque<Event> queue = new ArrayDeque<>();
  private final Runnable wakeUp;
  private long bytes;
  private boolean keeperWaits = true;
  private boolean holdsDropped;
  private Leader announced = new Leader(null, 0);
  private Leader polledLeader = announced;
  private long polledIndex;
  private long polls;

  LogEvents(Runnable wakeUp) {
    this.wakeUp = wakeUp;
  }

  synchronized @Nullable Event poll() {
    Event event = queue.poll();
    polls++;
    keeperWaits = event == null;
    if (event == null) {
      return null;
    }
    switch (event) {
      case Committed entry -> polledIndex = Math.max(polledIndex, entry.index());
      case Snapshot snapshot -> polledIndex = Math.max(polledIndex, snapshot.index());
      case Leader leader -> polledLeader = leader;
      case Dropped dropped -> holdsDropped = false;
      case Voters voters -> {}
    }
    bytes -= weightOf(event);
    notifyAll();
    return event;
  }

  /** Waits for room and adds an event, unless its server has stopped. */
  void put(Event event, BooleanSupplier isStopped) throws InterruptedException {
    synchronized (this) {
      while (bytes >= MAX_BYTES && !isStopped.getAsBoolean()) {
        wait();
      }
      if (isStopped.getAsBoolean()) {
        return;
      }
      enqueue(event);
    }
    wake();
  }

  /** Adds an event without waiting for room. */
  void add(Event event) {
    enqueue(event);
    wake();
  }

  /** Adds a change of the leader, unless its server has stopped. */
  void announce(Leader leader, BooleanSupplier isStopped) {
    synchronized (this) {
      if (isStopped.getAsBoolean()
          || leader.equals(announced)
          || (leader.peer() == null && announced.peer() == null)) {
        return;
      }
      announced = leader;
      if (queue.peekLast() instanceof Leader) {
        queue.removeLast();
      }
      enqueue(leader);
    }
    wake();
  }

  void onDropped() {
    synchronized (this) {
      if (!holdsDropped) {
        holdsDropped = true;
        enqueue(new Dropped());
      }
    }
    wake();
  }

  /** Discards the events of a server that has stopped, because the next one repeats them. */
  void reset() {
    synchronized (this) {
      queue.removeIf(event -> !(event instanceof Dropped));
      bytes = 0;
      announced = new Leader(null, announced.term());
      if (polledLeader.peer() != null) {
        enqueue(announced);
      }
      notifyAll();
    }
    wake();
  }

  /** Returns the highest index that the keeper may have applied. */
  synchronized long polledIndex() {
    return polledIndex;
  }

  synchronized Leader polledLeader() {
    return polledLeader;
  }

  synchronized boolean isEmpty() {
    return queue.isEmpty();
  }

  synchronized long polls() {
    return polls;
  }

  private synchronized void enqueue(Event event) {
    queue.add(event);
    bytes += weightOf(event);
  }

  private void wake() {
    synchronized (this) {
      if (!keeperWaits || queue.isEmpty()) {
        return;
      }
      keeperWaits = false;
    }
    wakeUp.run();
  }

  private static int weightOf(Event event) {
    return switch (event) {
      case Committed committed -> ENTRY_OVERHEAD + committed.entry().size();
      case Snapshot snapshot -> snapshot.tables().size();
      case Voters voters -> ENTRY_OVERHEAD;
      default -> 0;
    };
  }
}
