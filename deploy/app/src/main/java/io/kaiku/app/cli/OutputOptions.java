package io.kaiku.app.cli;

import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The output and logging options that every command takes. */
public final class OutputOptions {
  @Option(names = "--json", description = "Print one JSON object per line, including errors.")
  private boolean json;

  private @Nullable Output output;

  @Option(names = "--verbose", description = "Write debug logs to stderr.")
  void verbose(boolean verbose) {
    if (verbose) {
      Logging.enableVerbose();
    }
  }

  @Option(
      names = "--log-format",
      paramLabel = "text|json",
      description = "Log format: text, or json for one object per line (default: text).")
  void logFormat(@Nullable String name) {
    if (name != null) {
      Logging.setFormat(name);
    }
  }

  /** Returns whether stdout is a terminal, as detected by the launcher. */
  public static boolean isTerminal() {
    return Boolean.getBoolean("kaiku.terminal");
  }

  /** Returns stdout in the requested format. */
  public synchronized Output output() {
    if (output == null) {
      output = Output.standard(json);
    }
    return output;
  }
}
