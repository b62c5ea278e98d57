package io.kaiku.app.durable;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.admin.ManagementRequest;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.ParentCommand;
import io.kaiku.app.cli.TypedOnly;
import io.kaiku.streams.internal.spi.StoppedKeepers;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code kaiku group} commands, which inspect and change keeper groups. */
@Command(
    name = "group",
    description = "Found, inspect, change and recover a group of keepers.",
    subcommands = {
      GroupCommand.Status.class,
      GroupCommand.Found.class,
      GroupCommand.Add.class,
      GroupCommand.Replace.class,
      GroupCommand.Remove.class,
      GroupCommand.Prefer.class,
      RecoveryCommands.Force.class,
      RecoveryCommands.Rejoin.class
    },
    footer = {
      "",
      "Examples: kaiku group status --seed 127.0.0.1:4001",
      "          kaiku group found eu-1:4001 us-1:4001 ap-1:4001 --admin 9464"
    })
public final class GroupCommand extends ParentCommand {
  private static final String KEEPER_HELP =
      "HOST:PORT, [DATA-CENTRE=]PEERID, a multiaddr, or the data centre of a single keeper. A new"
          + " keeper must run with --await-group, or with --keeper and the group's keepers in"
          + " kaiku.durable.topic.keepers.";

  private static void print(JsonNode group, Output output) {
    output.event(
        JsonFields.event("group").putAll(group),
        () -> Output.escapeLine(group.path("summary").asText()));
    if (output.isJson()) {
      return;
    }
    var table = new TextColumns("keeper", "data centre", "applied", "topics to copy", "state");
    for (JsonNode member : group.path("members")) {
      String place = member.path("dataCentre").asText();
      table.add(
          JsonFields.document(),
          member.path("id").asText(),
          place.isEmpty() ? "-" : place,
          member.path("applied").asText("-"),
          member.path("laggingTopics").asText("-"),
          member.path("state").asText()
              + (member.hasNonNull("problem") ? ": " + member.path("problem").asText() : ""));
    }
    table.print(output, "");
    group
        .path("warnings")
        .forEach(warning -> output.notice(JsonFields.document(), warning::asText));
  }

  @Command(
      name = "status",
      description =
          "Show each group and its members. Fails unless each has a leader, and all its members"
              + " work and have caught up.")
  static final class Status extends ManagingCommand {
    @Option(
        names = "--via",
        paramLabel = "PEERID",
        description = "Show only this keeper's view of its group.")
    private String via = "";

    @Override
    int run(Output output) {
      JsonNode groups =
          keepers
              .send(ManagementRequest.LIST_GROUPS, "", JsonFields.document().put("via", via))
              .path("groups");
      if (groups.isEmpty()) {
        throw new CommandException(
            ExitCode.FAILED,
            "no keeper of ordered topics is known; start one with `kaiku node --keeper`, and if the"
                + " network has a policy, grant it the right keep");
      }
      groups.forEach(group -> print(group, output));
      return groups.valueStream().allMatch(group -> group.path("healthy").asBoolean())
          ? ExitCode.OK
          : ExitCode.FAILED;
    }
  }

  /** A command that gives a group a new plan, and waits until the group has reached it. */
  abstract static class Planning extends ManagingCommand {
    @Mixin private final ProgressWatch watch = new ProgressWatch();

    final int carryOut(ManagementRequest request, JsonFields parameters, Output output) {
      JsonNode accepted = keepers.send(request, "", parameters);
      JsonNode reached = watch.await(accepted, this::poll, output);
      print(reached, output);
      if (!plannedIn(reached).equals(plannedIn(accepted))) {
        throw new CommandException(
            ExitCode.FAILED, "another request has changed the members meanwhile");
      }
      return ExitCode.OK;
    }

    /**
     * Returns the current state of the group, or {@code last} if none is as recent. A member that
     * is behind could otherwise report the previous plan as complete.
     */
    private JsonNode poll(JsonNode last) {
      return keepers
          .send(ManagementRequest.LIST_GROUPS, "", JsonFields.document())
          .path("groups")
          .valueStream()
          .filter(
              group ->
                  group.path("id").equals(last.path("id"))
                      && group.path("version").asLong() >= last.path("version").asLong())
          .findFirst()
          .orElse(last);
    }

    private static List<JsonNode> plannedIn(JsonNode group) {
      return group
          .path("members")
          .valueStream()
          .filter(member -> !member.path("state").asText().equals("leaving"))
          .map(member -> member.path("id"))
          .toList();
    }
  }

