package io.kaiku.app.durable;

import io.kaiku.app.admin.ManagementClient;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.StdoutPipe;
import java.util.concurrent.Callable;
import picocli.CommandLine.Mixin;

/** A command that sends requests about topics or keeper groups. */
abstract class ManagingCommand implements Callable<Integer> {
  @Mixin final ManagementClient keepers = new ManagementClient();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public final Integer call() {
    try (keepers) {
      int exitCode = run(outputOptions.output());
      StdoutPipe.requireWritten(outputOptions.output());
      return exitCode;
    }
  }

  /** Sends the requests, and returns the exit code. */
  abstract int run(Output output);
}
