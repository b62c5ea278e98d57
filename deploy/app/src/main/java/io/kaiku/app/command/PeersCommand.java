package io.kaiku.app.command;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.admin.ReachabilityReport;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Peer;
import io.kaiku.streams.RemotePeer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Joins a network and shows who is there. */
@Command(
    name = "peers",
    description = "Join the network of a seed and show the peers it has.",
    footer = {"", "Example: kaiku peers --seed eu-1.example.org:4001"})
public final class PeersCommand implements Callable<Integer> {
  private static final long ANSWER_S = 10;
  private static final long LOOK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  /** The picture is whole when nothing new was heard of for this long. */
  private static final long QUIET_NANOS = TimeUnit.MILLISECONDS.toNanos(1_500);

  @Option(
      names = "--wait",
      paramLabel = "SECONDS",
      defaultValue = "5",
      description = "How long to listen for peers at most (default: ${DEFAULT-VALUE}).")
  private int waitSeconds;

  @Option(
      names = "--why",
      paramLabel = "PEER",
      description = "Reach this PeerId, and show the odds and the evidence behind each decision.")
  private @Nullable String why;

  @Option(
      names = "--admin",
      paramLabel = "[HOST:]PORT",
      description = "With --why: show the decisions of the node that serves there.")
  private @Nullable String admin;

  @Option(
      names = "--admin-token-file",
      paramLabel = "FILE",
      description =
          "With --admin: the file with a token of that node, if it requires one for reading.")
  private @Nullable Path tokenFile;

  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final OutputOptions console = new OutputOptions();

  @Override
  public Integer call() {
    PeerId sought = why == null ? null : peerId(why);
    if (sought != null && admin != null) {
      return explain(ReachabilityReport.why(admin, tokenFile, sought));
    }
    if (!options.hasSeeds()) {
      throw new CommandException(
          ExitCode.USAGE, "there is nobody to ask; name a running peer with --seed");
    }
    if (waitSeconds < 1) {
      throw new CommandException(ExitCode.USAGE, "--wait is at least 1 second");
    }
    var output = console.output();
    try (var live =
        CommandPeer.start(sought == null ? options.peer() : options.peer(CommandPeer.ANYWHERE))) {
      if (output.isJson()) {
        live.announce(output, true);
      }
      var unused = CommandFutures.await(live.peer().seeded(), "joining", ANSWER_S);
      var peers = settled(live.peer());
      if (sought != null) {
        var reach = live.peer().reach();
        var over =
            live.peer()
                .connect(sought)
                .thenCompose(reach::direct)
                .exceptionally(unreachable -> false);
        var unusedPath = CommandFutures.await(over, "reaching it", 6 * ANSWER_S);
        return explain(ReachabilityReport.why(reach, sought));
      }
      var roundTrips = roundTrips(live.peer(), peers);
      for (var peer : peers) {
        var ping = roundTrips.get(peer.id());
        var rtt = ping == null ? null : ping.join();
        output.event(fields(peer, rtt), () -> text(peer, rtt));
      }
      output.notice(
          JsonFields.event("peers").put("count", peers.size()),
          () -> peers.size() + (peers.size() == 1 ? " peer" : " peers"));
      return ExitCode.OK;
    }
  }

  private static PeerId peerId(String text) {
    try {
      return PeerId.parse(text);
    } catch (MalformedException e) {
      throw new CommandException(ExitCode.USAGE, "--why needs a PeerId: " + e.getMessage(), e);
    }
  }

  private int explain(List<JsonNode> decisions) {
    if (decisions.isEmpty()) {
      throw new CommandException(
          ExitCode.FAILED,
          "nothing was decided about " + why + ": it has dialed us, or no address of it is known");
    }
    for (JsonNode decision : decisions) {
      var fields = JsonFields.event("decision");
      decision.properties().forEach(one -> fields.put(one.getKey(), one.getValue()));
      console
          .output()
          .event(
              fields,
              () ->
                  Instant.ofEpochMilli(decision.path("atMs").asLong())
                      + "  "
                      + decision.path("text").asText());
    }
    return ExitCode.OK;
  }

  private List<RemotePeer> settled(Peer peer) {
    long start = System.nanoTime();
    long since = start;
    var known = peers(peer);
    for (long now = start;
        now - start < TimeUnit.SECONDS.toNanos(waitSeconds) && now - since < QUIET_NANOS;
        now = System.nanoTime()) {
      LockSupport.parkNanos(LOOK_NANOS);
      var latest = peers(peer);
      if (!labels(known).equals(labels(latest))) {
        since = now;
      }
      known = latest;
    }
    return known;
  }

  private static List<RemotePeer> peers(Peer peer) {
    return CommandFutures.await(peer.peers(), "reading the peerstore", ANSWER_S);
  }

  private static Map<PeerId, RemotePeer.Labels> labels(List<RemotePeer> peers) {
    return peers.stream().collect(Collectors.toMap(RemotePeer::id, RemotePeer::labels));
  }

  /** One ping to each that is connected, all at the same time: milliseconds, or null if lost. */
  private static Map<PeerId, CompletableFuture<@Nullable Double>> roundTrips(
      Peer self, List<RemotePeer> peers) {
    var pings = new HashMap<PeerId, CompletableFuture<@Nullable Double>>();
    for (var peer : peers) {
      if (peer.connected()) {
        pings.put(
            peer.id(),
            self.ping(peer.id(), 1, Duration.ZERO, result -> {})
                .toCompletableFuture()
                .<@Nullable Double>thenApply(
                    summary ->
                        summary.answered() == 0 ? null : summary.times().p50().toNanos() / 1e6)
                .exceptionally(failure -> null)
                .completeOnTimeout(null, ANSWER_S, TimeUnit.SECONDS));
      }
    }
    return pings;
  }

  private static List<String> addresses(RemotePeer peer) {
    return peer.addresses().stream().map(Multiaddr::toString).toList();
  }

  private static JsonFields fields(RemotePeer peer, @Nullable Double rttMillis) {
    return JsonFields.event("peer")
        .put("peerId", peer.id().toString())
        .put("dataCentre", peer.labels().dataCentre())
        .put("connected", peer.connected())
        .put("agentVersion", peer.labels().agentVersion())
        .put("rttMillis", rttMillis)
        .put("addresses", addresses(peer))
        .put("protocols", peer.protocols());
  }

  private static String text(RemotePeer peer, @Nullable Double rttMillis) {
    return String.format(
        Locale.ROOT,
        "%s  %-8s %-10s %-18s %s",
        peer.id(),
        orDash(peer.labels().dataCentre()),
        rttMillis == null ? "-" : String.format(Locale.ROOT, "%.2f ms", rttMillis),
        orDash(peer.labels().agentVersion()),
        String.join(" ", addresses(peer)));
  }

  private static String orDash(String text) {
    return text.isEmpty() ? "-" : text;
  }
}
