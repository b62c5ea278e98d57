package io.kaiku.app.command;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Dht;
import io.kaiku.streams.Located;
import io.kaiku.streams.PeerBuilder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CountDownLatch;
import java.util.regex.Pattern;
import org.apache.pekko.stream.javadsl.Sink;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The {@code kaiku dht} commands, which look up and store records in the Kademlia DHT. */
@Command(
    name = "dht",
    description = "Look up peers, values and providers in the DHT, and store values in it.",
    footer = {
      "",
      "Examples: kaiku dht find-peer 12D3KooW… --seed eu-1.example.org:4001",
      "          kaiku dht put /text/greeting 'good morning' --seed eu-1.example.org:4001"
    })
public final class DhtCommand implements Runnable {
  private static final long TIMEOUT_S = 60;
  private static final String NAME_HELP =
      "A CID, or any other text, whose SHA-256 hash is used as the key.";
  private static final String KEY_HELP =
      "The key, such as /text/greeting, /pk/PEERID or /ipns/NAME.";

  @Spec private CommandSpec spec = CommandSpec.create();

  /** The options that all subcommands share. Starts a peer, joins the DHT and runs an operation. */
  static final class DhtSession {
    @Option(
        names = "--steps",
        description = "Print each request and response of the lookup to stderr.")
    private boolean steps;

    @Mixin private final PeerOptions options = new PeerOptions();
    @Mixin private final OutputOptions outputOptions = new OutputOptions();

    /** An operation on the DHT that returns an exit code. */
    @FunctionalInterface
    interface Operation {
      int of(Dht dht, CommandPeer live, Output output);
    }

    /**
     * Runs an operation, leaving the validation of values in the given namespaces to the servers.
     */
    int run(List<String> unvalidated, Operation operation) {
      return run(options.builder().openNamespaces(unvalidated), operation);
    }

    int run(Operation operation) {
      return run(options.builder(), operation);
    }

    private int run(PeerBuilder builder, Operation operation) {
      if (!options.hasSeeds()) {
        throw new CommandException(
            ExitCode.USAGE, "no DHT server to query; specify one with --seed");
      }
      var output = outputOptions.output();
      try (var live = CommandPeer.start(options.hasDhtMode() ? builder : builder.dhtClient())) {
        if (output.isJson()) {
          live.announce(output, true);
        }
        var unused = CommandFutures.await(live.peer().seeded(), "connecting to a seed", TIMEOUT_S);
        var dht = live.peer().dht();
        return operation.of(steps ? dht.watchedBy(DhtSession::printStep) : dht, live, output);
      }
    }

    private static String label(Dht.Step.What what) {
      return switch (what) {
        case ASKED -> "queried";
        case ANSWERED -> "responded";
        case FAILED -> "failed";
      };
    }

    private static void printStep(Dht.Step step) {
      System.err.println(
          String.format(
              Locale.ROOT,
              "%-9s %s%s",
              label(step.what()),
              step.peer(),
              step.what() == Dht.Step.What.ANSWERED ? ", closer peers: " + step.closer() : ""));
    }
  }

  /** Converts key arguments to DHT keys. */
  static final class KeyParser {
    private static final Pattern LIKE_A_CID = Pattern.compile("(Qm|baf)\\w{40,}");

    @Option(
        names = "--literal",
        description = "Use the argument as plain text, even if it is a CID or ends in a PeerId.")
    private boolean literal;

    Bytes contentKey(String name) {
      Bytes hashed = Dht.keyOf(name);
      Bytes key = literal ? hashed : Dht.contentKey(name);
      if (!literal && key.equals(hashed) && LIKE_A_CID.matcher(name).matches()) {
        throw malformed(name + " is not a valid CID");
      }
      return key;
    }

