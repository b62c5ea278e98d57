package io.kaiku.app.durable;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.OptionDefaults;
import java.util.function.Supplier;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/**
 * The option that confirms a loss of data. Unlike other options, it is never taken from the
 * environment.
 */
final class Confirmation {
  @Option(
      names = "--yes",
      description = "Do it. Without this, the command only states what would be lost.")
  private boolean yes;

  @Spec(Spec.Target.MIXEE)
  private CommandSpec command = CommandSpec.create();

  /** Ends the command with a description of the loss, unless that is confirmed. */
  void require(Supplier<String> loss) {
    if (!yes || !OptionDefaults.isTyped(command, "--yes")) {
      throw new CommandException(
          ExitCode.FAILED,
          loss.get() + ". Nothing has changed; repeat this with --yes, which cannot be undone");
    }
  }
}
