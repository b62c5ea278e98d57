package io.kaiku.gossipsub.actor;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Limits the number and size of the ordered events whose publish has no result yet, and blocks
 * callers beyond that limit. Thread-safe.
 */
public final class PublishWindow {

  private final int maxEvents;
  private final long maxBytes;
  private final Executor executor;

  // Not a monitor, which would pin the carrier of a blocked virtual thread on JDK 21.
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition released = lock.newCondition();
  private final List<CompletableFuture<Void>> idleListeners = new ArrayList<>();

  private int events;
  private long bytes;
  private boolean closed;

  /**
   * Creates an empty window.
   *
   * @param maxBytes the limit for the sum of the events; a single event may exceed it
   * @param executor completes the futures of {@link #whenIdle}
   */
  public PublishWindow(int maxEvents, long maxBytes, Executor executor) {
    this.maxEvents = maxEvents;
    this.maxBytes = maxBytes;
    this.executor = executor;
  }

  /**
   * Admits an event.
   *
   * @param maxBlockMs how long to wait for room; if negative, the event is admitted regardless
   * @return null, or the reason why the event was not admitted
   */
  public @Nullable PublishException acquire(String topic, int size, long maxBlockMs) {
    lock.lock();
    try {
      long remainingNanos = TimeUnit.MILLISECONDS.toNanos(maxBlockMs);
      while (maxBlockMs >= 0
          && !closed
          && events > 0
          && (events >= maxEvents || bytes + size > maxBytes)) {
        if (remainingNanos <= 0) {
          return new PublishException.QueueFull(maxEvents, maxBytes, maxBlockMs);
        }
        remainingNanos = released.awaitNanos(remainingNanos);
      }
      if (closed) {
        return new PublishException.Stopping(topic);
      }
      events++;
      bytes += size;
      return null;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return new PublishException.QueueFull(maxEvents, maxBytes, maxBlockMs);
    } finally {
      lock.unlock();
    }
  }

  public void release(int count, long size) {
    update(
        () -> {
          events -= count;
          bytes -= size;
        });
  }

  /** Rejects the blocked callers and all later ones. */
  public void close() {
    update(() -> closed = true);
  }

  /** Returns a future that completes when no event is in progress. */
  public CompletionStage<Void> whenIdle() {
    var idle = new CompletableFuture<Void>();
    update(() -> idleListeners.add(idle));
    return idle;
  }

  private void update(Runnable change) {
    lock.lock();
    try {
      change.run();
      released.signalAll();
      if (events == 0) {
        idleListeners.forEach(idle -> executor.execute(() -> idle.complete(null)));
        idleListeners.clear();
      }
    } finally {
      lock.unlock();
    }
  }
}
