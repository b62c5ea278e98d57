package io.kaiku.harness;

import java.lang.ref.Reference;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/** Waits for results from other threads, with a timeout that only a broken test reaches. */
public final class Wait {
  /** It allows for the restart of a Kafka broker, and ends before the timeout of a test. */
  public static final Duration TIMEOUT = Duration.ofSeconds(150);

  private static final long MAX_PAUSE_MS = 20;
  private static final long ASSERTION_PAUSE_MS = 250;

  /** A check that throws while it does not hold. */
  public interface Assertion {
    void check() throws Exception;
  }

  private Wait() {}

  /**
   * Waits for a future and returns its value. A failure is thrown as a {@link CompletionException}.
   */
  public static <T> T value(CompletionStage<T> future) {
    return value(future.toCompletableFuture(), TIMEOUT);
  }

  /** Like {@link #value}, for a future that is no {@link CompletionStage}. */
  public static <T> T result(Future<T> future) {
    return value(future, TIMEOUT);
  }

  /** Waits for a future that needs another timeout. */
  public static <T> T value(Future<T> future, Duration timeout) {
    try {
      return future.get(timeout.toNanos(), TimeUnit.NANOSECONDS);
    } catch (ExecutionException e) {
      throw new CompletionException(e.getCause());
    } catch (InterruptedException | TimeoutException e) {
      throw new AssertionError("no result within " + timeout.toSeconds() + " s", e);
    }
  }

  /** Waits for a future to fail and returns the cause. */
  public static Throwable failure(CompletionStage<?> future) {
    try {
      Object value = future.toCompletableFuture().get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
      throw new AssertionError("the future did not fail but returned " + value);
    } catch (ExecutionException e) {
      return Objects.requireNonNullElse(e.getCause(), e);
    } catch (InterruptedException | TimeoutException e) {
      throw new AssertionError("no result within " + TIMEOUT.toSeconds() + " s", e);
    }
  }

  /** Polls until the condition is true. */
  public static void until(String what, BooleanSupplier condition) {
    until(what, TIMEOUT, condition);
  }

  /** Polls a condition that needs another timeout. */
  public static void until(String what, Duration timeout, BooleanSupplier condition) {
    long startNanos = System.nanoTime();
    for (int polls = 1; !condition.getAsBoolean(); polls++) {
      if (System.nanoTime() - startNanos > timeout.toNanos()) {
        throw new AssertionError("condition not met within " + timeout.toSeconds() + " s: " + what);
      }
      pause(Math.min(polls, MAX_PAUSE_MS));
    }
  }

  /** Polls until a value is present, and returns it. */
  public static <T> T present(String what, Supplier<Optional<T>> poll) {
    var found = new ArrayList<T>();
    until(what, () -> poll.get().map(found::add).orElse(false));
    return found.getFirst();
  }

  /** Polls until an assertion holds, and otherwise fails with its last error. */
  public static void untilAsserted(Assertion assertion) {
    long startNanos = System.nanoTime();
    for (int polls = 1; ; polls++) {
      try {
        assertion.check();
        return;
      } catch (InterruptedException e) {
        throw new AssertionError(e);
      } catch (AssertionError | Exception e) {
        if (System.nanoTime() - startNanos > TIMEOUT.toNanos()) {
          throw e instanceof AssertionError failed ? failed : new AssertionError(e);
        }
        pause(Math.min(10L * polls, ASSERTION_PAUSE_MS));
      }
    }
  }

  /** Collects garbage until an object is gone. */
  public static void untilCollected(String what, Reference<?> reference) {
    until(
        what + " is collected",
        () -> {
          System.gc();
          return reference.refersTo(null);
        });
  }

  /** Pauses between two polls. Pauses grow, so that a long wait costs little CPU time. */
  private static void pause(long millis) {
    try {
      boolean never = new CountDownLatch(1).await(millis, TimeUnit.MILLISECONDS);
      assert !never;
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }
}
