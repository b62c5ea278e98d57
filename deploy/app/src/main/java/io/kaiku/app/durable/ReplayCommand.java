package io.kaiku.app.durable;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.app.peer.PrintOptions;
import io.kaiku.app.peer.Replays;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventReplay;
import io.kaiku.streams.bus.Start;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Prints the stored events of a topic. */
@Command(
    name = "replay",
    description = "Print the stored events of a durable topic, without moving any subscription.",
    footer = {"", "Example: kaiku replay orders --from 2h --follow --seed 127.0.0.1:4001"})
public final class ReplayCommand extends KeeperClientCommand {
  @Option(
      names = "--from",
      paramLabel = StartConverter.LABEL,
      converter = StartConverter.class,
      description = "Where to start (default: beginning). " + StartConverter.HELP)
  private Start from = Start.beginning();

  @Option(names = "--follow", description = "Go on with new events instead of exiting at the end.")
  private boolean follow;

  @Mixin private final PrintOptions print = new PrintOptions();

  private long printed;
  private boolean missed;

  @Override
  void validate() {
    print.validate();
    if (isDeadLetters()) {
      throw new CommandException(
          ExitCode.USAGE, "use `kaiku dead-letters list` to read dead letters");
    }
  }

  @Override
  int run(DurableTopic<Bytes> topic, Output output) {
    EventReplay<Bytes> replay =
        topic
            .replay(from)
            .onMissed(
                events -> {
                  missed = true;
                  printGap(topic.name(), events, output);
                });
    for (String pattern : print.subjects()) {
      replay = replay.subject(pattern);
    }
    Replays.forEachWhile(
        follow ? replay.following() : replay,
        message -> {
          EventFormat.printStored(message, print.metadata(), output);
          return ++printed != print.count() && !output.isBroken();
        });
    if (printed == 0) {
      output.notice(
          JsonFields.event("empty").put("topic", topic.name()),
          () -> "no stored event of " + topic.name() + " matches");
    }
    return missed ? ExitCode.FAILED : ExitCode.OK;
  }

  static void printGap(String topic, long count, Output output) {
    output.notice(
        EventFormat.missed(topic, count),
        () ->
            "missed "
                + Output.count(count, "event")
                + " of "
                + topic
                + ", which have expired or were given up");
  }
}
