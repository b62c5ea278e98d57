package io.kaiku.app.durable;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.ParentCommand;
import io.kaiku.app.peer.LogFormat;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.internal.spi.ApiStages;
import java.io.PrintStream;
import java.util.List;
import java.util.Locale;
import java.util.StringJoiner;
import picocli.CommandLine.Command;

/** The {@code kaiku topic} commands, which manage and describe durable topics. */
@Command(
    name = "topic",
    aliases = "topics",
    description = "Create, list, inspect, change, delete and convert durable topics.",
    subcommands = {
      CatalogueCommands.Create.class,
      CatalogueCommands.ListTopics.class,
      CatalogueCommands.Show.class,
      TopicCommand.Status.class,
      CatalogueCommands.Change.class,
      CatalogueCommands.Delete.class,
      CatalogueCommands.Convert.class,
      CatalogueCommands.Resume.class
    },
    footer = {
      "",
      "Examples: kaiku topics create orders --max-age 30d --seed 127.0.0.1:4001",
      "          kaiku topics status orders --seed 127.0.0.1:4001",
      "          kaiku topics list kaiku-data"
    })
public final class TopicCommand extends ParentCommand {
  @Command(
      name = "status",
      description =
          "Show the keepers, the other sites and the subscriptions. Fails if a keeper or a site has"
              + " a problem, a limit is reached, or events are unavailable.")
  static final class Status extends KeeperClientCommand {
    @Override
    int run(DurableTopic<Bytes> topic, Output output) {
      var deadLetters = topic.deadLetters().status();
      LogStatus status = ApiStages.join(isDeadLetters() ? deadLetters : topic.status());
      List<String> deadLetterProblems =
          LogFormat.deadLetterProblems(status, ApiStages.join(deadLetters));
      printManifest(status, deadLetterProblems, output);
      boolean isOnKafka = status.kafkaTopic().isPresent();
      var keepers =
          isOnKafka
              ? new TextColumns("cluster", "partitions", "events", "oldest", "state")
              : new TextColumns(
                  "keeper", "data centre", "events", "size", "oldest", "behind", "state");
      for (LogStatus.Keeper keeper : status.keepers()) {
        if (isOnKafka) {
          addCluster(keeper, keepers);
        } else {
          add(keeper, keepers);
        }
      }
      keepers.print(output, "");
      if (!output.isJson()) {
        printWarnings(status, deadLetterProblems, output.stream());
        output.stream().println();
      }
      printSites(status, output);
      SubscriptionCommand.print(status, output, next(output));
      boolean isHealthy =
          status.keepers().stream()
              .allMatch(
                  keeper ->
                      keeper.retired()
                          || (keeper.problem().isEmpty() && keeper.unavailable() == 0));
      boolean lacksLeader = !isOnKafka && status.ordered() && status.leader().isEmpty();
      boolean hasSiteProblem =
          status.otherSites().stream().anyMatch(site -> site.problem().isPresent());
      return isHealthy && !hasSiteProblem && !lacksLeader && deadLetterProblems.isEmpty()
          ? ExitCode.OK
          : ExitCode.FAILED;
    }

    private static void printSites(LogStatus status, Output output) {
      if (status.otherSites().isEmpty()) {
        return;
      }
      String own = status.site().orElseThrow();
      var table =
          new TextColumns(
              "other site", "lacks from " + own, "oldest of those", own + " lacks", "state");
      for (LogStatus.Site site : status.otherSites()) {
        table.add(
            LogFormat.withSite(JsonFields.event("site").put("topic", status.topic()), site),
            site.name(),
            site.lag(),
            TextColumns.time(site.oldest()),
            site.awaited(),
            site.problem().orElse("ok"));
      }
      table.print(output, "");
      if (!output.isJson()) {
        output.stream().println();
      }
    }

