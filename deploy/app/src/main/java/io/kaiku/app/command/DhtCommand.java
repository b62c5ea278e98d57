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

/** Finds and stores things in the DHT. */
@Command(
    name = "dht",
    description = "Find peers, values and providers in the DHT, and store values there.",
    footer = {
      "",
      "Examples: kaiku dht find-peer 12D3KooW… --seed eu-1.example.org:4001",
      "          kaiku dht put /text/greeting 'good morning' --seed eu-1.example.org:4001"
    })
public final class DhtCommand implements Runnable {
  private static final long ANSWER_S = 60;
  private static final String NAME = "A CID, or any other text, whose SHA-256 is then the key.";
  private static final String KEY = "Such as /text/greeting, /pk/PEERID or /ipns/NAME.";

  @Spec private CommandSpec spec = CommandSpec.create();

  /** What each of the commands needs. */
  static final class Joining {
    @Option(names = "--steps", description = "Tell on stderr who is asked, and who answers.")
    private boolean steps;

    @Mixin private final PeerOptions options = new PeerOptions();
    @Mixin private final OutputOptions console = new OutputOptions();

    /** What is to be done with the DHT. */
    @FunctionalInterface
    interface Use {
      int of(Dht dht, CommandPeer live, Output output);
    }

    /** Leaves it to the servers to validate the values of these namespaces. */
    int use(List<String> unvalidated, Use what) {
      return use(options.peer().openNamespaces(unvalidated), what);
    }

    int use(Use what) {
      return use(options.peer(), what);
    }

    private int use(PeerBuilder builder, Use what) {
      if (!options.hasSeeds()) {
        throw new CommandException(
            ExitCode.USAGE, "there is nobody to ask; name a server of the DHT with --seed");
      }
      var output = console.output();
      try (var live = CommandPeer.start(options.isInDht() ? builder : builder.dht(false))) {
        if (output.isJson()) {
          live.announce(output, true);
        }
        var unused = CommandFutures.await(live.peer().seeded(), "joining", ANSWER_S);
        var dht = live.peer().dht();
        return what.of(steps ? dht.watchedBy(Joining::tell) : dht, live, output);
      }
    }

    private static void tell(Dht.Step step) {
      System.err.println(
          String.format(
              Locale.ROOT,
              "%-8s %s%s",
              step.what().name().toLowerCase(Locale.ROOT),
              step.peer(),
              step.what() == Dht.Step.What.ANSWERED ? " names " + step.closer() : ""));
    }
  }

  /** Turns the key arguments into bytes. */
  static final class KeyForm {
    private static final Pattern LIKE_A_CID = Pattern.compile("(Qm|baf)\\w{40,}");

    @Option(
        names = "--literal",
        description = "Use the argument as plain text, even if it is a CID or ends in a PeerId.")
    private boolean literal;

    Bytes contentKey(String name) {
      Bytes hashed = Dht.keyOf(name);
      Bytes key = literal ? hashed : Dht.contentKey(name);
      if (!literal && key.equals(hashed) && LIKE_A_CID.matcher(name).matches()) {
        System.err.println("kaiku: " + name + " is not a valid CID; using it as plain text");
      }
      return key;
    }

    ValueKey valueKey(String text) {
      var parts = text.split("/", 3);
      if (parts.length < 3 || !parts[0].isEmpty()) {
        throw new CommandException(ExitCode.USAGE, "a key is like /text/greeting, not " + text);
      }
      Bytes plain = Bytes.utf8(text);
      Bytes key = literal ? plain : Dht.valueKey(text);
      if (!key.equals(plain)) {
        return new ValueKey(key, List.of());
      }
      if (!literal && List.of("pk", "peer").contains(parts[1])) {
        var unused = peerId(parts[2]); // throws, and names what is wrong with it
      }
      if (!literal && parts[1].equals("ipns")) {
        System.err.println("kaiku: " + parts[2] + " is not an IPNS name; using it as plain text");
      }
      return new ValueKey(plain, List.of(parts[1]));
    }
  }

  /**
   * The key of a value.
   *
   * @param unvalidated its namespace, unless this peer knows how to validate its values
   */
  record ValueKey(Bytes bytes, List<String> unvalidated) {}

  @Override
  public void run() {
    throw new CommandLine.ParameterException(
        spec.commandLine(), "say find-peer, find-providers, provide, get, put or table");
  }

  @Command(name = "find-peer", description = "Find where a peer can be dialed.")
  int findPeer(
      @Parameters(paramLabel = "PEERID", description = "Who is sought.") String peer,
      @Mixin Joining joining) {
    var sought = peerId(peer);
    return joining.use(
        (dht, live, output) -> {
          var found = dht.findPeer(sought).runWith(Sink.headOption(), live.peer().system());
          var addresses = await(found, "the search").map(Located::addresses).orElse(List.of());
          output.event(
              JsonFields.event("peer")
                  .put("peerId", peer)
                  .put("addresses", addresses.stream().map(Multiaddr::toString).toList()),
              () ->
                  addresses.isEmpty()
                      ? "nobody knows " + peer
                      : String.join(
                          System.lineSeparator(),
                          addresses.stream()
                              .map(address -> address.withPeerId(sought).toString())
                              .toList()));
          return addresses.isEmpty() ? ExitCode.FAILED : ExitCode.OK;
        });
  }

