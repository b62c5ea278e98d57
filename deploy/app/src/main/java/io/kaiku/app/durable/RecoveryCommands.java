package io.kaiku.app.durable;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.TypedOnly;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.internal.spi.StoppedKeepers;
import java.nio.file.Files;
import java.nio.file.Path;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code kaiku group} commands that work on the files of a stopped keeper. */
final class RecoveryCommands {
  static final String STORE_HELP =
      "The JDBC URL or the directory of the store, if it is not in the data directory.";

  private RecoveryCommands() {}

  /** A command for one stopped keeper. */
  abstract static class Offline implements Runnable {
    @Parameters(
        paramLabel = "DIR",
        description =
            "The data directory of the stopped keeper, or the directory of its store if it has"
                + " none.")
    private Path directory = Path.of("");

    @Option(names = "--store", paramLabel = "URL|DIR", description = STORE_HELP)
    private String store = "";

    @Mixin final OutputOptions outputOptions = new OutputOptions();

    final StoppedKeepers.Place place() {
      if (!Files.isDirectory(directory)) {
        // The message omits the value, which may be a JDBC URL with a password.
        throw new CommandException(
            ExitCode.USAGE,
            "DIR is not a directory; name the keeper's data directory, and a database with"
                + " --store");
      }
      return new StoppedKeepers.Place(directory, store);
    }
  }

  @Command(
      name = "force",
      description =
          "Make a stopped member a lone keeper, after its group has lost its majority for good."
              + " Acknowledged events can be lost.")
  static final class Force extends Offline {
    @TypedOnly
    @Option(
        names = "--without-log",
        description =
            "Go on if the group's log is missing, as in a restored backup. Events that were only in"
                + " that log are lost.")
    private boolean withoutLog;

    @Mixin private final Confirmation confirmation = new Confirmation();

    @Override
    public void run() {
      StoppedKeepers.Place place = place();
      confirmation.require(
          () ->
              "this would make the keeper go on alone. Acknowledged events that only the other"
                  + " members have would be lost, and their offsets given to new events. Do it only"
                  + " if no majority can return, with all members stopped, and on the survivor that"
                  + " has applied the most in `kaiku group status`");
      Output output = outputOptions.output();
      String step = "applying the group's log to the store";
      output.notice(JsonFields.event("progress").put("text", step), () -> step);
      StoppedKeepers.Recovery recovery = StoppedKeepers.force(place, withoutLog);
      if (!output.isJson()) {
        var table = new TextColumns("topic", "last offset");
        recovery
            .lastOffsets()
            .forEach((topic, offset) -> table.add(JsonFields.document(), topic, offset));
        table.print(output, "");
        recovery.warnings().forEach(warning -> output.notice(JsonFields.document(), () -> warning));
      }
      output.event(
          JsonFields.event("forced")
              .put("lastOffsets", recovery.lastOffsets())
              .put(
                  "formerKeepers", recovery.formerKeepers().stream().map(PeerId::toString).toList())
              .put("warnings", recovery.warnings()),
          () -> "the keeper is now alone; start it, and add empty keepers with `kaiku group add`");
    }
  }

  @Command(
      name = "rejoin",
      description =
          "Prepare a stopped keeper whose volume was restored from a snapshot or a file copy."
              + " Without this, a member votes with an outdated log, which can lose events. The"
              + " other members must form a majority.")
  static final class Rejoin extends Offline {
    @Override
    public void run() {
      boolean isMember = StoppedKeepers.rejoin(place());
      outputOptions
          .output()
          .event(
              JsonFields.event("rejoining").put("member", isMember),
              () ->
                  isMember
                      ? "the keeper rejoins its group when it starts; `kaiku group status` shows"
                          + " when it has caught up"
                      : "the keeper is not in a group, and goes on after its last stored event when"
                          + " it starts");
    }
  }
}
