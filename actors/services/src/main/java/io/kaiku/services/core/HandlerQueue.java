package io.kaiku.services.core;

import java.util.LinkedHashSet;
import java.util.SequencedSet;
import org.jspecify.annotations.Nullable;

/**
 * Limits the handlers that run for one caller of a service. Thread-safe.
 *
 * <p>A multiplexed call waits, in the order of arrival, until fewer handlers run than the limit. A
 * call with its own substream has already waited at the caller. It starts at once unless twice the
 * limit is reached. This margin exists because a handler can keep running after its call was
 * cancelled or has timed out. Such <em>abandoned</em> handlers count towards the doubled limit
 * only.
 *
 * @param <T> a multiplexed call
 */
public final class HandlerQueue<T> {
  private final int limit;
  private final SequencedSet<T> waiting = new LinkedHashSet<>();
  private int running;
  private int abandoned;

  /** Creates the queue of a caller that has no calls. */
  public HandlerQueue(int limit) {
    this.limit = limit;
  }

  /** Counts a call with its own substream as running, or returns false if it must be refused. */
  public synchronized boolean tryStart() {
    if (running >= 2 * limit) {
      return false;
    }
    running++;
    return true;
  }

  /** Counts a multiplexed call as running, or queues it and returns false. */
  public synchronized boolean startOrQueue(T call) {
    if (isFull()) {
      waiting.add(call);
      return false;
    }
    running++;
    return true;
  }

  /** Removes a call from the queue, and returns whether it was waiting. */
  public synchronized boolean remove(T call) {
    return waiting.remove(call);
  }

  /** Records that a running call was cancelled. Returns the call that starts instead, or null. */
  public synchronized @Nullable T onAbandoned() {
    abandoned++;
    return startNext();
  }

  /** Records the end of a handler. Returns the call that now counts as running, or null. */
  public synchronized @Nullable T onFinished(boolean wasAbandoned) {
    running--;
    if (wasAbandoned) {
      abandoned--;
    }
    return startNext();
  }

  private boolean isFull() {
    return running - abandoned >= limit || running >= 2 * limit;
  }

  private @Nullable T startNext() {
    if (isFull() || waiting.isEmpty()) {
      return null;
    }
    running++;
    return waiting.removeFirst();
  }
}
