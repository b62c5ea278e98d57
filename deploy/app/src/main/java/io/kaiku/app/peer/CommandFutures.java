package io.kaiku.app.peer;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ErrorReporter;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.kernel.error.Causes;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Blocks on futures and converts their failures to errors for the user. */
public final class CommandFutures {
  private CommandFutures() {}

  /**
   * Waits for a future and returns its result.
   *
   * @param operation what is being awaited, such as "starting the peer", for error messages
   * @throws CommandException on a timeout, an interrupt or a checked exception; unchecked
   *     exceptions are rethrown
   */
  public static <T> T await(CompletionStage<T> future, String operation, long seconds) {
    try {
      return future.toCompletableFuture().get(seconds, TimeUnit.SECONDS);
    } catch (ExecutionException e) {
      var cause = ErrorReporter.unwrap(e);
      if (cause instanceof RuntimeException unchecked) {
        throw unchecked;
      }
      throw new CommandException(
          ExitCode.FAILED, operation + " failed: " + Causes.describe(cause), cause);
    } catch (TimeoutException e) {
      throw new CommandException(
          ExitCode.FAILED, operation + " timed out after " + seconds + " s; try again", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CommandException(ExitCode.FAILED, operation + " was interrupted", e);
    }
  }
}
