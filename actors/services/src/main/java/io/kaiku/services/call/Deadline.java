package io.kaiku.services.call;

import io.kaiku.services.core.CallFrame;
import io.kaiku.services.core.Status;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.Condition;

/** A time on the monotonic clock by which a call must end. */
public record Deadline(long nanos, boolean isSet) {
  /** No deadline. */
  public static final Deadline NONE = new Deadline(0, false);

  /** Longer timeouts are reduced to this, so that nothing overflows. */
  private static final long MAX_NANOS = TimeUnit.DAYS.toNanos(36_500);

  /** Returns the deadline that is a number of milliseconds away. */
  public static Deadline inMs(long ms) {
    return new Deadline(
        System.nanoTime() + Math.clamp(TimeUnit.MILLISECONDS.toNanos(ms), 0, MAX_NANOS), true);
  }

  /** Returns the time that is left, which is very long if there is no deadline. */
  public long remainingNanos() {
    return isSet ? nanos - System.nanoTime() : MAX_NANOS;
  }

  public boolean hasPassed() {
    return remainingNanos() <= 0;
  }

  /** Returns the earlier of two deadlines. */
  public Deadline min(Deadline other) {
    return !isSet || other.isBefore(this) ? other : this;
  }

  boolean isBefore(Deadline other) {
    return isSet && (!other.isSet || nanos - other.nanos < 0);
  }

  /** Returns the value of {@link CallFrame.Call#timeoutMs}. */
  long toTimeoutMs() {
    return isSet ? Math.max(1, Math.ceilDiv(remainingNanos(), 1_000_000)) : 0;
  }

  /** Waits for a signal, and fails at the deadline or if the thread is interrupted. */
  @SuppressWarnings("WaitNotInLoop") // The callers loop.
  void await(Condition condition) throws CallFailure {
    long remaining = remainingNanos();
    if (remaining <= 0) {
      throw CallFailure.deadlineExceeded();
    }
    try {
      if (isSet) {
        var unused = condition.awaitNanos(remaining);
      } else {
        condition.await();
      }
    } catch (InterruptedException e) {
      throw CallFailure.interrupted();
    }
  }

  /**
   * Waits up to a second for permits, so that the caller can notice a cancellation.
   *
   * @param setting the setting that limits the permits
   */
  boolean tryAcquire(Semaphore semaphore, int permits, String setting) throws CallFailure {
    try {
      if (semaphore.tryAcquire(
          permits, Math.min(remainingNanos(), TimeUnit.SECONDS.toNanos(1)), TimeUnit.NANOSECONDS)) {
        return true;
      }
    } catch (InterruptedException e) {
      throw CallFailure.interrupted();
    }
    if (hasPassed()) {
      throw new CallFailure(
          Status.refusal(
              Status.DEADLINE_EXCEEDED,
              "the call was not sent before its deadline, because as many earlier ones were open as"
                  + " kaiku.services."
                  + setting
                  + " allows"));
    }
    return false;
  }

  /** Takes permits if they are free and no thread is waiting for any. */
  static boolean tryAcquireNow(Semaphore semaphore, int permits) {
    return !semaphore.hasQueuedThreads() && semaphore.tryAcquire(permits);
  }

  /** Waits until a future has completed in any way. Returns false if this deadline comes first. */
  boolean await(CompletableFuture<?> future) throws CallFailure {
    try {
      var unused = future.get(remainingNanos(), TimeUnit.NANOSECONDS);
      return true;
    } catch (ExecutionException | CancellationException completed) {
      return true;
    } catch (TimeoutException e) {
      return false;
    } catch (InterruptedException e) {
      throw CallFailure.interrupted();
    }
  }
}
