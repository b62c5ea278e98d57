package io.kaiku.app.command;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.PasswordOptions;
import io.kaiku.app.cli.TimeConverter;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.records.RecordEntry;
import io.kaiku.records.RecordGrant;
import io.kaiku.records.RecordId;
import io.kaiku.records.RecordWriter;
import io.kaiku.records.Records;
import io.kaiku.records.SharedRecord;
import io.kaiku.records.WriteResult;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The {@code kaiku records} commands, which grant, write and read shared records in the DHT. */
@Command(
    name = "records",
    description = "Grant, write and read shared records: DHT values with several writers.",
    footer = {
      "",
      "Examples: kaiku records grant visitors --key owner.key --slot 0 \\",
      "            --writer 12D3KooW… > shop.grant",
      "          kaiku records write --grant shop.grant --key shop.key --add 1 \\",
      "            --seed eu-1.example.org:4001",
      "          kaiku records read 12D3KooW…/visitors --sum --seed eu-1.example.org:4001"
    })
public final class RecordsCommand implements Runnable {
  private static final long TIMEOUT_S = 180;
  private static final int DEFAULT_VALID_DAYS = 30;

  private static final String GRANT_HELP = "A file from `kaiku records grant`.";

  @Spec private CommandSpec spec = CommandSpec.create();

  /** The options of the subcommands that join the DHT. */
  static final class RecordsSession {
    @Mixin private final PeerOptions options = new PeerOptions();
    @Mixin private final OutputOptions outputOptions = new OutputOptions();

    CommandPeer start(Output output) {
      if (!options.hasSeeds()) {
        throw new CommandException(
            ExitCode.USAGE, "no DHT server to query; specify one with --seed");
      }
      var builder = options.builder().protocol(Records.protocol());
      var live = CommandPeer.start(options.hasDhtMode() ? builder : builder.dhtClient());
      if (output.isJson()) {
        live.announce(output, true);
      }
      return live;
    }

    int write(Path file, boolean renew, Function<RecordWriter, CompletionStage<WriteResult>> how) {
      RecordGrant grant = RecordGrant.read(file);
      if (!options.hasKey() && options.dataDirectory().isEmpty()) {
        throw new CommandException(
            ExitCode.USAGE, "specify the key of the writer " + grant.writer() + " with --key");
      }
      var output = outputOptions.output();
      try (var live = start(output)) {
        RecordWriter writer = Records.of(live.peer()).writer(grant);
        awaitSeed(live);
        printWrite(CommandFutures.await(how.apply(writer), "the write", TIMEOUT_S), renew, output);
        if (renew) {
          var unused = live.peer().stopped().toCompletableFuture().join();
        }
        return ExitCode.OK;
      }
    }
  }

  @Override
  public void run() {
    throw new CommandLine.ParameterException(
        spec.commandLine(), "specify a subcommand: grant, write, delete or read");
  }

  @Command(
      name = "grant",
      description = "Sign and print a grant, with which one peer can write one slot of a record.")
  int grant(
      @Parameters(paramLabel = "NAME", description = "The name of the record.") String name,
      @Option(
              names = "--key",
              paramLabel = "FILE",
              required = true,
              description = "The owner's private key, from `kaiku key new`.")
          Path key,
      @Option(
              names = "--slot",
              paramLabel = "N",
              required = true,
              description = "The slot, from 0 to 255. Give each writer its own.")
          int slot,
      @Option(
              names = "--writer",
              paramLabel = "PEERID",
              description = "The peer that may write the slot (default: the owner).")
          @Nullable String writer,
      @Option(
              names = "--not-before",
              converter = TimeConverter.Time.class,
              paramLabel = "TIME",
              description = "The start, such as 2031-01-01 or 2031-01-01T00:00:00Z (default: now).")
          @Nullable Instant notBefore,
      @Option(
              names = "--valid-days",
              converter = TimeConverter.Days.class,
              paramLabel = "DAYS",
              defaultValue = "" + DEFAULT_VALID_DAYS,
              description =
                  "The validity of the grant, which cannot be revoked (default: ${DEFAULT-VALUE}).")
          Duration validity,
      @Mixin PasswordOptions password,
      @Mixin OutputOptions outputOptions) {
    if (!validity.isPositive()) {
      throw new CommandException(ExitCode.USAGE, "--valid-days must be positive");
    }
    Instant start = notBefore == null ? Instant.now() : notBefore;
    var owner = password.load(key);
    RecordGrant grant =
        RecordGrant.sign(
            owner,
            name,
            slot,
            writer == null ? owner.peerId() : peerId(writer),
            start,
            start.plus(validity));
    outputOptions
        .output()
        .event(
            JsonFields.event("grant")
                .put("record", grant.record().toString())
                .put("slot", grant.slot())
                .put("writer", grant.writer().toString())
                .put("notBefore", grant.notBefore().toString())
                .put("expires", grant.expires().toString())
                .put("grant", grant.text()),
            () -> "# " + grant + System.lineSeparator() + grant.text());
    return ExitCode.OK;
  }

