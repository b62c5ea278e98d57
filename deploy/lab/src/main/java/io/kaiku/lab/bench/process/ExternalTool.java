package io.kaiku.lab.bench.process;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.kernel.error.Causes;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;

/** Runs the programs that prepare a benchmark. Their output is shown only if they fail. */
public final class ExternalTool {
  private static final int MAX_OUTPUT_BYTES = 16 << 10;

  private ExternalTool() {}

  /**
   * Runs a program until it exits.
   *
   * @param purpose what the program does, such as "build the NATS server"
   * @param remedy what the user can do if the program is missing
   */
  public static void run(ProcessBuilder program, String purpose, String remedy) {
    String failed = "failed to " + purpose + ": ";
    try {
      Process process = program.redirectErrorStream(true).start();
      try (var stream = process.getInputStream()) {
        var output = new String(stream.readNBytes(MAX_OUTPUT_BYTES), StandardCharsets.UTF_8);
        stream.transferTo(OutputStream.nullOutputStream());
        if (process.waitFor() != 0) {
          throw new CommandException(ExitCode.FAILED, failed + output.strip());
        }
      } finally {
        process.destroyForcibly();
      }
    } catch (IOException e) {
      throw new CommandException(ExitCode.FAILED, failed + Causes.describe(e) + "; " + remedy, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CommandException(ExitCode.FAILED, failed + "interrupted", e);
    }
  }
}
