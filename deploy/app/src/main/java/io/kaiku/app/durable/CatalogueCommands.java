package io.kaiku.app.durable;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.admin.ManagementRequest;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.TypedOnly;
import io.kaiku.streams.internal.spi.EventStores;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code kaiku topics} commands that read and change the catalogue of ordered topics. */
final class CatalogueCommands {
  private CatalogueCommands() {}

  /** A command for one topic. */
  abstract static class OnTopic extends ManagingCommand {
    @Parameters(index = "0", paramLabel = "TOPIC", description = "The durable topic.")
    String name = "";

    final int print(JsonNode topic, Output output) {
      String result =
          switch (topic.path("result").asText()) {
            case "created" -> " was created";
            case "changed" -> " was changed";
            case "unchanged" -> " already exists, and is unchanged";
            default -> " has one order for all its events";
          };
      String note =
          topic.has("retention") ? System.lineSeparator() + topic.path("retention").asText() : "";
      output.event(
          JsonFields.event("topicSettings").putAll(topic),
          () ->
              (topic.path("table").asBoolean() ? "the table " : "the topic ")
                  + name
                  + result
                  + TopicSettingOptions.describe(topic)
                  + note);
      return ExitCode.OK;
    }
  }

  @Command(
      name = "create",
      description =
          "Create an ordered topic, unless it exists. Fails if it exists with other values for the"
              + " given options.")
  static final class Create extends OnTopic {
    @Mixin private final TopicSettingOptions settings = new TopicSettingOptions();

    @Override
    int run(Output output) {
      return print(
          keepers.send(ManagementRequest.CREATE_TOPIC, name, settings.parameters()), output);
    }
  }

  @Command(
      name = "change",
      description =
          "Change the given settings of an ordered topic. Lower limits can delete stored events at"
              + " once.")
  static final class Change extends OnTopic {
    @Mixin private final TopicSettingOptions settings = new TopicSettingOptions();

    @TypedOnly
    @Option(
        names = "--force",
        description =
            "Set the --sites even if a site that leaves is lost or has events that the others"
                + " lack, or one that joins has another topic of this name.")
    private boolean force;

    @Override
    int run(Output output) {
      JsonFields given = force ? settings.parameters().put("force", true) : settings.parameters();
      return print(keepers.send(ManagementRequest.CHANGE_TOPIC, name, given), output);
    }
  }

  @Command(
      name = "show",
      description =
          "Show the settings of an ordered topic. Only managers see other peers in its access"
              + " lists.")
  static final class Show extends OnTopic {
    @Override
    int run(Output output) {
      return print(keepers.send(ManagementRequest.SHOW_TOPIC, name, JsonFields.document()), output);
    }
  }

  @Command(
      name = "delete",
      description = "Delete an ordered topic with its events, subscriptions and dead letters.")
  static final class Delete extends OnTopic {
    @Mixin private final Confirmation confirmation = new Confirmation();

    @TypedOnly
    @Option(
        names = "--site",
        paramLabel = "DATA-CENTRE",
        description =
            "Delete only this site's copy of a replicated topic, such as that of a removed site.")
    private @Nullable String site;

    @Override
    int run(Output output) {
      confirmation.require(this::loss);
      JsonFields given =
          site == null ? JsonFields.document() : JsonFields.document().put("site", site);
      JsonNode result = keepers.send(ManagementRequest.DELETE_TOPIC, name, given);
      boolean existed = result.path("result").asText().equals("deleted");
      output.event(
          JsonFields.event("topicDeleted").putAll(result),
          () ->
              "the topic "
                  + name
                  + (existed ? " was deleted" : " does not exist")
                  + (site == null ? "" : " in the site " + site));
      return ExitCode.OK;
    }