    ValueKey valueKey(String text) {
      var parts = text.split("/", 3);
      if (parts.length < 3 || !parts[0].isEmpty()) {
        throw new CommandException(
            ExitCode.USAGE,
            "a key must have the form /NAMESPACE/NAME, such as /text/greeting, not " + text);
      }
      Bytes plain = Bytes.utf8(text);
      Bytes key = literal ? plain : Dht.valueKey(text);
      if (!key.equals(plain)) {
        return new ValueKey(key, List.of());
      }
      if (!literal && List.of("pk", "peer").contains(parts[1])) {
        var unused = peerId(parts[2]); // throws a usage error that names the fault
      }
      if (!literal && parts[1].equals("ipns")) {
        throw malformed(parts[2] + " is not an IPNS name");
      }
      return new ValueKey(plain, List.of(parts[1]));
    }

    private static CommandException malformed(String problem) {
      return new CommandException(
          ExitCode.USAGE, problem + "; correct it, or add --literal to use it as plain text");
    }
  }

  /**
   * The DHT key under which a value is stored.
   *
   * @param unvalidated the namespaces whose values this peer must accept without validation: the
   *     key's own namespace, or none if this peer has a validator for it
   */
  record ValueKey(Bytes bytes, List<String> unvalidated) {}

  @Override
  public void run() {
    throw new CommandLine.ParameterException(
        spec.commandLine(),
        "specify a subcommand: find-peer, find-providers, provide, get, put or table");
  }

  @Command(name = "find-peer", description = "Look up the addresses of a peer.")
  int findPeer(
      @Parameters(paramLabel = "PEERID", description = "The peer to look up.") String peer,
      @Mixin DhtSession session) {
    var target = peerId(peer);
    return session.run(
        (dht, live, output) -> {
          var found = dht.findPeer(target).runWith(Sink.headOption(), live.peer().system());
          var addresses = await(found, "the lookup").map(Located::addresses).orElse(List.of());
          output.event(
              JsonFields.event("peer")
                  .put("peerId", peer)
                  .put("addresses", addresses.stream().map(Multiaddr::toString).toList()),
              () ->
                  addresses.isEmpty()
                      ? "no addresses found for " + peer
                      : String.join(
                          System.lineSeparator(),
                          addresses.stream()
                              .map(address -> address.withPeerId(target).toString())
                              .toList()));
          return addresses.isEmpty() ? ExitCode.FAILED : ExitCode.OK;
        });
  }

  @Command(
      name = "provide",
      description =
          "Announce this peer as a provider of some content, and keep running until interrupted.")
  int provide(
      @Parameters(paramLabel = "NAME", description = NAME_HELP) String name,
      @Mixin KeyParser keys,
      @Mixin DhtSession session) {
    var key = keys.contentKey(name);
    return session.run(
        (dht, live, output) -> {
          int stored = await(dht.provide(key), "providing");
          output.event(
              JsonFields.event("provided").put("name", name).put("told", stored),
              () ->
                  stored == 0
                      ? "no server has stored the provider record; it is announced again once this"
                          + " peer has an address (see --listen and --static-relay); press Ctrl-C"
                          + " to stop"
                      : stored
                          + " peers stored the provider record of "
                          + live.peer().id()
                          + "; press Ctrl-C to stop");
          awaitShutdown();
          return ExitCode.OK;
        });
  }

  @Command(name = "find-providers", description = "Look up the providers of some content.")
  int findProviders(
      @Parameters(paramLabel = "NAME", description = NAME_HELP) String name,
      @Option(
              names = "--count",
              paramLabel = "N",
              defaultValue = "20",
              description = "Maximum number of providers (default: ${DEFAULT-VALUE}).")
          int count,
      @Mixin KeyParser keys,
      @Mixin DhtSession session) {
    if (count < 1) {
      throw new CommandException(ExitCode.USAGE, "--count must be at least 1");
    }
    var key = keys.contentKey(name);
    return session.run(
        (dht, live, output) -> {
          int found =
              await(
                  dht.findProviders(key, count)
                      .map(
                          provider -> {
                            var peer = provider.peer().toString();
                            output.event(
                                JsonFields.event("provider").put("peerId", peer), () -> peer);
                            return 1;
                          })
                      .runWith(Sink.fold(0, Integer::sum), live.peer().system()),
                  "the lookup");
          output.notice(
              JsonFields.event("providers").put("count", found),
              () -> found == 1 ? "1 provider found" : found + " providers found");
          return found > 0 ? ExitCode.OK : ExitCode.FAILED;
        });
  }

