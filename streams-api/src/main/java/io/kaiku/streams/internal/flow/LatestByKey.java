package io.kaiku.streams.internal.flow;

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
 * The changes that one subscriber has yet to receive. A later change of a key replaces an earlier
 * one, so a slow subscriber does not hold up their source.
 */
public final class LatestByKey<T> implements PullSubscription.Source<T> {

  private final ReentrantLock lock = new ReentrantLock();
  private final Condition changed = lock.newCondition();
  private final SequencedMap<String, T> waiting = new LinkedHashMap<>();
  private final Consumer<LatestByKey<T>> onClosed;
  private final Supplier<Iterator<T>> snapshot;
  private @Nullable Iterator<T> present;
  private @Nullable RuntimeException failure;
  private volatile boolean isClosed;

  /** Creates a source that calls {@code snapshot} only once it receives the changes. */
  public LatestByKey(Supplier<Iterator<T>> snapshot, Consumer<LatestByKey<T>> onClosed) {
    this.snapshot = snapshot;
    this.onClosed = onClosed;
  }

  /** Adds a change, and returns how many wait. */
  public int add(String key, T change) {
    lock.lock();
    try {
      waiting.putLast(key, change);
      changed.signal();
      return waiting.size();
    } finally {
      lock.unlock();
    }
  }

  @Override
  public @Nullable T next() {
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
  public void end(@Nullable RuntimeException cause) {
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
