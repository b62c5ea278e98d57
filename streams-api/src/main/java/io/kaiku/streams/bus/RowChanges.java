package io.kaiku.streams.bus;

import io.kaiku.streams.DurableException;
import io.kaiku.streams.internal.flow.PullSubscription;
import java.util.Collections;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The rows that one subscriber of a view has yet to receive. A later change of a key replaces an
 * earlier one, so a slow subscriber neither holds up the view nor queues without a limit.
 */
final class RowChanges<T> implements PullSubscription.Source<Row<T>> {

  /** The most keys that may wait beyond those of the view, because they have been deleted. */
  private static final int MAX_DELETED = 1 << 18;

  private final ReentrantLock lock = new ReentrantLock();
  private final Condition changed = lock.newCondition();
  private final SequencedMap<String, Row<T>> waiting = new LinkedHashMap<>();
  private final Consumer<RowChanges<T>> onClosed;
  private final Supplier<Iterator<Row<T>>> snapshot;
  private @Nullable Iterator<Row<T>> present;
  private @Nullable RuntimeException failure;
  private volatile boolean isClosed;

  /** Creates a source that calls {@code snapshot} only once it receives the changes. */
  RowChanges(Supplier<Iterator<Row<T>>> snapshot, Consumer<RowChanges<T>> onClosed) {
    this.snapshot = snapshot;
    this.onClosed = onClosed;
  }

  void add(Row<T> row, int keys) {
    lock.lock();
    try {
      waiting.putLast(row.key(), row);
      if (waiting.size() > keys + MAX_DELETED) {
        end(
            new DurableException(
                "a subscriber of a view is more than " + MAX_DELETED + " deleted keys behind",
                "make it faster, and subscribe again"));
      }
      changed.signal();
    } finally {
      lock.unlock();
    }
  }

  @Override
  public @Nullable Row<T> next() {
    present = present == null ? snapshot.get() : present;
    if (!isClosed && present.hasNext()) {
      return present.next();
    }
    present = Collections.emptyIterator();
    lock.lock();
    try {
      while (waiting.isEmpty() && !isClosed) {
        changed.awaitUninterruptibly();
      }
      if (failure != null) {
        throw failure;
      }
      return isClosed ? null : waiting.pollFirstEntry().getValue();
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void close() {
    end(null);
  }

  /** Completes the subscriber, or fails it. */
  void end(@Nullable RuntimeException cause) {
    onClosed.accept(this);
    lock.lock();
    try {
      failure = isClosed ? failure : cause;
      isClosed = true;
      waiting.clear();
      changed.signal();
    } finally {
      lock.unlock();
    }
  }
}
