package io.kaiku.app.durable;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.ParentCommand;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.app.peer.LetterSelection;
import io.kaiku.app.peer.LetterStates;
import io.kaiku.app.peer.LogFormat;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventLog;
import io.kaiku.streams.bus.EventReplay;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.Stored;
import io.kaiku.streams.internal.spi.ApiStages;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.StringJoiner;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code kaiku dead-letters} commands. */
@Command(
    name = "dead-letters",
    description = "List the events that subscriptions have given up, and retry or discard them.",
    subcommands = {
      DeadLettersCommand.ListLetters.class,
      DeadLettersCommand.Retry.class,
      DeadLettersCommand.Discard.class,
      DeadLettersCommand.Republish.class
    },
    footer = {
      "",
      "Examples: kaiku dead-letters list orders --seed 127.0.0.1:4001",
      "          kaiku dead-letters retry orders billing --from 2h --seed 127.0.0.1:4001"
    })
public final class DeadLettersCommand extends ParentCommand {

  /** Returns a replay for a selection, which reports what it cannot read. */
  private static EventReplay<DeadLetter> replay(
      DurableTopic<Bytes> topic, LetterSelection selection, Output output) {
    EventLog<DeadLetter> letters = topic.deadLetters();
    return letters
        .replay(selection.start())
        .onMissed(count -> ReplayCommand.printGap(letters.name(), count, output))
        .onUnreadable(
            event ->
                output.notice(
                    JsonFields.event("unreadable").put("topic", letters.name()),
                    () -> "skipped an event of " + letters.name() + " that is not a dead letter"));
  }

  @Command(
      name = "list",
      description = "Print each dead letter with its ID, its reason, its event and its state.")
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

    private boolean hasUnknown;
    private @Nullable Message<DeadLetter> lastOpen;
    private long count;

    @Override
    int run(DurableTopic<Bytes> topic, Output output) {
      var selection = new LetterSelection(subscription, List.of(), from);
      var states = new LetterStates(topic);
      selection.forEachPortion(
          replay(topic, selection, output),
          letters -> {
            states.forEach(letters, (letter, state) -> print(letter, state, output));
            return !output.isBroken();
          });
      output.event(
          JsonFields.event("deadLetters").put("count", count),
          () -> Output.count(count, "dead letter"));
      if (count == 0 && !subscription.isEmpty()) {
        next(output)
            .suggest("check the name of the subscription", "subscription", "list", topic.name());
      }
      if (hasUnknown) {
        next(output)
            .suggest(
                "check the keepers, because states need a majority with a release after 1.0",
                "topic",
                "status",
                topic.name());
      }
      if (lastOpen != null) {
        next(output)
            .suggest(
                "retry the last open one (--from beginning instead of --id retries all)",
                "dead-letters",
                "retry",
                topic.name(),
                lastOpen.value().subscription(),
                "--id",
                LogFormat.idOf(lastOpen));
      }
      return ExitCode.OK;
    }

    private void print(Message<DeadLetter> message, String state, Output output) {
      count++;
      hasUnknown |= state.equals("unknown");
      lastOpen = state.equals("open") ? message : lastOpen;
      DeadLetter letter = message.value();
      output.event(
          LogFormat.deadLetter(message).put("state", state),
          () ->
              String.format(
                  Locale.ROOT,
                  "%s  %s, after %s: %s%n  event %s%n  id    %s%n  by    %s%n  state %s%s",
                  TextColumns.time(message.publishedAt()),
                  Output.escapeLine(letter.subscription()),
                  Output.count(letter.attempts(), "attempt"),
                  Output.escapeLine(letter.reason()),
                  Output.escapeLine(EventFormat.payload(letter.bytes())),
                  LogFormat.idOf(message),
                  message.from(),
                  state,
                  detailsOf(letter)));
    }

