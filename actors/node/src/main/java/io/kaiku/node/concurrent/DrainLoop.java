package io.kaiku.node.concurrent;

import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Serializes the runs of a task without a lock, like the drain loop of a Reactive Streams operator.
 *
 * <p>Each signal is followed by at least one complete run of the task, and runs never overlap.
 * Signals that arrive during a run, also from the task itself, are coalesced into one more run, so
 * a caller never waits for another thread. Each run sees the writes of the previous one.
 */
public final class DrainLoop {

  private final Runnable task;
  private final AtomicInteger signals = new AtomicInteger();

  /**
   * Creates an idle loop.
   *
   * @param task must not throw, or the loop never runs again
   */
  public DrainLoop(Runnable task) {
    this.task = task;
  }

  /** Requests a run, and performs it on the calling thread unless the loop is already running. */
  public void signal() {
    if (signals.getAndIncrement() == 0) {
      drain();
    }
  }

  /** Requests a run, and starts the loop on an executor unless it is already running. */
  public void signal(Executor executor) {
    if (signals.getAndIncrement() == 0) {
      executor.execute(this::drain);
    }
  }

  /**
   * Like {@link #signal(Executor)}, but submits each run to the executor separately, so that other
   * tasks can use the thread in between. With this method, the task may throw.
   */
  public void signalYielding(Executor executor) {
    if (signals.getAndIncrement() == 0) {
      executor.execute(() -> runOnce(executor));
    }
  }

  private void runOnce(Executor executor) {
    int seen = signals.get();
    try {
      task.run();
    } finally {
      if (signals.addAndGet(-seen) != 0) {
        executor.execute(() -> runOnce(executor));
      }
    }
  }

  private void drain() {
    for (int seen = signals.get(); seen != 0; seen = signals.addAndGet(-seen)) {
      task.run();
    }
  }
}