  @Command(
      name = "write",
      description = "Store up to 1 KiB in a slot. It expires after two days without --renew.")
  int write(
      @Option(names = "--grant", paramLabel = "FILE", required = true, description = GRANT_HELP)
          Path grant,
      @Parameters(arity = "0..1", paramLabel = "VALUE", description = "The value.")
          @Nullable String value,
      @Option(names = "--file", paramLabel = "FILE", description = "Read the value from this file.")
          @Nullable Path file,
      @Option(names = "--add", paramLabel = "N", description = "Add to the number in the slot.")
          @Nullable Long amount,
      @Option(
              names = "--renew",
              description =
                  "Keep running and renew the entry until interrupted. Without a value, renew the"
                      + " current one.")
          boolean renew,
      @Mixin RecordsSession session) {
    long given = Stream.of(value, file, amount).filter(Objects::nonNull).count();
    if (given > 1 || (given == 0 && !renew)) {
      throw new CommandException(ExitCode.USAGE, "specify one of VALUE, --file and --add");
    }
    Bytes bytes = file != null ? ValueFile.read(file) : value != null ? Bytes.utf8(value) : null;
    if (bytes != null && bytes.isEmpty()) {
      throw new CommandException(
          ExitCode.USAGE, "the value is empty; to clear the slot, use `kaiku records delete`");
    }
    return session.write(
        grant,
        renew,
        writer ->
            bytes != null
                ? writer.write(bytes)
                : amount != null
                    ? writer.add(amount)
                    : writer.update(RecordsCommand::requireValue));
  }

  /** Keeps {@code --renew} from clearing a slot that reads as empty, and then renewing nothing. */
  private static Bytes requireValue(Bytes current) {
    if (current.isEmpty()) {
      throw new CommandException(
          ExitCode.FAILED, "the slot has no value to renew; specify VALUE, --file or --add");
    }
    return current;
  }

  @Command(name = "delete", description = "Delete the value of a slot.")
  int delete(
      @Option(names = "--grant", paramLabel = "FILE", required = true, description = GRANT_HELP)
          Path grant,
      @Mixin RecordsSession session) {
    return session.write(grant, false, RecordWriter::delete);
  }

  @Command(name = "read", description = "Print the entries of a record, their sum or their union.")
  int read(
      @Parameters(paramLabel = "OWNER/NAME", description = "The owner's PeerId and the name.")
          String id,
      @Option(names = "--sum", description = "Print the sum of the values that are numbers.")
          boolean sum,
      @Option(names = "--union", description = "Print the distinct lines of all values.")
          boolean union,
      @Mixin RecordsSession session) {
    if (sum && union) {
      throw new CommandException(ExitCode.USAGE, "specify either --sum or --union");
    }
    RecordId recordId = RecordId.parse(id);
    var output = session.outputOptions.output();
    try (var live = session.start(output)) {
      awaitSeed(live);
      SharedRecord record =
          CommandFutures.await(Records.of(live.peer()).read(recordId), "the read", TIMEOUT_S);
      if (sum) {
        output.event(
            JsonFields.event("sum").put("sum", record.sum()), () -> Long.toString(record.sum()));
      } else if (union) {
        record
            .union()
            .forEach(
                line -> output.event(JsonFields.event("element").put("element", line), () -> line));
      } else {
        record.entries().forEach(entry -> printEntry(entry, output));
      }
      printSummary(record, output);
      return record.entries().isEmpty() && !sum && !union ? ExitCode.FAILED : ExitCode.OK;
    }
  }

  private static void printEntry(RecordEntry entry, Output output) {
    output.event(
        fields("entry", entry)
            .put("value", entry.text())
            .put("base64", Base64.getEncoder().encodeToString(entry.value().toArray()))
            .put("envelope", Base64.getEncoder().encodeToString(entry.envelope().toArray())),
        () ->
            String.format(
                Locale.ROOT,
                "%3d  %s  %s",
                entry.slot(),
                entry.writer(),
                Output.escapeLine(entry.text())));
  }

  private static void printSummary(SharedRecord record, Output output) {
    int entries = record.entries().size();
    output.notice(
        JsonFields.event("record")
            .put("record", record.id().toString())
            .put("entries", entries)
            .put("responses", record.responses())
            .put("servers", record.servers()),
        () ->
            (entries == 1 ? "1 entry" : entries + " entries")
                + " from "
                + record.responses()
                + " of "
                + Output.count(record.servers(), "server"));
  }

  private static void printWrite(WriteResult result, boolean renew, Output output) {
    RecordEntry entry = result.entry();
    output.event(
        fields("written", entry)
            .put("record", entry.grant().record().toString())
            .put("copies", result.copies())
            .put("servers", result.servers())
            .put("overlap", result.overlap().map(other -> other.writer().toString()).orElse(null)),
        () ->
            result.copies()
                + " of "
                + Output.count(result.servers(), "server")
                + (entry.value().isEmpty() ? " cleared slot " : " stored slot ")
                + entry.slot()
                + (renew
                    ? "; renewing it until you press Ctrl-C"
                    : entry.value().isEmpty()
                        ? ""
                        : "; without --renew, it expires at " + entry.expires()));
  }

  private static JsonFields fields(String event, RecordEntry entry) {
    return JsonFields.event(event)
        .put("slot", entry.slot())
        .put("writer", entry.writer().toString())
        .put("timestamp", entry.timestamp().toString())
        .put("expires", entry.expires().toString());
  }

  private static void awaitSeed(CommandPeer live) {
    var unused = CommandFutures.await(live.peer().seeded(), "connecting to a seed", TIMEOUT_S);
  }

  private static PeerId peerId(String text) {
    try {
      return PeerId.parse(text);
    } catch (MalformedException e) {
      throw new CommandException(
          ExitCode.USAGE, "--writer " + text + " is not a valid PeerId: " + e.getMessage(), e);
    }
  }
}
