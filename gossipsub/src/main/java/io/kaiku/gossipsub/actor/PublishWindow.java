package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.rpc.Batch;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Limits the number and size of the events whose publish has no result yet, and blocks callers
 * beyond that limit. Numbered events, plain messages and each durable topic have one. Thread-safe.
 */
public final class PublishWindow {
  /**
   * In place of a time to wait: the call returns at once, and the caller bounds the events in
   * progress by their number.
   */
  public static final long NEVER_BLOCK = -1;

  /** A topic is quiet while fewer of its events are waiting. */
  private static final int QUIET_EVENTS = 64;

  /** How many times the limit the waiting events may reach through quiet topics. */
  private static final int QUIET_FACTOR = 10;

  /** The memory of an event beyond its bytes, which bounds the number of tiny ones. */
  private static final int EVENT_OVERHEAD_BYTES = 64;

  private final int maxEvents;
  private final long maxBytes;
  private final Executor executor;

  /** The callers beyond the limit, in arrival order. They wait outside the monitor. */
  private final SequencedSet<Waiter> waiters = new LinkedHashSet<>();

  private final List<CompletableFuture<Void>> idleListeners = new ArrayList<>();

  /** The events of each topic that are not on their way; null unless the window is adaptive. */
  private final @Nullable Map<String, Backlog> backlogs;

  private int waitingEvents;
  private int events;
  private long bytes;
  private boolean closed;

  /** An event beyond the limit. */
  static final class Waiter {
    private final String topic;
    private final int size;
    private final CountDownLatch done = new CountDownLatch(1);
    private Consumer<@Nullable PublishException> onOutcome = outcome -> {};
    private @Nullable PublishException refusal;

    private Waiter(String topic, int size) {
      this.topic = topic;
      this.size = size;
    }

    private void finish(@Nullable PublishException outcome) {
      refusal = outcome;
      onOutcome.accept(outcome);
      done.countDown();
    }
  }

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
   * @param maxBlockMs how long to wait for room, or {@link #NEVER_BLOCK} to admit it regardless
   * @return null, or the reason why the event was not admitted
   */
  public @Nullable PublishException acquire(String topic, int size, long maxBlockMs) {
    Waiter waiter = admitOrWait(topic, size, maxBlockMs < 0);
    return waiter == null ? null : await(waiter, maxBlockMs);
  }

  /**
   * Admits an event behind those that are waiting, without blocking.
   *
   * @param onOutcome receives null or the reason for a refusal, under the monitor and so in order
   * @return what {@link #await} takes, or null if the event was admitted at once
   */
  synchronized @Nullable Waiter acquireInTurn(
      String topic, int size, Consumer<@Nullable PublishException> onOutcome) {
    Waiter waiter = admitOrWait(topic, size, false);
    if (waiter == null) {
      onOutcome.accept(null);
    } else {
      waiter.onOutcome = onOutcome;
      if (closed) {
        onOutcome.accept(new PublishException.Stopping(topic));
      }
    }
    return waiter;
  }

  private synchronized @Nullable Waiter admitOrWait(String topic, int size, boolean always) {
    // In an adaptive window, a quiet topic passes those that wait.
    if (!closed && (always || ((backlogs != null || waiters.isEmpty()) && fits(topic, size)))) {
      admit(topic, size);
      return null;
    }
    var waiter = new Waiter(topic, size);
    if (closed) {
      waiter.finish(new PublishException.Stopping(topic));
    } else {
      waiters.add(waiter);
    }
    return waiter;
  }

  /** Blocks until an event is admitted, or refuses it after a time. Returns null or the refusal. */
  @Nullable PublishException await(Waiter waiter, long maxBlockMs) {
    try {
      if (waiter.done.await(maxBlockMs, TimeUnit.MILLISECONDS)) {
        return waiter.refusal;
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    update(
        () -> {
          if (waiters.remove(waiter)) {
            waiter.finish(new PublishException.QueueFull(maxEvents, maxBytes, maxBlockMs));
          }
        });
    return waiter.refusal;
  }

  private void admit(String topic, int size) {
    events++;
    bytes += size;
    addWaiting(topic, 1, size);
  }

  private boolean fits(String topic, int size) {
    if (events == 0) {
      return true;
    }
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

  private synchronized void update(Runnable change) {
    change.run();
    if (!waiters.isEmpty()) {
      takeDue()
          .forEach(
              waiter -> waiter.finish(closed ? new PublishException.Stopping(waiter.topic) : null));
    }
    if (events == 0) {
      idleListeners.forEach(idle -> executor.execute(() -> idle.complete(null)));
      idleListeners.clear();
    }
  }

  /** Removes the waiters that fit, which it admits, or all if the window is closed. */
  private List<Waiter> takeDue() {
    List<Waiter> due = new ArrayList<>();
    for (Waiter waiter : waiters) {
      if (closed) {
        due.add(waiter);
      } else if (fits(waiter.topic, waiter.size)) {
        admit(waiter.topic, waiter.size);
        due.add(waiter);
      } else if (backlogs == null) {
        break;
      }
    }
    due.forEach(waiters::remove);
    return due;
  }
}
