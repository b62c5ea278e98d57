package io.kaiku.app.durable;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.ParentCommand;
import io.kaiku.app.peer.LogFormat;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventLog;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.internal.spi.ApiStages;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code kaiku subscription} commands, which manage named subscriptions. */
@Command(
    name = "subscription",
    description = "Inspect and manage the named subscriptions of a durable topic.",
    subcommands = {
      SubscriptionCommand.ListSubscriptions.class,
      ShowSubscriptionCommand.class,
      SubscriptionCommand.Skip.class,
      SubscriptionCommand.Create.class,
      SubscriptionCommand.Reset.class,
      SubscriptionCommand.RemoveSubject.class,
      SubscriptionCommand.Delete.class
    },
    footer = {
      "",
      "Examples: kaiku subscription show orders billing --seed 127.0.0.1:4001",
      "          kaiku subscription reset orders billing --from 2h --seed 127.0.0.1:4001"
    })
public final class SubscriptionCommand extends ParentCommand {
  /** Prints the subscriptions of a topic. */
  static void print(LogStatus status, Output output, NextCommand next) {
    printTable(status.topic(), subscriptionsOf(status), output);
    status.subscriptions().stream()
        .filter(subscription -> subscription.stalled() || subscription.blockedCount() > 0)
        .max(Comparator.comparing(LogStatus.Subscription::stalled))
        .ifPresent(
            worst ->
                next.suggest(
                    "see what the subscription waits for",
                    "subscription",
                    "show",
                    status.topic(),
                    worst.name()));
  }

  static void printTable(String topic, List<LogStatus.Subscription> subscriptions, Output output) {
    var table =
        new TextColumns("subscription", "consumers", "lag", "oldest unhandled", "blocked", "state");
    for (var subscription : subscriptions) {
      table.add(
          LogFormat.withSubscription(
              JsonFields.event("subscription").put("topic", topic), subscription),
          subscription.name() + subscription.origins().map(sites -> " (" + sites + ")").orElse(""),
          subscription.reported() ? subscription.consumers() : "?",
          subscription.reported() ? subscription.lag() : "?",
          TextColumns.time(subscription.oldest()),
          subscription.reported() ? subscription.blockedCount() : "?",
          stateOf(subscription));
    }
    table.print(output, topic + " has no subscriptions");
  }

  private static String stateOf(LogStatus.Subscription subscription) {
    if (!subscription.reported()) {
      return "unknown: Kafka denies access to its group";
    } else if (subscription.stalled()) {
      return "stalled";
    }
    // Beyond its limit of rows, a keeper only counts the consumers.
    return subscription.consumers() > 0 && subscription.members().isEmpty() ? "unknown" : "ok";
  }

  /** Returns a subscription, and throws if it does not exist. */
  static LogStatus.Subscription find(LogStatus status, String name) {
    return subscriptionsOf(status).stream()
        .filter(known -> known.name().equals(name))
        .findFirst()
        .orElseThrow(
            () ->
                new CommandException(
                    ExitCode.FAILED,
                    status.topic()
                        + " has no subscription "
                        + name
                        + "; `kaiku subscription list` shows the names"));
  }

  /** Returns the subscriptions, and throws if no keeper has reported them. */
  static List<LogStatus.Subscription> subscriptionsOf(LogStatus status) {
    if (status.keepers().stream().noneMatch(LogStatus.Keeper::reported)) {
      throw new CommandException(
          ExitCode.FAILED, "no keeper has reported the subscriptions: " + status.keepers());
    }
    return status.subscriptions();
  }

  @Command(name = "list", description = "List the subscriptions with their consumers and lag.")
  static final class ListSubscriptions extends KeeperClientCommand {
    @Override
    int run(DurableTopic<Bytes> topic, Output output) {
      print(ApiStages.join(log(topic).status()), output, next(output));
      return ExitCode.OK;
    }
  }

  @Command(
      name = "skip",
      description =
          "Make one blocked event a dead letter, so that its key goes on. No other event is skipped"
              + " or repeated.")
  static final class Skip extends KeeperClientCommand {
    @Parameters(index = "1", paramLabel = "NAME", description = "The subscription.")
    private String subscription = "";

    @Parameters(
        index = "2",
        paramLabel = "EVENT",
        description = "The ID of the event, as `show` prints it.")
    private String event = "";

