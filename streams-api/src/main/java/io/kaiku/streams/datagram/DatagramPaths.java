package io.kaiku.streams.datagram;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.PendingDial;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.node.swarm.Swarm;
import io.kaiku.swarm.peers.KnownAddress;
import io.kaiku.swarm.peers.PeerInfo;
import java.net.InetAddress;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/**
 * Chooses the connection of a datagram flow. Only QUIC can drop a late datagram instead of delaying
 * those behind it, so a peer that is connected in another way is dialed once more. Thread-safe.
 */
public final class DatagramPaths {
  private static final long MIN_WAIT_MS = 1_000;
  private static final int DIAL_ROUND_TRIPS = 4;
  private static final long RETRY_MS = 60_000;

  private final PeerHandle handle;
  private final long minWaitMs;

  /**
   * The dials that are running or have recently failed, so that a blocked path delays only the
   * first flow.
   */
  private final Map<PeerId, CompletableFuture<?>> dials = new ConcurrentHashMap<>();

  /** Creates the instance of a peer. */
  public DatagramPaths(PeerHandle handle) {
    this(handle, MIN_WAIT_MS);
  }

  DatagramPaths(PeerHandle handle, long minWaitMs) {
    this.handle = handle;
    this.minWaitMs = minWaitMs;
  }

  /** Returns the best of some connections to one peer, which are in order of preference. */
  public static Optional<Connection> bestOf(List<Connection> connections) {
    return connections.stream()
        .min(
            Comparator.comparing(Connection::relayed)
                .thenComparing(connection -> !isQuic(connection)));
  }

  private static boolean isQuic(Connection connection) {
    return !connection.relayed() && isQuic(connection.remoteAddress());
  }

  private static boolean isQuic(Multiaddr address) {
    return address.has(Protocol.QUIC_V1)
        && !address.has(Protocol.WEBTRANSPORT)
        && !address.has(Protocol.P2P_CIRCUIT);
  }

  /**
   * Opens the control substream of a flow.
   *
   * @param identified completes when the addresses of the peer are known, once it is connected
   */
  public CompletionStage<Substream> open(PeerId peer, Supplier<CompletionStage<?>> identified) {
    Swarm swarm = handle.swarm();
    return swarm
        .dial(peer)
        .thenCompose(
            first ->
                first.relayed()
                    ? swarm.upgraded(peer).thenApply(done -> first)
                    : CompletableFuture.completedFuture(first))
        .thenCompose(first -> addQuic(bestOf(swarm.connections(peer)).orElse(first), identified))
        .thenCompose(
            done ->
                bestOf(swarm.connections(peer))
                    .filter(DatagramPaths::isQuic)
                    .map(
                        quic ->
                            swarm
                                .openOn(quic, DatagramProtocols.CONTROL)
                                .exceptionallyCompose(
                                    closed -> swarm.open(peer, List.of(DatagramProtocols.CONTROL))))
                    .orElseGet(() -> swarm.open(peer, List.of(DatagramProtocols.CONTROL))));
  }

  /** Returns a stage that never fails. */
  private CompletionStage<?> addQuic(Connection existing, Supplier<CompletionStage<?>> identified) {
    if (isQuic(existing) || existing.relayed() || handle.swarm().stunPorts().isEmpty()) {
      return CompletableFuture.completedFuture(false);
    }
    PeerId peer = existing.remotePeer();
    var own = new CompletableFuture<Boolean>();
    CompletableFuture<?> running = dials.putIfAbsent(peer, own);
    if (running != null) {
      return running;
    }
    var unused =
        identified
            .get()
            .thenCompose(done -> handle.peerstore().ask((store, nowMs) -> store.info(peer, nowMs)))
            .thenCompose(
                info ->
                    dial(
                        existing,
                        info.map(DatagramPaths::addressesOf).orElse(List.of()),
                        () -> own.complete(false)))
            .whenComplete(
                (connection, failure) -> {
                  if (failure == null) {
                    dials.remove(peer);
                  } else {
                    var unusedAlarm =
                        handle.tools().alarms().in(RETRY_MS, () -> dials.remove(peer));
                  }
                  own.complete(failure == null);
                });
    return own;
  }

  /** Returns the addresses of a peer that runs Kaiku, and otherwise none. */
  private static List<Multiaddr> addressesOf(PeerInfo peer) {
    return peer.software().agentVersion().startsWith("kaiku/")
        ? peer.addresses().stream().map(KnownAddress::address).toList()
        : List.of();
  }

  /**
   * Dials only the host that is connected already, so the peer learns nothing new and cannot direct
   * the dial elsewhere.
   *
   * @param onSlow runs when flows should wait no longer; the dial goes on, for later flows
   */
  private CompletionStage<Connection> dial(
      Connection existing, List<Multiaddr> announced, Runnable onSlow) {
    Optional<InetAddress> host = existing.remoteAddress().ip();
    Optional<Multiaddr> address =
        announced.stream()
            .filter(DatagramPaths::isQuic)
            .min(Comparator.comparing(candidate -> !candidate.ip().equals(host)))
            .flatMap(
                quic ->
                    host.map(
                        ip -> Multiaddr.of(ip, Protocol.UDP, quic.port(Protocol.UDP).orElse(0))))
            .map(udp -> udp.encapsulate(Multiaddr.of("/quic-v1")))
            .filter(handle.swarm()::isRanked);
    if (address.isEmpty()) {
      return CompletableFuture.failedFuture(new SwarmException.NotConnected(existing.remotePeer()));
    }
    PendingDial pending =
        handle.swarm().dial(Dial.to(address.get()).expecting(existing.remotePeer()));
    long timeoutMs =
        minWaitMs + DIAL_ROUND_TRIPS * Math.max(0, existing.stats().rttNanos()) / 1_000_000;
    var deadline = handle.tools().alarms().in(timeoutMs, onSlow);
    return pending.connection().whenComplete((connection, failure) -> deadline.close());
  }
}
