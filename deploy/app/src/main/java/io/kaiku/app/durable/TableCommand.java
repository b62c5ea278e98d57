package io.kaiku.app.durable;

import io.kaiku.app.admin.ManagementRequest;
import io.kaiku.app.cli.AsTyped;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.ParentCommand;
import io.kaiku.app.cli.TypedOnly;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.app.peer.RowFormat;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.Row;
import io.kaiku.streams.bus.TableView;
import io.kaiku.streams.bus.Version;
import io.kaiku.streams.internal.spi.ApiStages;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Objects;
import org.apache.pekko.stream.javadsl.JavaFlowSupport;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code kaiku table} commands. */
@Command(
    name = "table",
    aliases = "tables",
    description =
        "Create a table, and read and write its keys. `kaiku topics` lists, changes and deletes"
            + " tables.",
    subcommands = {
      TableCommand.Create.class,
      TableCommand.Put.class,
      TableCommand.Get.class,
      TableCommand.Remove.class,
      TableCommand.ListKeys.class,
      TableCommand.Watch.class
    },
    footer = {
      "",
      "Examples: kaiku table create prices --seed 127.0.0.1:4001",
      "          kaiku table put prices tea 250 --seed 127.0.0.1:4001",
      "          kaiku table get prices tea --seed 127.0.0.1:4001"
    })
public final class TableCommand extends ParentCommand {
  private static final int MAX_INPUT_BYTES = 1 << 20;

  @Command(
      name = "create",
      description =
          "Create a table, unless it exists. Fails if it exists with other values for the given"
              + " options.")
  static final class Create extends CatalogueCommands.OnTopic {
    @Mixin private final TopicSettingOptions settings = new TopicSettingOptions();

    @Override
    int run(Output output) {
      return print(
          keepers.send(
              ManagementRequest.CREATE_TOPIC, name, settings.parameters().put("table", true)),
          output);
    }
  }

  /** A command for one key. */
  abstract static class OnKey extends KeeperClientCommand {
    @Parameters(index = "1", paramLabel = "KEY", description = "The key.")
    String key = "";
  }

  /** A command that writes a key. */
  abstract static class Write extends OnKey {
    @TypedOnly
    @Option(
        names = "--if",
        paramLabel = "VERSION|absent",
        description =
            "Fail unless the key has this version, which get --json shows, or has no value.")
    private @Nullable String condition;

    final int write(@Nullable Bytes value, Output output) {
      Version version =
          ApiStages.join(RowFormat.write(table(), key, value, condition))
              .orElseThrow(
                  () ->
                      new CommandException(
                          ExitCode.FAILED, RowFormat.describeConflict(key, condition)));
      output.event(
          JsonFields.event("written").put("key", key).put("version", version.toString()),
          () ->
              Output.escapeLine(key)
                  + (value == null ? " is deleted" : " has the version " + version));
      return ExitCode.OK;
    }
  }

  @Command(name = "put", description = "Set the value of a key.")
  static final class Put extends Write {
    @Parameters(
        index = "2",
        arity = "0..1",
        paramLabel = "VALUE",
        converter = AsTyped.class,
        description = "The value (default: all of stdin, unchanged).")
    private @Nullable Bytes value;

    @Override
    void validate() {
      try {
        value = value != null ? value : Bytes.wrap(System.in.readNBytes(MAX_INPUT_BYTES + 1));
      } catch (IOException e) {
        throw new UncheckedIOException("cannot read stdin", e);
      }
      if (value.size() > MAX_INPUT_BYTES) {
        throw new CommandException(ExitCode.USAGE, "the value has more than 1 MiB");
      }
    }

    @Override
    int run(DurableTopic<Bytes> topic, Output output) {
      return write(Objects.requireNonNull(value), output);
    }
  }

  @Command(name = "delete", description = "Delete the value of a key.")
  static final class Remove extends Write {
    @Override
    int run(DurableTopic<Bytes> topic, Output output) {
      return write(null, output);
    }
  }

  @Command(name = "get", description = "Print the value of a key. Fails if it has none.")
  static final class Get extends OnKey {
    @Override
    int run(DurableTopic<Bytes> topic, Output output) {
      Row<Bytes> row =
          ApiStages.join(table().get(key))
              .orElseThrow(
                  () -> new CommandException(ExitCode.FAILED, "the key " + key + " has no value"));
      output.event(
          RowFormat.withRow(JsonFields.event("row"), row), () -> EventFormat.payload(row.value()));
      return ExitCode.OK;
    }
  }

  /** A command for the keys with a prefix. */
  abstract static class OnKeys extends KeeperClientCommand {
    @TypedOnly
    @Option(
        names = "--prefix",
        paramLabel = "TEXT",
        description = "Only the keys that begin with this.")
    String prefix = "";

    static void print(Row<Bytes> row, Output output) {
      output.event(
          RowFormat.withRow(JsonFields.event("row"), row),
          () ->
              Output.escapeLine(row.key())
                  + (row.isDeleted()
                      ? " is deleted"
                      : " = " + Output.escapeLine(EventFormat.payload(row.value()))));
    }
  }

  @Command(name = "list", description = "Print keys and their values, in the order of the keys.")
  static final class ListKeys extends OnKeys {
    @TypedOnly
    @Option(names = "--limit", paramLabel = "N", description = "The most keys (default: all).")
    private int limit = Integer.MAX_VALUE;

    @Override
    int run(DurableTopic<Bytes> topic, Output output) {
      List<Row<Bytes>> rows = ApiStages.join(table().list(prefix, "", limit));
      rows.stream().takeWhile(row -> !output.isBroken()).forEach(row -> print(row, output));
      if (rows.isEmpty()) {
        output.notice(
            JsonFields.event("empty").put("topic", topic.name()),
            () -> "no key of " + topic.name() + " matches");
      }
      return ExitCode.OK;
    }
  }

  @Command(
      name = "watch",
      description = "Print keys and their values, and then their changes, until it is stopped.")
  static final class Watch extends OnKeys {
    @TypedOnly
    @Option(names = "--count", paramLabel = "N", description = "Exit after this many lines.")
    private long count = Long.MAX_VALUE;

    @Override
    int run(DurableTopic<Bytes> topic, Output output) {
      try (TableView<Bytes> view = ApiStages.join(table().view(prefix))) {
        var unused =
            ApiStages.join(
                JavaFlowSupport.Source.fromPublisher(view.changes())
                    .take(count)
                    .takeWhile(row -> !output.isBroken())
                    .runForeach(row -> print(row, output), bus().peer().system()));
        return ExitCode.OK;
      }
    }
  }
}