    @Override
    int run(DurableTopic<Bytes> topic, Output output) {
      EventLog<?> log = log(topic);
      if (!ApiStages.join(log.skip(subscription, event))) {
        throw new CommandException(
            ExitCode.FAILED,
            "the event is not blocked, and may have been handled or given up meanwhile; `kaiku"
                + " subscription show` lists the blocked events");
      }
      output.event(
          JsonFields.event("skipped")
              .put("topic", log.name())
              .put("subscription", subscription)
              .put("id", event),
          () ->
              "the keepers have stored the skip; a consumer of "
                  + subscription
                  + " gives the event up now, or when it starts");
      if (!isDeadLetters()) {
        next(output)
            .suggest("see its dead letter", "dead-letters", "list", topic.name(), subscription);
      }
      return ExitCode.OK;
    }
  }

  /** A command that changes one subscription. */
  abstract static class Change extends KeeperClientCommand {
    @Parameters(index = "1", paramLabel = "NAME", description = "The subscription.")
    String subscription = "";

    /** Makes the change, and returns its result as one word. */
    abstract String apply(EventLog<?> log);

    /** Returns where the subscription starts after a change, if the command sets that. */
    Optional<Start> start() {
      return Optional.empty();
    }

    @Override
    final int run(DurableTopic<Bytes> topic, Output output) {
      EventLog<?> log = log(topic);
      String result = apply(log);
      Optional<String> from =
          result.equals("unchanged") ? Optional.empty() : start().map(Start::toString);
      output.event(
          JsonFields.event("subscriptionChange")
              .put("topic", log.name())
              .put("name", subscription)
              .put("result", result)
              .put("from", from.orElse(null)),
          () ->
              "the subscription "
                  + subscription
                  + " of "
                  + log.name()
                  + (result.equals("unchanged")
                      ? " already exists, and is unchanged"
                      : " was " + result)
                  + from.map(start -> " (start: " + start + ")").orElse(""));
      return ExitCode.OK;
    }
  }

  @Command(name = "create", description = "Create a subscription, unless it exists.")
  static final class Create extends Change {
    @Option(
        names = "--from",
        paramLabel = StartConverter.LABEL,
        converter = StartConverter.class,
        description = "Where it starts (default: beginning). " + StartConverter.HELP)
    private Start from = Start.beginning();

    @Option(
        names = "--subject",
        paramLabel = "PATTERN",
        description =
            "Restrict it to matching subjects. Its consumers give the same patterns, or add to"
                + " them.")
    private List<String> subjects = new ArrayList<>();

    @Mixin private final OriginsOption origins = new OriginsOption();

    @Override
    String apply(EventLog<?> log) {
      boolean existed =
          ApiStages.join(log.status()).subscriptions().stream()
              .anyMatch(known -> known.name().equals(subscription));
      String[] patterns = subjects.toArray(String[]::new);
      var unused =
          ApiStages.join(
              origins
                  .get()
                  .map(sites -> log.createSubscription(subscription, from, sites, patterns))
                  .orElseGet(() -> log.createSubscription(subscription, from, patterns)));
      return existed ? "unchanged" : "created";
    }

    @Override
    Optional<Start> start() {
      return Optional.of(from);
    }
  }

  @Command(
      name = "reset",
      description = "Move a subscription backwards or forwards. Its running consumers follow.")
  static final class Reset extends Change {
    @Option(
        names = "--from",
        required = true,
        paramLabel = StartConverter.LABEL,
        converter = StartConverter.class,
        description = "Where it goes on. " + StartConverter.HELP)
    private Start from = Start.beginning();

    @Override
    String apply(EventLog<?> log) {
      var unused = ApiStages.join(log.resetSubscription(subscription, from));
      return "reset";
    }

    @Override
    Optional<Start> start() {
      return Optional.of(from);
    }
  }

  @Command(
      name = "remove-subject",
      description = "Remove subjects from the filter of a subscription, which keeps its position.")
  static final class RemoveSubject extends Change {
    @Option(
        names = "--subject",
        required = true,
        paramLabel = "PATTERN",
        description = "A pattern of the filter. Its events that are not yet handled are skipped.")
    private List<String> subjects = new ArrayList<>();

    @Override
    String apply(EventLog<?> log) {
      var unused =
          ApiStages.join(log.removeSubjects(subscription, subjects.toArray(String[]::new)));
      return "changed";
    }
  }

  @Command(name = "delete", description = "Delete a subscription. Its running consumers fail.")
  static final class Delete extends Change {
    @Override
    String apply(EventLog<?> log) {
      var unused = ApiStages.join(log.deleteSubscription(subscription));
      return "deleted";
    }
  }
}
