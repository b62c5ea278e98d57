package io.kaiku.app.command;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.admin.AdminCaOptions;
import io.kaiku.app.admin.ReachabilityReport;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.TimeConverter;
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

/** Joins a network and lists its peers. */
@Command(
    name = "peers",
    description = "Join the network of a seed and list its peers.",
    footer = {"", "Example: kaiku peers --seed eu-1.example.org:4001"})
public final class PeersCommand implements Callable<Integer> {
  private static final long TIMEOUT_S = 10;
  private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  /** How long the list of peers must stay unchanged before discovery is considered complete. */
  private static final long QUIET_NANOS = TimeUnit.MILLISECONDS.toNanos(1_500);

  @Option(
      names = "--wait",
      converter = TimeConverter.Seconds.class,
      paramLabel = "SECONDS",
      defaultValue = "5",
      description = "Maximum time to discover peers (default: ${DEFAULT-VALUE}).")
  private Duration wait = Duration.ZERO;

  @Option(
      names = "--explain",
      paramLabel = "PEER",
      description =
          "Connect to this PeerId and explain each dialing decision, with its success probability"
              + " and evidence.")
  private @Nullable String explainPeer;

  @Option(
      names = "--admin",
      paramLabel = "[HOST:]PORT",
      description =
          "With --explain: show the decisions of the running node with this admin address.")
  private @Nullable String admin;

  @Option(
      names = "--admin-token-file",
      paramLabel = "FILE",
      description = "With --admin: file with a token of that node, if it requires one for reading.")
  private @Nullable Path tokenFile;

  @Mixin private final AdminCaOptions authorities = new AdminCaOptions();
  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public Integer call() {
    PeerId target = explainPeer == null ? null : peerId(explainPeer);
    if (target != null && admin != null) {
      return explain(
          ReachabilityReport.decisions(admin, options.hasProxy(), authorities, tokenFile, target));
    }
    if (!options.hasSeeds()) {
      throw new CommandException(
          ExitCode.USAGE, "no peer to query; specify a running peer with --seed");
    }
    if (wait.toMillis() < 1) {
      throw new CommandException(ExitCode.USAGE, "--wait must be at least 1ms");
    }
    var output = outputOptions.output();
    try (var live =
        CommandPeer.start(
            target == null ? options.builder() : options.builder(CommandPeer.ALL_INTERFACES))) {
      if (output.isJson()) {
        live.announce(output, true);
      }
      var unused =
          CommandFutures.await(
              live.peer().seeded(), "connecting to a seed", live.dialTimeoutS(TIMEOUT_S));
      var peers = discoverPeers(live.peer());
      if (target != null) {
        var reach = live.peer().reach();
        var connected =
            live.peer()
                .connect(target)
                .thenCompose(reach::direct)
                .exceptionally(unreachable -> false);
        var unusedPath = CommandFutures.await(connected, "connecting to the peer", 6 * TIMEOUT_S);
        return explain(ReachabilityReport.decisions(reach, target));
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
      throw new CommandException(ExitCode.USAGE, "--explain needs a PeerId: " + e.getMessage(), e);
    }
  }

  private int explain(List<JsonNode> decisions) {
    if (decisions.isEmpty()) {
      throw new CommandException(
          ExitCode.FAILED,
          "no dialing decisions are recorded for "
              + explainPeer
              + ": its connection is inbound, or it has no known address");
    }
    for (JsonNode decision : decisions) {
      var fields = JsonFields.event("decision");
      decision.properties().forEach(field -> fields.put(field.getKey(), field.getValue()));
      outputOptions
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

  private List<RemotePeer> discoverPeers(Peer peer) {
    long start = System.nanoTime();
    long lastChange = start;
    var known = peers(peer);
    for (long now = start;
        now - start < TimeUnit.NANOSECONDS.convert(wait) && now - lastChange < QUIET_NANOS;
        now = System.nanoTime()) {
      LockSupport.parkNanos(POLL_NANOS);
      var latest = peers(peer);
      if (!labels(known).equals(labels(latest))) {
        lastChange = now;
      }
      known = latest;
    }
    return known;
  }

  private static List<RemotePeer> peers(Peer peer) {
    return CommandFutures.await(peer.peers(), "reading the peerstore", TIMEOUT_S);
  }

  private static Map<PeerId, RemotePeer.Labels> labels(List<RemotePeer> peers) {
    return peers.stream().collect(Collectors.toMap(RemotePeer::id, RemotePeer::labels));
  }

  /**
   * Pings all connected peers concurrently. Each future yields the RTT in milliseconds, or null if
   * the ping was lost.
   */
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
                .completeOnTimeout(null, TIMEOUT_S, TimeUnit.SECONDS));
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
