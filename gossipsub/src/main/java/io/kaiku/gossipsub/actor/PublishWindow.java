package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.rpc.Batch;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Limits the number and size of the events whose publish has no result yet, and blocks callers
 * beyond that limit. Ordered events, plain messages and each durable topic have one. Thread-safe.
 */
public final class PublishWindow {
  /**
   * In place of a time to wait: the event is admitted at once, and the caller bounds their number.
   */
  public static final long ALWAYS_ADMIT = -1;

  /** A topic is quiet while fewer of its events are waiting. */
  private static final int QUIET_EVENTS = 64;

  /** How many times the limit the waiting events may reach through quiet topics. */
  private static final int QUIET_FACTOR = 10;

  /** The memory of an event beyond its bytes, which bounds the number of tiny ones. */
  private static final int EVENT_OVERHEAD_BYTES = 64;

  private final int maxEvents;
  private final long maxBytes;
  private final Executor executor;

  // Not a monitor, which would pin the carrier of a blocked virtual thread on JDK 21.
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition released = lock.newCondition();
  private final List<CompletableFuture<Void>> idleListeners = new ArrayList<>();

  /** The events of each topic that are not on their way; null unless the window is adaptive. */
  private final @Nullable Map<String, Backlog> backlogs;

  private int waitingEvents;
  private int events;
  private long bytes;
  private boolean closed;

  private static final class Backlog {
    int events;
    long bytes;
  }

  /**
   * Creates an empty window.
   *
   * @param maxBytes the limit for the sum of the events; a single event may exceed it
   * @param executor completes the futures of {@link #whenIdle}
   */
  public PublishWindow(int maxEvents, long maxBytes, Executor executor) {
    this(maxEvents, maxBytes, executor, null);
  }

  private PublishWindow(
      int maxEvents, long maxBytes, Executor executor, @Nullable Map<String, Backlog> backlogs) {
    this.backlogs = backlogs;
    this.maxEvents = maxEvents;
    this.maxBytes = maxBytes;
    this.executor = executor;
  }

  /**
   * Returns a window in whose number an event counts only until {@link #onSent}. From there on, the
   * windows of the links, which follow their paths, limit it. Busy topics leave room for quiet
   * ones.
   */
  public static PublishWindow adaptive(int maxEvents, long maxBytes, Executor executor) {
    return new PublishWindow(maxEvents, maxBytes, executor, new HashMap<>());
  }

  /**
   * Admits an event.
   *
   * @param maxBlockMs how long to wait for room, or {@link #ALWAYS_ADMIT}
   * @return null, or the reason why the event was not admitted
   */
  public @Nullable PublishException acquire(String topic, int size, long maxBlockMs) {
    lock.lock();
    try {
      long remainingNanos = TimeUnit.MILLISECONDS.toNanos(maxBlockMs);
      while (maxBlockMs >= 0 && !closed && events > 0 && !fits(topic, size)) {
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
      addWaiting(topic, 1, size);
      return null;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return new PublishException.QueueFull(maxEvents, maxBytes, maxBlockMs);
    } finally {
      lock.unlock();
    }
  }

  private boolean fits(String topic, int size) {
    if (backlogs == null) {
      return events < maxEvents && bytes + size <= maxBytes;
    }
    long memory = bytes + size + (long) EVENT_OVERHEAD_BYTES * events;
    if (waitingEvents < maxEvents && memory <= maxBytes / 8 * 7) {
      return true;
    }
    Backlog backlog = backlogs.get(topic);
    boolean isQuiet =
        backlog == null || (backlog.events < QUIET_EVENTS && backlog.bytes < Batch.MAX_BYTES);
    return isQuiet && waitingEvents < QUIET_FACTOR * maxEvents && memory <= maxBytes;
  }

  private void addWaiting(String topic, int count, long size) {
    if (backlogs != null) {
      Backlog backlog = backlogs.computeIfAbsent(topic, same -> new Backlog());
      backlog.events += count;
      backlog.bytes += size;
      waitingEvents += count;
      if (backlog.events == 0) {
        backlogs.remove(topic);
      }
    }
  }

  /** Records that events have stopped waiting. An adaptive window needs this once for each. */
  public void onSent(String topic, int count, long size) {
    update(() -> addWaiting(topic, -count, -size));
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
