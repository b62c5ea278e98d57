package io.kaiku.app.command;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.command.DoctorReport.Status;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.kernel.error.Causes;
import io.kaiku.streams.KaikuException;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/** Prints the findings of {@link DoctorCommand}, and records whether a check has failed. */
final class DoctorReport {
  static final long CHECK_TIMEOUT_S = 30;

  enum Status {
    OK,
    NOTE,
    WARN,
    FAIL
  }

  private final Output output;
  private long stepTimeoutS = CHECK_TIMEOUT_S;
  private boolean failed;

  DoctorReport(Output output) {
    this.output = output;
  }

  /** Sets how long {@link #step} and {@link #attempt} wait. */
  void setStepTimeout(long seconds) {
    stepTimeoutS = seconds;
  }

  boolean hasFailed() {
    return failed;
  }

  /** Awaits a check, and reports its finding or its failure. */
  <T> Optional<T> step(String check, CompletionStage<T> future, Function<T, String> finding) {
    Optional<T> result = attempt(check, future);
    result.ifPresent(found -> add(Status.OK, check, finding.apply(found)));
    return result;
  }

  /**
   * Awaits a check and reports its failure. The exception's message already names the failed step
   * and the remedy.
   */
  <T> Optional<T> attempt(String check, CompletionStage<T> future) {
    try {
      return Optional.of(CommandFutures.await(future, check, stepTimeoutS));
    } catch (KaikuException | CommandException e) {
      add(Status.FAIL, check, Causes.describe(e));
      return Optional.empty();
    }
  }

  void add(Status status, String check, String finding) {
    add(status, check, finding, UnaryOperator.identity());
  }

  /** Reports a finding whose JSON has further fields. */
  void add(Status status, String check, String finding, UnaryOperator<JsonFields> details) {
    failed |= status == Status.FAIL;
    String word = status.name().toLowerCase(Locale.ROOT);
    output.event(
        details.apply(
            JsonFields.event("check")
                .put("check", check)
                .put("verdict", word)
                .put("finding", finding)),
        () ->
            String.format(
                Locale.ROOT, "%-4s  %-11s  %s", word, check, finding.replaceAll("\\p{C}+", " ")));
  }

  /** Waits until the condition holds, for at most this many seconds. */
  static void await(long seconds, BooleanSupplier condition) {
    long endNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
    while (!condition.getAsBoolean() && System.nanoTime() - endNanos < 0) {
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(100));
    }
  }
}
