package io.kaiku.app.cli;

import org.jspecify.annotations.Nullable;

/**
 * Ends a command with an exit code. The message is shown to the user, and should state the cause
 * and the remedy.
 */
public final class CommandException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final int exitCode;

  public CommandException(int exitCode, String message) {
    this(exitCode, message, null);
  }

  public CommandException(int exitCode, String message, @Nullable Throwable cause) {
    super(message, cause);
    this.exitCode = exitCode;
  }

  /** Returns one of the constants of {@link ExitCode}. */
  public int exitCode() {
    return exitCode;
  }
}
