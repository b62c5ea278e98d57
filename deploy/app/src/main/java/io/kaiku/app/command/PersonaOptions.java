package io.kaiku.app.command;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.PasswordOptions;
import io.kaiku.persona.Channel;
import io.kaiku.persona.Persona;
import io.kaiku.persona.PersonaBuilder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options that describe a persona: its key, and what its card states. */
final class PersonaOptions {
  @Option(
      names = "--persona",
      paramLabel = "FILE",
      required = true,
      description = "The key of the persona, from `kaiku persona create`.")
  private Path key = Path.of("");

  @Mixin private final PasswordOptions password = new PasswordOptions();

  @Option(
      names = "--card-name",
      paramLabel = "NAME",
      description = "The name on the card (default: ${DEFAULT-VALUE}).")
  private String name = "anonymous";

  @Option(
      names = "--purpose",
      paramLabel = "TEXT",
      description = "A purpose to state on the card. Repeat it for up to eight.")
  private List<String> purposes = new ArrayList<>();

  @Option(
      names = "--channel",
      paramLabel = "TOPIC",
      description = "Signal calls on this unsigned topic, which the seeds must have joined.")
  private List<String> topics = new ArrayList<>();

  @Option(
      names = "--door",
      paramLabel = "MULTIADDR",
      description =
          "Have a door at this circuit relay, which also carries --relayed calls. The address must"
              + " end in /p2p/PEERID.")
  private List<String> doors = new ArrayList<>();

  PersonaBuilder builder() {
    PersonaBuilder builder =
        Persona.builder()
            .identity(password.load(key))
            .name(name)
            .purposes(purposes.toArray(String[]::new))
            .doors(doors.toArray(String[]::new));
    topics.forEach(topic -> builder.channel(Channel.topic(topic)));
    return builder;
  }

  boolean hasTopics() {
    return !topics.isEmpty();
  }

  boolean hasDoors() {
    return !doors.isEmpty();
  }

  /** Rejects a persona that could not be called. */
  void requireReachable() {
    if (topics.isEmpty() && doors.isEmpty()) {
      throw new CommandException(
          ExitCode.USAGE, "this persona could not be called; add --channel or --door");
    }
  }
}