  /** A command for an existing group or a lone keeper. */
  abstract static class Changing extends Planning {
    @Option(
        names = "--via",
        paramLabel = "PEERID",
        description = "A member of the group, if the network has several groups.")
    private String via = "";

    final JsonFields parameters() {
      return JsonFields.document().put("via", via);
    }
  }

  @Command(
      name = "found",
      description = "Found a group of running keepers, unless they already form it.")
  static final class Found extends Planning {
    @Parameters(
        paramLabel = "KEEPER",
        description =
            "All keepers (default with --admin: those in that node's settings), each as "
                + KEEPER_HELP)
    private List<String> members = new ArrayList<>();

    @Option(
        names = "--prefer",
        paramLabel = "DATA-CENTRE",
        description = "Where the leader should be (default: anywhere).")
    private String prefer = "";

    @TypedOnly
    @Option(
        names = "--offline",
        paramLabel = "DIR",
        description =
            "Prepare the new data directory of the first KEEPER, which founds the group when it"
                + " starts. Do this only when you create the keys: on the wiped volume of a member,"
                + " it would found a second group.")
    private @Nullable Path offline;

    @Option(
        names = "--store",
        paramLabel = "URL|DIR",
        description = "With --offline. " + RecoveryCommands.STORE_HELP)
    private String store = "";

    @Override
    int run(Output output) {
      if (members.stream().distinct().count() < members.size()) {
        throw new CommandException(
            ExitCode.USAGE, "a keeper is named twice; each needs a key of its own");
      }
      if (offline == null) {
        return carryOut(
            ManagementRequest.FOUND_GROUP,
            JsonFields.document().put("keeper", members).put("prefer", prefer),
            output);
      }
      boolean isNew;
      try {
        isNew = StoppedKeepers.found(new StoppedKeepers.Place(offline, store), members, prefer);
      } catch (IllegalArgumentException e) {
        throw new CommandException(ExitCode.USAGE, String.valueOf(e.getMessage()), e);
      }
      output.event(
          JsonFields.event("founded").put("result", isNew ? "created" : "unchanged"),
          () ->
              "the keeper in "
                  + offline
                  + (isNew
                      ? " founds the group when it starts with --keeper; start the others with"
                          + " empty stores"
                      : " is already a member of a group, and is unchanged"));
      return ExitCode.OK;
    }
  }

  @Command(
      name = "add",
      description =
          "Add keepers, and wait until they have copied all topics. A lone keeper founds a group"
              + " with them.")
  static final class Add extends Changing {
    @Parameters(paramLabel = "KEEPER", arity = "1..*", description = KEEPER_HELP)
    private List<String> added = new ArrayList<>();

    @Override
    int run(Output output) {
      return carryOut(ManagementRequest.ADD_KEEPERS, parameters().put("keeper", added), output);
    }
  }

  @Command(
      name = "replace",
      description = "Add a keeper, and remove another once the new one has copied all topics.")
  static final class Replace extends Changing {
    @Parameters(
        index = "0",
        paramLabel = "OLD",
        description = "The PeerId of a member, which may be dead.")
    private String old = "";

    @Parameters(index = "1", paramLabel = "NEW", description = KEEPER_HELP)
    private String successor = "";

    @Override
    int run(Output output) {
      return carryOut(
          ManagementRequest.REPLACE_KEEPER,
          parameters().put("old", old).put("new", successor),
          output);
    }
  }

  @Command(name = "remove", description = "Remove keepers, once those that stay have all events.")
  static final class Remove extends Changing {
    @Parameters(
        paramLabel = "PEERID",
        arity = "1..*",
        description = "The members, which may be dead or still joining.")
    private List<String> removed = new ArrayList<>();

    @Override
    int run(Output output) {
      return carryOut(
          ManagementRequest.REMOVE_KEEPERS, parameters().put("keeper", removed), output);
    }
  }

  @Command(
      name = "prefer",
      description =
          "Keep the leader in a data centre while a keeper there works. Publishers there save a"
              + " round trip.")
  static final class Prefer extends Changing {
    @Parameters(
        paramLabel = "DATA-CENTRE",
        arity = "0..1",
        description = "The data centre of a member.")
    private String place = "";

    @Option(names = "--anywhere", description = "Remove the preference.")
    private boolean anywhere;

    @Override
    int run(Output output) {
      if (place.isEmpty() != anywhere) {
        throw new CommandException(ExitCode.USAGE, "give either a data centre or --anywhere");
      }
      return carryOut(
          ManagementRequest.PREFER_DATA_CENTRE, parameters().put("dataCentre", place), output);
    }
  }
}
