package io.kaiku.app.durable;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.ParentCommand;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventLog;
import io.kaiku.streams.internal.spi.ApiStages;
import io.kaiku.streams.internal.spi.EventStores;
import io.kaiku.streams.internal.spi.StoppedKeepers;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code kaiku store} commands, which verify and copy stores, and give up lost events. */
@Command(
    name = "store",
    description = "Verify, back up or restore the store of a keeper, or give up lost events.",
    subcommands = {
      StoreCommand.Verify.class,
      StoreCommand.Backup.class,
      StoreCommand.Restore.class,
      StoreCommand.Remove.class,
      StoreCommand.GiveUp.class
    },
    footer = {
      "",
      "Examples: kaiku store verify kaiku-data",
      "          kaiku store backup kaiku-data /backups/monday"
    })
public final class StoreCommand extends ParentCommand {
  static final String DIRECTORY_HELP =
      "The data directory of a keeper, or the directory of its store (default: "
          + KeeperOptions.DEFAULT_DIRECTORY
          + ").";

  /** Prints the topics of a store. */
  static void printTopics(EventStores.Report report, Output output) {
    var table = new TextColumns("topic", "events", "size", "streams", "subscriptions", "behind");
    for (var topic : report.topics()) {
      table.add(
          JsonFields.event("storedTopic")
              .put("topic", topic.name())
              .put("events", topic.events())
              .put("bytes", topic.bytes())
              .put("streams", topic.streams())
              .put("subscriptions", topic.subscriptions())
              .put("behind", topic.behind()),
          topic.name(),
          topic.events(),
          TextColumns.size(topic.bytes()),
          topic.streams(),
          topic.subscriptions(),
          topic.behind());
    }
    table.print(output, "the store has no topics");
  }

  /** Prints the topics and the damage, and returns whether there is none. */
  private static boolean printFindings(EventStores.Report report, Output output) {
    printTopics(report, output);
    for (var topic : report.topics()) {
      topic.damaged().forEach(stream -> printDamage(topic.name(), stream, output));
    }
    for (String file : report.damagedFiles()) {
      output.event(
          JsonFields.event("damagedFile").put("file", file),
          () -> "damaged or missing: the file " + Output.escapeLine(file));
    }
    return report.damagedFiles().isEmpty()
        && report.topics().stream().allMatch(topic -> topic.damaged().isEmpty());
  }

  private static void printDamage(String topic, EventStores.DamagedStream stream, Output output) {
    output.event(
        JsonFields.event("damagedStream")
            .put("topic", topic)
            .put("from", stream.publisher())
            .put("epoch", stream.epoch())
            .put("events", stream.events())
            .put("sequences", stream.sequences()),
        () ->
            String.format(
                Locale.ROOT,
                "damaged or missing: %s of %s%s",
                stream.events() == 0
                    ? "an unknown number of events (or a write that a crash has cut off)"
                    : Output.count(stream.events(), "event") + " " + stream.sequences(),
                Output.escapeLine(topic),
                stream.publisher() == null
                    ? ", by offset"
                    : " from " + stream.publisher() + ", epoch " + stream.epoch()));
  }

  /** Copies a store, prints what it holds, and throws if it is damaged. */
  private static EventStores.Report copy(String source, String target, Output output) {
    EventStores.Report report;
    try (var progress = new ProgressLine(output, "copying and verifying")) {
      report = EventStores.copy(source, target, progress);
    }
    if (!printFindings(report, output)) {
      throw new CommandException(
          ExitCode.FAILED,
          "the source is damaged, so the copy in "
              + target
              + " has only what is intact; check the source's disk");
    }
    return report;
  }

  private static long eventsIn(EventStores.Report report) {
    return report.topics().stream().mapToLong(EventStores.StoredTopic::events).sum();
  }

  @Command(
      name = "verify",
      description =
          "Read everything in the store of a stopped keeper, and fail if any of it is damaged. It"
              + " changes nothing.")
  static final class Verify implements Callable<Integer> {
    @Parameters(paramLabel = "DIR", arity = "0..1", description = DIRECTORY_HELP)
    private String directory = KeeperOptions.DEFAULT_DIRECTORY;

    @Mixin private final OutputOptions outputOptions = new OutputOptions();

    @Override
    public Integer call() {
      var output = outputOptions.output();
      EventStores.Report report;
      try (var progress = new ProgressLine(output, "verifying")) {
        report = EventStores.verify(directory, progress);
      }
      if (!printFindings(report, output)) {
        throw new CommandException(
            ExitCode.FAILED,
            "the store is damaged; check its disk. When started, its keeper repairs it from the"
                + " other keepers: the state at once, and events and indexes when they are read or"
                + " within a day. If there are no others, start it on a backup, or use `kaiku store"
                + " give-up`");
      }
      output.event(
          JsonFields.event("verified").put("events", eventsIn(report)),
          () -> "verified " + Output.count(eventsIn(report), "event") + ", and found no damage");
      return ExitCode.OK;
    }
  }

  @Command(
      name = "backup",
      description =
          "Copy a store, also while its keeper runs, and verify the copy. One member's backup has"
              + " all topics of its group. The key is not copied.")
  static final class Backup implements Callable<Integer> {
    @Parameters(
        index = "0",
        paramLabel = "SOURCE",
        description =
            "The data directory of a keeper, the directory of its store, or the JDBC URL of a"
                + " stopped one.")
    private String source = "";

