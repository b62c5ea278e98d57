package io.kaiku.app.command;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.TimeConverter;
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

/** Looks up peers and providers through the peerstore, mDNS and the DHT. */
@Command(
    name = "discover",
    description = {
      "Look up a peer, or the providers of some content, with mDNS and in the DHT of a seed.",
      "Without TARGET, list the peers on the local network."
    },
    footer = {
      "",
      "Examples: kaiku discover",
      "          kaiku discover 12D3KooW… --seed eu-1.example.org:4001"
    })
public final class DiscoverCommand implements Callable<Integer> {
  private static final long TIMEOUT_S = 10;
  private static final Duration RETRY_INTERVAL = Duration.ofMillis(500);

  /** The longest delay of Pekko's scheduler. */
  private static final Duration MAX_WAIT = Duration.ofDays(248);

  @Parameters(
      arity = "0..1",
      paramLabel = "TARGET",
      description = "A PeerId, or the name of content that peers provide in the DHT.")
  private @Nullable String target;

  @Option(
      names = "--wait",
      converter = TimeConverter.Seconds.class,
      paramLabel = "SECONDS",
      defaultValue = "5",
      description = "Maximum time to search (default: ${DEFAULT-VALUE}).")
  private Duration wait = Duration.ZERO;

  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public Integer call() {
    if (wait.toMillis() < 1) {
      throw new CommandException(ExitCode.USAGE, "--wait must be at least 1ms");
    } else if (wait.compareTo(MAX_WAIT) > 0) {
      throw new CommandException(
          ExitCode.USAGE, "--wait must be at most " + MAX_WAIT.toDays() + "d");
    }
    var output = outputOptions.output();
    var builder = options.builder(CommandPeer.LOOPBACK);
    if (target == null || !options.hasProxy()) {
      builder.lan(true);
    }
    if (options.hasSeeds() && !options.hasDhtMode()) {
      builder.dhtClient();
    }
    try (var live = CommandPeer.start(builder)) {
      if (output.isJson()) {
        live.announce(output, true);
      }
      if (options.hasSeeds()) {
        var unused =
            CommandFutures.await(
                live.peer().seeded(), "connecting to a seed", live.dialTimeoutS(TIMEOUT_S));
      }
      int count =
          CommandFutures.await(
              results(live.peer())
                  .takeWithin(wait)
                  .map(located -> print(located, output))
                  .runWith(Sink.fold(0, Integer::sum), live.peer().system()),
              "the lookup",
              wait.toSeconds() + TIMEOUT_S);
      output.notice(
          JsonFields.event("discovered").put("count", count),
          () ->
              switch (count) {
                case 0 -> "no peers found";
                case 1 -> "1 result";
                default -> count + " results";
              });
      return count == 0 ? ExitCode.FAILED : ExitCode.OK;
    }
  }

  /**
   * Repeats the lookup indefinitely and emits each distinct result, because other sources may find
   * a peer later.
   */
  private Source<Located, NotUsed> results(Peer peer) {
    Function<Peer, Source<Located, NotUsed>> search = search();
    Set<Located> seen = new HashSet<>(); // accessed only by the stream
    return Source.tick(Duration.ZERO, RETRY_INTERVAL, peer)
        .flatMapConcat(search::apply)
        .filter(seen::add)
        .mapMaterializedValue(ticks -> NotUsed.getInstance());
  }

  private Function<Peer, Source<Located, NotUsed>> search() {
    String query = target;
    if (query == null) {
      return peer -> Source.from(peer.lan());
    }
    try {
      PeerId id = PeerId.parse(query);
      return peer -> peer.find(id);
    } catch (MalformedException e) {
      return peer -> peer.find(query);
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
