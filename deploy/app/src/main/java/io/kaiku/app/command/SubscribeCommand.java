package io.kaiku.app.command;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.TypedOnly;
import io.kaiku.app.durable.BusCommand;
import io.kaiku.app.durable.EventCommand;
import io.kaiku.app.durable.OriginsOption;
import io.kaiku.app.durable.StartConverter;
import io.kaiku.app.durable.SubscriptionPrinter;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.app.peer.PrintOptions;
import io.kaiku.app.peer.TopicOptions;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.internal.spi.ConsumerDefaults;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Subscribes to topics and prints their events. */
@Command(
    name = "sub",
    description = "Subscribe to topics and print their events, one per line.",
    footer = {"", "Example: kaiku sub news --seed eu-1.example.org:4001 --count 10 --json"})
public final class SubscribeCommand implements Callable<Integer> {
  @Parameters(paramLabel = "TOPIC", arity = "1..*", description = "The topics.")
  private List<String> topics = new ArrayList<>();

  @Mixin private final PrintOptions print = new PrintOptions();

  @Option(
      names = "--group",
      paramLabel = "NAME",
      description = "Join a queue group, in which one member prints each event.")
  private String group = "";

  @Option(
      names = "--subscription",
      paramLabel = "NAME",
      description =
          "Consume this named subscription of a durable topic, and create it if needed. It resumes"
              + " after the last event that was printed.")
  private @Nullable String subscription;

  @Option(
      names = "--from",
      paramLabel = StartConverter.LABEL,
      converter = StartConverter.class,
      description =
          "Where a new --subscription starts (default: beginning). " + StartConverter.HELP)
  private @Nullable Start from;

  @TypedOnly
  @Option(
      names = "--exec",
      paramLabel = "COMMAND",
      description =
          "Run this shell command for each event of the --subscription, with the payload on stdin"
              + " and variables such as EVENT_KEY. Only its success acknowledges the event.")
  private @Nullable String command;

  @TypedOnly
  @Option(
      names = "--attempts",
      paramLabel = "N",
      description =
          "How often --exec runs for an event before that becomes a dead letter. By default, it"
              + " runs until it succeeds, while the later events of that key wait.")
  private @Nullable Integer attempts;

  @Mixin private final OriginsOption origins = new OriginsOption();
  @Mixin private final TopicOptions topicOptions = new TopicOptions();
  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public Integer call() throws Exception {
    topicOptions.validate();
    if (!group.isEmpty() && print.count() > 0) {
      throw new CommandException(
          ExitCode.USAGE,
          "--count would discard the rest of this member's events; omit it with --group");
    }
    if (!print.subjects().isEmpty()) {
      topicOptions.requireOrdered();
    }
    print.validate();
    checkSubscription();
    EventCommand eventCommand = eventCommand();
    var output = outputOptions.output();
    try (var live = CommandPeer.start(options.builder(CommandPeer.ALL_INTERFACES))) {
      live.announce(output, output.isJson());
      if (subscription != null) {
        return new SubscriptionPrinter(live, output, print.count(), print.metadata(), eventCommand)
            .run(
                topicOptions.topic(live, topics.getFirst()).durable(),
                subscription,
                print.subjects(),
                from,
                origins);
      }
      return EventPrinter.print(
          live,
          topicOptions,
          new EventPrinter.Options(
              topics, print.subjects(), print.count(), print.metadata(), group),
          output);
    }
  }

  private @Nullable EventCommand eventCommand() {
    if (command == null && attempts == null) {
      return null;
    } else if (command == null || command.isBlank()) {
      throw new CommandException(ExitCode.USAGE, "specify a command with --exec");
    } else if (subscription == null) {
      throw new CommandException(ExitCode.USAGE, "--exec needs --subscription NAME");
    } else if (attempts != null && attempts < 1) {
      throw new CommandException(ExitCode.USAGE, "--attempts must be at least 1");
    }
    return new EventCommand(command, attempts == null ? ConsumerDefaults.ATTEMPTS : attempts);
  }

  private void checkSubscription() {
    if (subscription == null) {
      if (origins.get().isPresent()) {
        throw new CommandException(ExitCode.USAGE, "--origins needs --subscription NAME");
      }
      if (from != null) {
        throw new CommandException(
            ExitCode.USAGE,
            "--from needs --subscription NAME; to read stored events without one, use `kaiku"
                + " replay`");
      }
    } else if (!group.isEmpty()) {
      throw new CommandException(
          ExitCode.USAGE,
          "the consumers of a --subscription already share its events; omit --group");
    } else if (topics.size() > 1) {
      throw new CommandException(
          ExitCode.USAGE, "a --subscription belongs to one topic; name only one");
    } else {
      BusCommand.requireSeed(options);
    }
  }
}
