package io.kaiku.app.cli;

import java.util.List;
import java.util.regex.Pattern;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.UnmatchedArgumentException;

/**
 * Checks the options that take several values, to which picocli also assigns an unknown option that
 * follows them.
 */
public final class ListOptions {
  private static final Pattern OPTION = Pattern.compile("--[a-zA-Z].*|-[a-zA-Z]");

  private ListOptions() {}

  /**
   * Throws a usage error for a value that looks like an option, unless it is attached as in {@code
   * --topic=--odd}.
   */
  public static void rejectUnknownOptions(ParseResult parsed) {
    for (ParseResult command = parsed; command != null; command = command.subcommand()) {
      List<String> unknown =
          command.matchedOptionsSet().stream()
              .filter(option -> option.arity().max() > 1)
              .flatMap(option -> option.originalStringValues().stream())
              .filter(OPTION.asMatchPredicate())
              .filter(parsed.expandedArgs()::contains)
              .toList();
      if (!unknown.isEmpty()) {
        throw new UnmatchedArgumentException(command.commandSpec().commandLine(), unknown);
      }
    }
  }
}
