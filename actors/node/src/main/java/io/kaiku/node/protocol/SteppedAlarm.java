package io.kaiku.node.protocol;

/** An alarm with any delay, which it divides into steps that Pekko's scheduler accepts. */
public final class SteppedAlarm implements Registration {
  /** The scheduler rejects more than 2^31 ticks, which are 24 days with the shortest tick. */
  public static final long MAX_STEP_MS = 24 * 86_400_000L;

  private final Alarms scheduler;
  private final Runnable task;
  private Registration step = () -> {};
  private boolean isClosed;

  private SteppedAlarm(Alarms scheduler, Runnable task) {
    this.scheduler = scheduler;
    this.task = task;
  }

  /** Returns alarms that ask a scheduler for at most {@link #MAX_STEP_MS} at a time. */
  public static Alarms on(Alarms scheduler) {
    return (delayMs, task) -> {
      if (delayMs <= MAX_STEP_MS) {
        return scheduler.in(delayMs, task);
      }
      var alarm = new SteppedAlarm(scheduler, task);
      alarm.start(delayMs);
      return alarm;
    };
  }

  private synchronized void start(long delayMs) {
    if (!isClosed) {
      step =
          delayMs <= MAX_STEP_MS
              ? scheduler.in(delayMs, task)
              : scheduler.in(MAX_STEP_MS, () -> resume(delayMs - MAX_STEP_MS));
    }
  }

  private void resume(long remainingMs) {
    // A terminated scheduler runs each step at once, inside start.
    if (Thread.holdsLock(this)) {
      task.run();
    } else {
      start(remainingMs);
    }
  }

  @Override
  public synchronized void close() {
    isClosed = true;
    step.close();
  }
}
