package io.kaiku.app.command;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.PasswordOptions;
import io.kaiku.app.cli.TimeConverter;
import io.kaiku.persona.Channel;
import io.kaiku.persona.Persona;
import io.kaiku.persona.PersonaBuilder;
import java.nio.file.Path;
import java.time.Duration;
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
      names = "--durable-channel",
      paramLabel = "TOPIC",
      description =
          "Signal calls on this durable topic, where they wait for a persona that is offline. The"
              + " seeds must be its keepers, with /p2p/PEERID.")
  private List<String> durableTopics = new ArrayList<>();

  @Option(
      names = "--channel-wait",
      converter = TimeConverter.Seconds.class,
      paramLabel = "SECONDS",
      defaultValue = "600",
      description = "How long a call waits on a durable channel (default: ${DEFAULT-VALUE}).")
  private Duration wait = Duration.ZERO;

  @Option(
      names = "--door",
      paramLabel = "MULTIADDR",
      description =
          "Have a door at this circuit relay, which also carries --relayed calls. The address must"
              + " end in /p2p/PEERID.")
  private List<String> doors = new ArrayList<>();

  PersonaBuilder builder(String... seeds) {
    PersonaBuilder builder =
        Persona.builder()
            .identity(password.load(key))
            .name(name)
            .purposes(purposes.toArray(String[]::new))
            .doors(doors.toArray(String[]::new));
    topics.forEach(topic -> builder.channel(Channel.topic(topic)));
    durableTopics.forEach(topic -> builder.channel(Channel.durable(topic, wait, seeds)));
    return builder;
  }

  boolean hasTopics() {
    return !topics.isEmpty() || !durableTopics.isEmpty();
  }

  boolean hasDoors() {
    return !doors.isEmpty();
  }

  /** Rejects a persona that could not be called. */
  void requireReachable() {
    if (!hasTopics() && doors.isEmpty()) {
      throw new CommandException(
          ExitCode.USAGE, "this persona could not be called; add --channel or --door");
    }
  }
}