  @Command(name = "get", description = "Get the value of a key.")
  int get(
      @Parameters(paramLabel = "KEY", description = KEY_HELP) String key,
      @Option(
              names = "--output",
              paramLabel = "FILE",
              description = "Write the value to this file.")
          @Nullable Path file,
      @Mixin KeyParser keys,
      @Mixin DhtSession session) {
    var parsed = keys.valueKey(key);
    return session.run(
        parsed.unvalidated(),
        (dht, live, output) -> {
          var value = await(dht.get(parsed.bytes()), "the lookup");
          if (file != null && value.isPresent()) {
            write(file, value.get());
          }
          output.event(
              JsonFields.event("value")
                  .put("key", key)
                  .put("value", value.map(Bytes::utf8).orElse(null))
                  .put("base64", value.map(DhtCommand::base64).orElse(null)),
              () -> value.map(bytes -> file == null ? bytes.utf8() : "").orElse("no value found"));
          return value.isEmpty() ? ExitCode.FAILED : ExitCode.OK;
        });
  }

  @Command(
      name = "put",
      description = "Store a value of at most 8 KiB (IPNS: 10 KiB). Servers keep it for two days.")
  int put(
      @Parameters(index = "0", paramLabel = "KEY", description = KEY_HELP) String key,
      @Parameters(index = "1", arity = "0..1", paramLabel = "VALUE", description = "The value.")
          @Nullable String value,
      @Option(names = "--file", paramLabel = "FILE", description = "Read the value from this file.")
          @Nullable Path file,
      @Mixin KeyParser keys,
      @Mixin DhtSession session) {
    if ((value == null) == (file == null)) {
      throw new CommandException(ExitCode.USAGE, "specify either VALUE or --file");
    }
    var bytes = file == null ? Bytes.utf8(String.valueOf(value)) : ValueFile.read(file);
    var parsed = keys.valueKey(key);
    return session.run(
        parsed.unvalidated(),
        (dht, live, output) -> {
          int stored = await(dht.put(parsed.bytes(), bytes), "storing");
          output.event(
              JsonFields.event("stored").put("key", key).put("took", stored),
              () -> stored + " peers stored the value");
          return ExitCode.OK;
        });
  }

  @Command(name = "table", description = "Join the DHT and print the resulting routing table.")
  int table(@Mixin DhtSession session) {
    return session.run(
        (dht, live, output) -> {
          await(dht.nearest(live.peer().id().bytes()), "joining the DHT");
          var table = await(dht.table(), "reading the routing table");
          for (int shared = 0; shared < table.size(); shared++) {
            int bits = shared;
            for (var peer : table.get(shared)) {
              output.event(
                  JsonFields.event("server").put("sharedBits", bits).put("peerId", peer.toString()),
                  () -> String.format(Locale.ROOT, "%3d  %s", bits, peer));
            }
          }
          return ExitCode.OK;
        });
  }

  private static <T> T await(CompletionStage<T> future, String operation) {
    return CommandFutures.await(future, operation, TIMEOUT_S);
  }

  private static void awaitShutdown() {
    try {
      new CountDownLatch(1).await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static PeerId peerId(String text) {
    try {
      return PeerId.parse(text);
    } catch (MalformedException e) {
      throw new CommandException(
          ExitCode.USAGE, text + " is not a valid PeerId: " + e.getMessage(), e);
    }
  }

  private static String base64(Bytes value) {
    return Base64.getEncoder().encodeToString(value.toArray());
  }

  private static void write(Path file, Bytes value) {
    try {
      Files.write(file, value.toArray());
    } catch (IOException e) {
      throw new CommandException(ExitCode.FAILED, "cannot write " + file + ": " + e, e);
    }
  }
}
