package io.kaiku.app.durable;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.TypedOnly;
import java.util.function.Supplier;
import picocli.CommandLine.Option;

/** The option that confirms a loss of data. */
final class Confirmation {
  @TypedOnly
  @Option(
      names = "--yes",
      description = "Do it. Without this, the command only states what would be lost.")
  private boolean yes;

  /** Ends the command with a description of the loss, unless {@code --yes} was given. */
  void require(Supplier<String> loss) {
    if (!yes) {
      throw new CommandException(
          ExitCode.FAILED,
          loss.get() + ". Nothing has changed; repeat this with --yes, which cannot be undone");
    }
  }
}
