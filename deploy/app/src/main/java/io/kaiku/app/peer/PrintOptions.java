package io.kaiku.app.peer;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Option;

/** The options that select which events {@code sub} and {@code replay} print, and how. */
public final class PrintOptions {
  @Option(
      names = "--count",
      paramLabel = "N",
      description = "Exit after this many events (default: no limit).")
  private long count;

  @Option(
      names = "--subject",
      paramLabel = "PATTERN",
      description =
          "Print only events with a matching subject: * matches one token, and a final > the"
              + " rest. Repeat it for alternatives.")
  private List<String> subjects = new ArrayList<>();

  @Option(
      names = "--metadata",
      description =
          "Print the publisher, epoch, sequence number, offset, key, subject and headers before"
              + " each event. JSON always has them.")
  private boolean metadata;

  /** Rejects a negative count. */
  public void validate() {
    if (count < 0) {
      throw new CommandException(ExitCode.USAGE, "--count must be positive, or 0 for no limit");
    }
  }

  /** Returns the number of events to print, or 0 for no limit. */
  public long count() {
    return count;
  }

  public List<String> subjects() {
    return subjects;
  }

  public boolean metadata() {
    return metadata;
  }
}
