package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.ordering.SealScheduler;
import io.kaiku.gossipsub.core.ordering.SealScheduler.Slot;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Runs a {@link SealScheduler} on the system's clock. One thread seals the batches that become due
 * later, for all topics, and ends when none is waiting. Thread-safe.
 */
final class Sealer {
  private final SealScheduler<Runnable> scheduler = new SealScheduler<>();
  private final Executor executor;
  private boolean running;
  private @Nullable Thread parked;

  Sealer(Executor executor) {
    this.executor = executor;
  }

  /** Returns whether the caller must seal the new batch now. */
  synchronized boolean onOpened(Slot<Runnable> slot, boolean areResultsDeferred) {
    scheduler.setResultsDeferred(areResultsDeferred);
    boolean due = scheduler.onOpened(slot, System.nanoTime());
    wake(false);
    return due;
  }

  synchronized void onSealed(Slot<Runnable> slot, int events) {
    scheduler.onSealed(slot, events, System.nanoTime());
  }

  synchronized void onDispatched(Slot<Runnable> slot) {
    scheduler.onDispatched(slot);
    wake(false);
  }

  synchronized void onFinished(Slot<Runnable> slot) {
    wake(scheduler.onFinished(slot, System.nanoTime()));
  }

  synchronized boolean isIdle(Slot<Runnable> slot) {
    return slot.isIdle();
  }

  /** Starts the thread if it is needed. A parked one wakes within a millisecond by itself. */
  private void wake(boolean urgent) {
    if (!running && scheduler.waitNanos(System.nanoTime()) != SealScheduler.NEVER) {
      running = true;
      executor.execute(this::run);
    } else if (urgent && parked != null) {
      LockSupport.unpark(parked);
    }
  }

  private void run() {
    try {
      for (Runnable step = nextStep(); step != null; step = nextStep()) {
        step.run();
      }
    } finally {
      synchronized (this) {
        running = false;
        wake(false);
      }
    }
  }

  /** Returns a batch to seal or a pause, both of which run without the lock, or null at the end. */
  private synchronized @Nullable Runnable nextStep() {
    parked = null;
    long nowNanos = System.nanoTime();
    long waitNanos = scheduler.waitNanos(nowNanos);
    if (waitNanos == 0 || waitNanos == SealScheduler.NEVER) {
      return scheduler.poll(nowNanos);
    }
    parked = Thread.currentThread();
    return () -> LockSupport.parkNanos(waitNanos);
  }
}