    @Parameters(
        index = "1",
        paramLabel = "TARGET",
        description = "A directory or a JDBC URL that holds no store.")
    private String target = "";

    @Mixin private final OutputOptions outputOptions = new OutputOptions();

    @Override
    public Integer call() {
      var output = outputOptions.output();
      EventStores.Report report = copy(source, target, output);
      output.event(
          JsonFields.event("backup").put("target", target).put("events", eventsIn(report)),
          () ->
              "copied and verified "
                  + Output.count(eventsIn(report), "event")
                  + "; to restore them, use `kaiku store restore`, or start the keeper with "
                  + (target.startsWith("jdbc:") ? "kaiku.durable.jdbc.url = " : "--data-dir ")
                  + target);
      return ExitCode.OK;
    }
  }

  @Command(
      name = "restore",
      description =
          "Copy a backup to the place of a keeper's store, and verify it. The backup stays as it"
              + " is.")
  static final class Restore implements Runnable {
    @Parameters(
        index = "0",
        paramLabel = "BACKUP",
        description = "The TARGET of `kaiku store backup`.")
    private String backup = "";

    @Parameters(
        index = "1",
        paramLabel = "TARGET",
        description = "A data directory or a JDBC URL that holds no store.")
    private String target = "";

    @Mixin private final OutputOptions outputOptions = new OutputOptions();

    @Override
    public void run() {
      var output = outputOptions.output();
      long events = eventsIn(copy(backup, target, output));
      output.event(
          JsonFields.event("restored").put("target", target).put("events", events),
          () ->
              "restored and verified "
                  + Output.count(events, "event")
                  + "; start the keeper with its former key. A member of a group then fetches the"
                  + " rest from the others; if they are lost too, run `kaiku group force"
                  + " --without-log` first");
    }
  }

  @Command(
      name = "remove",
      description =
          "Delete a topic that has publisher order from the store of a stopped keeper. Remove"
              + " it from the keeper's settings too.")
  static final class Remove implements Runnable {
    @Parameters(
        index = "0",
        paramLabel = "STORE",
        description =
            "The data directory of the keeper, the directory of its store, or its JDBC URL.")
    private String store = "";

    @Parameters(index = "1", paramLabel = "TOPIC", description = "The topic.")
    private String topic = "";

    @Mixin private final Confirmation confirmation = new Confirmation();
    @Mixin private final OutputOptions outputOptions = new OutputOptions();

    @Override
    public void run() {
      confirmation.require(
          () ->
              "this would delete this keeper's events, subscriptions and dead letters of " + topic);
      List<String> removed = StoppedKeepers.remove(store, topic);
      outputOptions
          .output()
          .event(
              JsonFields.event("removed").put("topics", removed),
              () -> "removed " + String.join(" and ", removed));
    }
  }

  @Command(
      name = "give-up",
      description =
          "Declare the events lost of which no keeper has a copy, so that subscriptions go on"
              + " without them. All keepers must be running.")
  static final class GiveUp extends KeeperClientCommand {
    /** Keepers give up a request after ten seconds. */
    private static final long CONFIRM_NANOS = TimeUnit.SECONDS.toNanos(12);

    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    @Option(names = "--yes", description = "Do it. Without this, the events are only counted.")
    private boolean yes;

    @Override
    int run(DurableTopic<Bytes> topic, Output output) {
      EventLog<?> log = log(topic);
      long events = unavailable(log);
      if (events > 0 && !yes) {
        throw new CommandException(
            ExitCode.FAILED,
            "no keeper has a copy of "
                + Output.count(events, "event")
                + " of "
                + log.name()
                + "; restore a backup, or repeat this with --yes, which cannot be undone");
      }
      if (events > 0) {
        var unused = ApiStages.join(log.giveUpUnavailable());
        awaitConfirmation(log);
      }
      output.event(
          JsonFields.event("gaveUp").put("topic", log.name()).put("events", events),
          () ->
              events == 0
                  ? "no event of " + log.name() + " is unavailable"
                  : "gave up " + Output.count(events, "event") + " of " + log.name());
      return ExitCode.OK;
    }

    private static void awaitConfirmation(EventLog<?> log) {
      long startNanos = System.nanoTime();
      while (unavailable(log) > 0) {
        if (System.nanoTime() - startNanos > CONFIRM_NANOS) {
          throw new CommandException(
              ExitCode.FAILED,
              "the keepers have not confirmed it; check with `kaiku topic status` that they reach"
                  + " each other");
        }
        LockSupport.parkNanos(POLL_NANOS);
      }
    }

    /** Returns the number of events without a copy, and throws if a keeper does not report. */
    private static long unavailable(EventLog<?> log) {
      long events = 0;
      for (var keeper : ApiStages.join(log.status()).keepers()) {
        if (!keeper.reported()) {
          throw new CommandException(
              ExitCode.FAILED,
              "the keeper "
                  + keeper
                  + " may have a copy; start it, with an empty store if its disk is lost");
        }
        events = Math.max(events, keeper.unavailable());
      }
      return events;
    }
  }
}