    /** Returns a line with the key, the ID and the offset of the event, as far as it has them. */
    private static String detailsOf(DeadLetter letter) {
      var details =
          new StringJoiner(", ", System.lineSeparator() + "  with  ", "").setEmptyValue("");
      Meta meta = letter.meta();
      if (!meta.key().isEmpty()) {
        details.add("key " + Output.escapeLine(meta.key()));
      }
      if (!meta.eventId().isEmpty()) {
        details.add("event ID " + Output.escapeLine(meta.eventId()));
      }
      if (letter.offset() > 0) {
        details.add("offset " + letter.offset());
      }
      return details.toString();
    }
  }

  /** A command for some dead letters of one subscription. */
  abstract static class Selecting extends KeeperClientCommand {
    @Parameters(
        index = "1",
        paramLabel = "SUBSCRIPTION",
        description = "The subscription that gave them up.")
    String subscription = "";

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

    @Override
    void validate() {
      if (subscription.isEmpty() || ids.isEmpty() == (from == null)) {
        throw new CommandException(
            ExitCode.USAGE,
            "select the dead letters of a subscription with either --id or --from; --from beginning"
                + " selects all");
      }
    }

    final LetterSelection selection() {
      return new LetterSelection(subscription, ids, from == null ? Start.beginning() : from);
    }

    static void requireFound(LetterSelection selection) {
      if (!selection.missing().isEmpty()) {
        throw new CommandException(
            ExitCode.FAILED,
            selection.describeMissing() + "; `kaiku dead-letters list` shows the IDs");
      }
    }
  }

  @Command(
      name = "retry",
      description =
          "Have dead letters handled again, only by the subscription that gave them up. Each is"
              + " retried at most once, so the command can be repeated.")
  static final class Retry extends Selecting {
    @Override
    int run(DurableTopic<Bytes> topic, Output output) {
      LetterSelection selection = selection();
      var counts = selection.apply(topic::retryDeadLetters, replay(topic, selection, output));
      if (counts.isEmpty()) {
        var unused = SubscriptionCommand.find(ApiStages.join(topic.status()), subscription);
        requireFound(selection);
      }
      long retrying = counts.getOrDefault(DeadLetter.State.RETRYING, 0L);
      long resolved = counts.getOrDefault(DeadLetter.State.RESOLVED, 0L);
      long expired = counts.getOrDefault(DeadLetter.State.EXPIRED, 0L);
      output.event(
          LogFormat.withRetries(JsonFields.event("retried"), counts),
          () ->
              String.format(
                  Locale.ROOT,
                  "retrying %s for %s; %d already resolved",
                  Output.count(retrying, "dead letter"),
                  subscription,
                  resolved));
      next(output).suggest("see their states", "dead-letters", "list", topic.name(), subscription);
      requireFound(selection);
      if (expired > 0) {
        throw new CommandException(
            ExitCode.FAILED,
            Output.count(expired, "dead letter")
                + " cannot be retried, because the event has expired or the subscription is"
                + " deleted; "
                + remedyForExpired(selection.firstExpired(), expired));
      }
      return ExitCode.OK;
    }

    private static String remedyForExpired(List<String> ids, long count) {
      return "to send copies to all subscriptions, run `kaiku dead-letters republish` with --id "
          + String.join(" --id ", ids)
          + (count > ids.size() ? "; `kaiku dead-letters list` shows the others as expired" : "");
    }
  }

  @Command(
      name = "discard",
      description =
          "Resolve dead letters without a retry. Until then, the keepers hold their events and all"
              + " later ones. Afterwards, only `republish` can deliver them again.")
  static final class Discard extends Selecting {
    @Override
    int run(DurableTopic<Bytes> topic, Output output) {
      LetterSelection selection = selection();
      var counts = selection.apply(topic::discardDeadLetters, replay(topic, selection, output));
      if (counts.isEmpty()) {
        var unused = SubscriptionCommand.find(ApiStages.join(topic.status()), subscription);
      }
      long resolved = counts.getOrDefault(DeadLetter.State.RESOLVED, 0L);
      output.event(
          LogFormat.withRetries(JsonFields.event("discarded"), counts),
          () -> "resolved " + Output.count(resolved, "dead letter") + " of " + subscription);
      requireFound(selection);
      return ExitCode.OK;
    }
  }

  @Command(
      name = "republish",
      description =
          "Publish the events of dead letters again, with their keys, subjects and headers. Every"
              + " subscription of the topic receives them again. The dead letters stay open until"
              + " you discard them. --from omits those that are resolved or being retried. Prefer"
              + " `retry` while the events are stored.")
  static final class Republish extends Selecting {
    /** The epochs of this run. Its events may fail again, and must not be published in a loop. */
    private final Set<String> ownEpochs = new HashSet<>();

    private long count;
    private long omitted;
    private long unknown;

    @Override
    int run(DurableTopic<Bytes> topic, Output output) {
      LetterSelection selection = selection();
      var states = new LetterStates(topic);
      selection.forEachPortion(
          replay(topic, selection, output),
          letters -> {
            var earlier =
                letters.stream()
                    .filter(letter -> !ownEpochs.contains(letter.value().epoch()))
                    .toList();
            if (selection.isById()) {
              earlier.forEach(letter -> publish(topic, letter, output));
            } else {
              states.forEach(
                  earlier, (letter, state) -> publishUnlessRetried(topic, letter, state, output));
            }
            return true;
          });
      output.event(JsonFields.event("deadLetters").put("count", count), this::summary);
      requireFound(selection);
      return ExitCode.OK;
    }

    private String summary() {
      return "published "
          + Output.count(count, "dead letter")
          + " again, to all subscriptions"
          + (omitted > 0 ? "; omitted " + omitted + " as resolved or being retried" : "")
          + (unknown > 0 ? "; the keepers have reported no state for " + unknown : "");
    }

    /** A letter whose state is unknown is published too. */
    private void publishUnlessRetried(
        DurableTopic<Bytes> topic, Message<DeadLetter> letter, String state, Output output) {
      if (state.equals("resolved") || state.equals("retrying")) {
        omitted++;
      } else {
        unknown += state.equals("unknown") ? 1 : 0;
        publish(topic, letter, output);
      }
    }

    private void publish(DurableTopic<Bytes> topic, Message<DeadLetter> message, Output output) {
      Stored stored =
          ApiStages.join(topic.publish(message.value().bytes(), message.value().meta()));
      ownEpochs.add(stored.epoch());
      count++;
      output.event(
          JsonFields.event("republished")
              .put("id", LogFormat.idOf(message))
              .put("epoch", stored.epoch())
              .put("sequence", stored.sequence())
              .put("offset", EventFormat.zeroToNull(stored.offset())),
          () -> LogFormat.idOf(message) + " " + stored + ", given up by " + message.from());
    }
  }
}