  @Command(
      name = "provide",
      description = "Say that this peer has something, and be there for it until told to end.")
  int provide(
      @Parameters(paramLabel = "NAME", description = NAME) String name,
      @Mixin KeyForm form,
      @Mixin Joining joining) {
    var key = form.contentKey(name);
    return joining.use(
        (dht, live, output) -> {
          int told = await(dht.provide(key), "providing");
          output.event(
              JsonFields.event("provided").put("name", name).put("told", told),
              () ->
                  told == 0
                      ? "no server has stored the record; it is announced again once this peer has"
                          + " an address (see --listen and --via); Ctrl-C ends that"
                      : told
                          + " peers know that "
                          + live.peer().id()
                          + " has it; Ctrl-C ends that");
          awaitEnd();
          return ExitCode.OK;
        });
  }

  @Command(name = "find-providers", description = "Find who has something.")
  int findProviders(
      @Parameters(paramLabel = "NAME", description = NAME) String name,
      @Option(
              names = "--count",
              paramLabel = "N",
              defaultValue = "20",
              description = "So many at most (default: ${DEFAULT-VALUE}).")
          int count,
      @Mixin KeyForm form,
      @Mixin Joining joining) {
    if (count < 1) {
      throw new CommandException(ExitCode.USAGE, "--count is at least 1");
    }
    var key = form.contentKey(name);
    return joining.use(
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
                  "the search");
          output.notice(
              JsonFields.event("providers").put("count", found),
              () -> found == 1 ? "1 peer has it" : found + " peers have it");
          return found > 0 ? ExitCode.OK : ExitCode.FAILED;
        });
  }

  @Command(name = "get", description = "Get the value of a key.")
  int get(
      @Parameters(paramLabel = "KEY", description = KEY) String key,
      @Option(
              names = "--output",
              paramLabel = "FILE",
              description = "Write the value to this file.")
          @Nullable Path file,
      @Mixin KeyForm form,
      @Mixin Joining joining) {
    var parsed = form.valueKey(key);
    return joining.use(
        parsed.unvalidated(),
        (dht, live, output) -> {
          var value = await(dht.get(parsed.bytes()), "the search");
          if (file != null && value.isPresent()) {
            write(file, value.get());
          }
          output.event(
              JsonFields.event("value")
                  .put("key", key)
                  .put("value", value.map(Bytes::utf8).orElse(null))
                  .put("base64", value.map(DhtCommand::base64).orElse(null)),
              () ->
                  value.map(bytes -> file == null ? bytes.utf8() : "").orElse("there is no value"));
          return value.isEmpty() ? ExitCode.FAILED : ExitCode.OK;
        });
  }

  @Command(
      name = "put",
      description =
          "Store a value of at most 8 KiB (IPNS: 10 KiB), which others keep for two days.")
  int put(
      @Parameters(index = "0", paramLabel = "KEY", description = KEY) String key,
      @Parameters(index = "1", arity = "0..1", paramLabel = "VALUE", description = "The value.")
          @Nullable String value,
      @Option(names = "--file", paramLabel = "FILE", description = "The value is in this file.")
          @Nullable Path file,
      @Mixin KeyForm form,
      @Mixin Joining joining) {
    if ((value == null) == (file == null)) {
      throw new CommandException(ExitCode.USAGE, "name a VALUE, or a --file that has it");
    }
    var bytes = file == null ? Bytes.utf8(String.valueOf(value)) : read(file);
    var parsed = form.valueKey(key);
    return joining.use(
        parsed.unvalidated(),
        (dht, live, output) -> {
          int took = await(dht.put(parsed.bytes(), bytes), "storing");
          output.event(
              JsonFields.event("stored").put("key", key).put("took", took),
              () ->
                  took == 0
                      ? "nobody took it: the servers may not know its namespace, or have a better"
                          + " value"
                      : took + " peers have it");
          return took == 0 ? ExitCode.FAILED : ExitCode.OK;
        });
  }

  @Command(name = "table", description = "Show the servers that a peer knows once it has joined.")
  int table(@Mixin Joining joining) {
    return joining.use(
        (dht, live, output) -> {
          await(dht.nearest(live.peer().id().bytes()), "joining the DHT");
          var table = await(dht.table(), "reading the table");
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

  private static <T> T await(CompletionStage<T> stage, String what) {
    return CommandFutures.await(stage, what, ANSWER_S);
  }

  private static void awaitEnd() {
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
      throw new CommandException(ExitCode.USAGE, text + " is no PeerId: " + e.getMessage(), e);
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

  private static Bytes read(Path file) {
    try {
      return Bytes.wrap(Files.readAllBytes(file));
    } catch (IOException e) {
      throw new CommandException(
          ExitCode.USAGE, "the file " + file + " cannot be read; name another", e);
    }
  }
}
