package io.kaiku.app.durable;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.app.peer.LogFormat;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventLog;
import io.kaiku.streams.bus.EventReplay;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.Stored;
import io.kaiku.streams.internal.flow.Blocking;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * The {@code kaiku dead-letters} commands. They only read the dead letters, which expire by age.
 */
@Command(
    name = "dead-letters",
    description = "List the events that subscriptions have given up, or publish them again.",
    subcommands = {DeadLettersCommand.ListLetters.class, DeadLettersCommand.Republish.class},
    footer = {
      "",
      "Examples: kaiku dead-letters list orders --seed 127.0.0.1:4001",
      "          kaiku dead-letters republish orders billing --from 2h --seed 127.0.0.1:4001"
    })
public final class DeadLettersCommand extends CommandGroup {

  /** Returns a replay of the dead letters of a subscription, or of all for an empty name. */
  private static EventReplay<DeadLetter> replay(
      DurableTopic<Bytes> topic, String subscription, Start from, Output output) {
    EventLog<DeadLetter> letters = topic.deadLetters();
    var replay =
        letters
            .replay(from)
            .onMissed(count -> ReplayCommand.printGap(letters.name(), count, output))
            .onUnreadable(
                event ->
                    output.notice(
                        JsonFields.event("unreadable").put("topic", letters.name()),
                        () ->
                            "skipped an event of "
                                + letters.name()
                                + " that is not a dead letter"));
    return subscription.isEmpty() ? replay : replay.subject(subscription);
  }

  @Command(
      name = "list",
      description = "Print each dead letter with its ID, its reason and its event.")
  static final class ListLetters extends KeeperClientCommand {
    @Parameters(
        index = "1",
        arity = "0..1",
        paramLabel = "SUBSCRIPTION",
        description = "The subscription (default: all).")
    private String subscription = "";

    @Option(
        names = "--from",
        paramLabel = StartConverter.LABEL,
        converter = StartConverter.class,
        description =
            "List only those that were given up since (default: beginning). " + StartConverter.HELP)
    private Start from = Start.beginning();

    private long count;

    @Override
    int run(DurableTopic<Bytes> topic, Output output) {
      ReplayCommand.forEachWhile(
          replay(topic, subscription, from, output),
          message -> {
            count++;
            print(message, output);
            return !output.isBroken();
          });
      output.event(
          JsonFields.event("deadLetters").put("count", count),
          () -> Output.count(count, "dead letter"));
      return ExitCode.OK;
    }

    private static void print(Message<DeadLetter> message, Output output) {
      DeadLetter letter = message.value();
      output.event(
          LogFormat.deadLetter(message),
          () ->
              String.format(
                  Locale.ROOT,
                  "%s  %s, after %s: %s%n  event %s%n  id    %s%n  by    %s",
                  Table.time(message.publishedAt()),
                  Output.escapeLine(letter.subscription()),
                  Output.count(letter.attempts(), "attempt"),
                  Output.escapeLine(letter.reason()),
                  Output.escapeLine(EventFormat.payload(letter.bytes())),
                  LogFormat.idOf(message),
                  message.from()));
    }
  }

  @Command(
      name = "republish",
      description =
          "Publish the events of dead letters again, with their keys, subjects and headers. Every"
              + " subscription of the topic receives them again. The dead letters stay listed until"
              + " they expire.")
  static final class Republish extends KeeperClientCommand {
    @Parameters(
        index = "1",
        paramLabel = "SUBSCRIPTION",
        description = "The subscription that gave them up.")
    private String subscription = "";

    @Option(
        names = "--id",
        paramLabel = "ID",
        description = "A dead letter, as `list` prints it. Repeat it for more.")
    private List<String> ids = new ArrayList<>();

    @Option(
        names = "--from",
        paramLabel = StartConverter.LABEL,
        converter = StartConverter.class,
        description = "All that were given up since. " + StartConverter.HELP)
    private @Nullable Start from;

    /** The epochs of this run. Its events may fail again, and must not be published in a loop. */
    private final Set<String> ownEpochs = new HashSet<>();

    private long count;

    @Override
    void validate() {
      if (subscription.isEmpty() || ids.isEmpty() == (from == null)) {
        throw new CommandException(
            ExitCode.USAGE,
            "select the dead letters of a subscription with either --id or --from; --from beginning"
                + " selects all");
      }
    }

    @Override
    int run(DurableTopic<Bytes> topic, Output output) {
      var unseen = new TreeSet<>(ids);
      ReplayCommand.forEachWhile(
          replay(topic, subscription, from == null ? Start.beginning() : from, output),
          message -> {
            if ((ids.isEmpty() || unseen.remove(LogFormat.idOf(message)))
                && !ownEpochs.contains(message.value().epoch())) {
              publish(topic, message, output);
            }
            return ids.isEmpty() || !unseen.isEmpty();
          });
      output.event(
          JsonFields.event("deadLetters").put("count", count),
          () -> "published " + Output.count(count, "dead letter") + " again, to all subscriptions");
      if (!unseen.isEmpty()) {
        throw new CommandException(
            ExitCode.FAILED,
            "the subscription "
                + subscription
                + " has no dead letter "
                + String.join(", ", unseen)
                + "; `kaiku dead-letters list` shows the IDs");
      }
      return ExitCode.OK;
    }

    private void publish(DurableTopic<Bytes> topic, Message<DeadLetter> message, Output output) {
      Stored stored = Blocking.join(topic.publish(message.value().bytes(), message.value().meta()));
      ownEpochs.add(stored.epoch());
      count++;
      output.event(
          JsonFields.event("republished")
              .put("id", LogFormat.idOf(message))
              .put("epoch", stored.epoch())
              .put("sequence", stored.sequence()),
          () -> LogFormat.idOf(message) + " " + stored + ", given up by " + message.from());
    }
  }
}