    private static void printManifest(
        LogStatus status, List<String> deadLetterProblems, Output output) {
      output.event(
          LogFormat.withManifest(JsonFields.event("topic").put("topic", status.topic()), status)
              .put("deadLetterProblems", deadLetterProblems),
          () ->
              status.kafkaTopic().isPresent()
                  ? String.format(
                      Locale.ROOT,
                      "%s, on the Kafka topic %s: an event is acknowledged by %s, and kept %s%n",
                      status.topic(),
                      status.kafkaTopic().get(),
                      Output.count(status.copies(), "broker"),
                      retentionOf(status))
                  : String.format(
                      Locale.ROOT,
                      "%s, version %d: an event is acknowledged by %s in %s, and kept %s%n%s%n",
                      status.topic(),
                      status.version(),
                      Output.count(status.copies(), "keeper"),
                      Output.count(status.dataCentres(), "data centre"),
                      retentionOf(status),
                      orderOf(status)));
    }

    private static String retentionOf(LogStatus status) {
      var maxBytes = status.maxBytes();
      long hours = status.maxAge().toHours();
      String age = hours % 24 == 0 ? Output.count(hours / 24, "day") : Output.count(hours, "hour");
      return (LogFormat.isUnlimited(status.maxAge())
              ? "without a limit of age"
              : "for " + age + (status.autoMaxAge() ? " and then while it is needed" : ""))
          + (maxBytes.isPresent() ? ", up to " + TextColumns.size(maxBytes.getAsLong()) : "");
    }

    private static String orderOf(LogStatus status) {
      return status.ordered()
          ? status.site().map(site -> "site: " + site + "; ").orElse("")
              + "order: topic; last offset: "
              + (status.lastOffset() == 0 ? "none" : status.lastOffset())
              + "; leader: "
              + status.leader().orElse("none, so publishers wait")
          : "order: publisher";
    }

    private static void printWarnings(
        LogStatus status, List<String> deadLetterProblems, PrintStream out) {
      for (LogStatus.Keeper keeper : status.keepers()) {
        keeper
            .warnings()
            .forEach(
                warning ->
                    out.println("keeper " + keeper.id() + ": " + Output.escapeLine(warning)));
      }
      deadLetterProblems.forEach(problem -> out.println("dead letters: " + problem));
    }

    private static void add(LogStatus.Keeper keeper, TextColumns table) {
      boolean reported = keeper.reported();
      table.add(
          LogFormat.withKeeper(JsonFields.event("keeper").put("peerId", keeper.id()), keeper),
          keeper.id(),
          keeper.dataCentre().isEmpty() ? "-" : keeper.dataCentre(),
          reported ? keeper.events() : "-",
          reported ? TextColumns.size(keeper.bytes()) : "-",
          TextColumns.time(keeper.oldest()),
          reported ? keeper.behind() : "-",
          stateOf(keeper));
    }

    private static void addCluster(LogStatus.Keeper cluster, TextColumns table) {
      table.add(
          LogFormat.withKeeper(JsonFields.event("keeper").put("peerId", cluster.id()), cluster),
          cluster.id(),
          cluster.streams(),
          cluster.events(),
          TextColumns.time(cluster.oldest()),
          stateOf(cluster));
    }

    private static String stateOf(LogStatus.Keeper keeper) {
      var notes = new StringJoiner("; ").setEmptyValue("ok");
      if (keeper.retired()) {
        notes.add("retired");
      }
      keeper.problem().ifPresent(notes::add);
      if (keeper.reported() && !keeper.upToDate()) {
        notes.add("not in contact with all keepers");
      }
      if (keeper.underReplicated() > 0) {
        notes.add("too few copies of " + Output.count(keeper.underReplicated(), "event"));
      }
      if (keeper.unavailable() > 0) {
        notes.add(
            "no known copy of "
                + Output.count(keeper.unavailable(), "event")
                + ", see `kaiku store give-up`");
      }
      return notes.toString();
    }
  }
}