    private String loss() {
      if (site != null) {
        return "this would delete the topic "
            + name
            + " in the site "
            + site
            + ", with its subscriptions, its dead letters and the events that no other site has";
      }
      JsonNode content =
          keepers.send(
              ManagementRequest.DELETE_TOPIC, name, JsonFields.document().put("dryRun", true));
      return "this would delete the topic "
          + name
          + " with "
          + (content.has("events")
              ? Output.count(content.path("events").asLong(), "event")
                  + ", "
                  + Output.count(content.path("subscriptions").asLong(), "subscription")
              : "its events, its subscriptions")
          + " and its dead letters"
          + (content.has("sites") ? " in all its sites" : "");
    }
  }

  @Command(
      name = "resume",
      description =
          "Let a new or restored site of a replicated topic take events, although it has not"
              + " imported from all other sites. Events can then be repeated or reordered.")
  static final class Resume extends OnTopic {
    @TypedOnly
    @Option(
        names = "--site",
        required = true,
        paramLabel = "DATA-CENTRE",
        description = "The site that waits.")
    private String site = "";

    @Override
    int run(Output output) {
      JsonNode result =
          keepers.send(
              ManagementRequest.RESUME_TOPIC, name, JsonFields.document().put("site", site));
      output.event(
          JsonFields.event("topicResumed").putAll(result),
          () -> "the topic " + name + " no longer waits for the other sites in " + site);
      return ExitCode.OK;
    }
  }

  @Command(
      name = "convert",
      description =
          "Convert a topic that several keepers have stored with the publisher order of release"
              + " 1.2. It founds their group, keeps the events, positions and dead letters, and"
              + " cannot be undone.")
  static final class Convert extends OnTopic {
    @TypedOnly
    @Option(
        names = "--force",
        description =
            "Convert it even if events are unavailable, a retired keeper is gone, or a majority"
                + " is weaker than its acknowledgement rule.")
    private boolean force;

    @Mixin private final ProgressWatch watch = new ProgressWatch();

    @Override
    int run(Output output) {
      var unused = watch.await(request(), last -> request(), output);
      output.event(
          JsonFields.event("topicConverted").put("name", name),
          () -> "the topic " + name + " has one order; its new events have offsets");
      return ExitCode.OK;
    }

    private JsonNode request() {
      return keepers.send(
          ManagementRequest.CONVERT_TOPIC, name, JsonFields.document().put("force", force));
    }
  }

  @Command(
      name = "list",
      description =
          "List the ordered topics of a network, with --seed or --admin; or all topics of a store"
              + " on this machine, whose keeper may be running.")
  static final class ListTopics extends ManagingCommand {
    @Parameters(paramLabel = "DIR", arity = "0..1", description = StoreCommand.DIRECTORY_HELP)
    private @Nullable String directory;

    @Override
    int run(Output output) {
      if (directory != null && keepers.hasTypedTarget()) {
        throw new CommandException(ExitCode.USAGE, "give either a directory, or --seed or --admin");
      }
      boolean hasStore =
          directory != null || Files.exists(Path.of(KeeperOptions.DEFAULT_DIRECTORY));
      if (keepers.hasTypedTarget() || (keepers.hasTarget() && !hasStore)) {
        printCatalogue(output);
      } else {
        StoreCommand.printTopics(
            EventStores.list(
                Objects.requireNonNullElse(directory, KeeperOptions.DEFAULT_DIRECTORY)),
            output);
      }
      return ExitCode.OK;
    }

    private void printCatalogue(Output output) {
      var table =
          new TextColumns("topic", "max age", "max bytes", "when full", "deduplication", "sites");
      for (JsonNode topic :
          keepers.send(ManagementRequest.LIST_TOPICS, "", JsonFields.document()).path("topics")) {
        table.add(
            JsonFields.event("topicSettings").putAll(topic),
            topic.path("name").asText(),
            TopicSettingOptions.maxAgeOf(topic),
            TopicSettingOptions.sizeLimitOf(topic),
            topic.path("whenFull").asText(),
            TextColumns.duration(topic.path("deduplicationWindowMs").asLong()),
            topic.path("sites").isEmpty() ? "-" : TopicSettingOptions.peersOf(topic.path("sites")));
      }
      table.print(output, "there are no ordered topics; `kaiku topics create` makes one");
    }
  }
}
