package io.kaiku.app.command;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Located;
import io.kaiku.streams.Peer;
import java.time.Duration;
import java.util.HashSet;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Function;
import org.apache.pekko.NotUsed;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Finds peers by whatever exists. */
@Command(
    name = "discover",
    description = {
      "Find where a peer is, or who has something, on the local network and in the DHT of a seed.",
      "Without a name: show who is on the local network."
    },
    footer = {
      "",
      "Examples: kaiku discover",
      "          kaiku discover 12D3KooW… --seed eu-1.example.org:4001"
    })
public final class DiscoverCommand implements Callable<Integer> {
  private static final long ANSWER_S = 10;
  private static final Duration LOOK_AGAIN = Duration.ofMillis(500);

  @Parameters(
      arity = "0..1",
      paramLabel = "WHO",
      description = "A PeerId, or the name of something that peers provide in the DHT.")
  private @Nullable String who;

  @Option(
      names = "--wait",
      paramLabel = "SECONDS",
      defaultValue = "5",
      description = "How long to look at most (default: ${DEFAULT-VALUE}).")
  private int waitSeconds;

  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final OutputOptions console = new OutputOptions();

  @Override
  public Integer call() {
    if (waitSeconds < 1) {
      throw new CommandException(ExitCode.USAGE, "--wait is at least 1 second");
    }
    var output = console.output();
    var builder = options.peer(CommandPeer.LOOPBACK).lan(true);
    if (options.hasSeeds() && !options.isInDht()) {
      builder.dht(false);
    }
    try (var live = CommandPeer.start(builder)) {
      if (output.isJson()) {
        live.announce(output, true);
      }
      if (options.hasSeeds()) {
        var unused = CommandFutures.await(live.peer().seeded(), "joining", ANSWER_S);
      }
      int count =
          CommandFutures.await(
              found(live.peer())
                  .takeWithin(Duration.ofSeconds(waitSeconds))
                  .map(located -> print(located, output))
                  .runWith(Sink.fold(0, Integer::sum), live.peer().system()),
              "the search",
              waitSeconds + ANSWER_S);
      output.notice(
          JsonFields.event("discovered").put("count", count),
          () ->
              switch (count) {
                case 0 -> "nobody was found";
                case 1 -> "1 answer";
                default -> count + " answers";
              });
      return count == 0 ? ExitCode.FAILED : ExitCode.OK;
    }
  }

  /** Until the time is up, for a peer may be found in several ways, and later. */
  private Source<Located, NotUsed> found(Peer peer) {
    Function<Peer, Source<Located, NotUsed>> search = search();
    Set<Located> told = new HashSet<>(); // only for the stream
    return Source.tick(Duration.ZERO, LOOK_AGAIN, peer)
        .flatMapConcat(search::apply)
        .filter(told::add)
        .mapMaterializedValue(ticks -> NotUsed.getInstance());
  }

  private Function<Peer, Source<Located, NotUsed>> search() {
    String sought = who;
    if (sought == null) {
      return peer -> Source.from(peer.lan());
    }
    try {
      PeerId id = PeerId.parse(sought);
      return peer -> peer.find(id);
    } catch (MalformedException e) {
      return peer -> peer.find(sought);
    }
  }

  private static int print(Located located, Output output) {
    var addresses =
        located.addresses().stream()
            .map(address -> address.withPeerId(located.peer()).toString())
            .toList();
    output.event(
        JsonFields.event("located")
            .put("peerId", located.peer().toString())
            .put("addresses", addresses)
            .put("by", located.by()),
        () ->
            String.format(
                Locale.ROOT,
                "%-12s %s",
                located.by(),
                addresses.isEmpty() ? located.peer() : String.join(" ", addresses)));
    return 1;
  }
}
