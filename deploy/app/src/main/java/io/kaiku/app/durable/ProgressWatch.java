package io.kaiku.app.durable;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.TimeConverter;
import io.kaiku.kernel.error.Causes;
import io.kaiku.streams.DurableException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.UnaryOperator;
import picocli.CommandLine.Option;

/** Waits for work that the keepers complete by themselves, and prints each of its steps. */
final class ProgressWatch {
  private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

  @Option(
      names = "--timeout",
      paramLabel = "DURATION",
      converter = TimeConverter.Seconds.class,
      description =
          "How long to wait (default: 10m). The keepers go on after that, and after Ctrl-C.")
  private Duration timeout = Duration.ofMinutes(10);

  /**
   * Polls until a result has no {@code progress}, and returns that result. A failed poll counts as
   * a step, because keepers may restart meanwhile.
   */
  JsonNode await(JsonNode accepted, UnaryOperator<JsonNode> poll, Output output) {
    long startNanos = System.nanoTime();
    JsonNode result = accepted;
    String step = result.path("progress").asText("");
    String shown = "";
    while (!step.isEmpty()) {
      if (!step.equals(shown)) {
        output.notice(JsonFields.event("progress").put("text", step), step::toString);
        shown = step;
      }
      if (Duration.ofNanos(System.nanoTime() - startNanos).compareTo(timeout) >= 0) {
        throw new CommandException(
            ExitCode.FAILED,
            "it is not complete after "
                + TextColumns.duration(timeout.toMillis())
                + ": "
                + step
                + ". The keepers go on with it; repeat the command to wait longer");
      }
      LockSupport.parkNanos(POLL_NANOS);
      try {
        result = poll.apply(result);
        step = result.path("progress").asText("");
      } catch (DurableException | CommandException e) {
        step = "the progress is unknown: " + Causes.describe(e);
      }
    }
    return result;
  }
}
