package io.kaiku.app.durable;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.kernel.proxy.ProxyUrl;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * Suggests a command that can be pasted into a shell, with the options by which the running one has
 * reached the keepers.
 */
final class NextCommand {
  /** The name of the mixin with those options. */
  static final String PEER_OPTIONS = "peer";

  private final List<String> options = new ArrayList<>();
  private final Output output;

  NextCommand(CommandSpec running, Output output) {
    this.output = output;
    CommandSpec peer = Objects.requireNonNull(running.mixins().get(PEER_OPTIONS));
    // Picocli does not count an option with its own consumer, such as --seed, as matched.
    List<String> typed =
        running.commandLine().getParseResult().expandedArgs().stream()
            .map(argument -> argument.split("=", 2)[0])
            .toList();
    for (OptionSpec option : peer.options()) {
      if (typed.contains(option.longestName())) {
        Object given = option.getValue();
        for (Object value :
            given instanceof List<?> list ? list : Stream.ofNullable(given).toList()) {
          options.add(option.longestName() + "=" + ProxyUrl.redact(value.toString()));
        }
      }
    }
  }

  /** Prints a suggestion on stderr, unless the output is JSON. The arguments may be remote text. */
  void suggest(String purpose, String... arguments) {
    if (!output.isJson()) {
      String line =
          Stream.concat(Stream.of(arguments), options.stream())
              .map(NextCommand::quote)
              .collect(Collectors.joining(" "));
      output.notice(
          JsonFields.document(),
          () -> "to " + purpose + ":" + System.lineSeparator() + "  kaiku " + line);
    }
  }

  static String quote(String argument) {
    return argument.matches("[\\w/.:=,-]+")
        ? argument
        : "'" + Output.escapeLine(argument).replace("'", "'\\''") + "'";
  }
}
