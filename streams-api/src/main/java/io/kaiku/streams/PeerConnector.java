package io.kaiku.streams;

import io.kaiku.identify.actor.IdentifyModule;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.streams.datagram.DatagramPaths;
import io.kaiku.streams.datagram.DatagramProtocols;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.peer.PeerRuntime;
import io.kaiku.swarm.peers.Provenance;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;

/** Opens connections and substreams, and falls back on peer routing if a peer is unreachable. */
final class PeerConnector {
  private final PeerHandle handle;
  private final IdentifyModule identify;
  private final ActorSystem<?> system;
  private final Routing<PeerId> routing;
  private final DatagramPaths datagramPaths;

  PeerConnector(PeerRuntime runtime, Routing<PeerId> routing) {
    this.handle = runtime.handle();
    this.identify = runtime.protocols().identify();
    this.system = runtime.system();
    this.routing = routing;
    this.datagramPaths = new DatagramPaths(handle);
  }

  /** Dials a peer by its ID. */
  CompletionStage<Connection> dial(PeerId peer) {
    return withRouting(peer, () -> handle.swarm().dial(peer));
  }

  /**
   * Completes when a dial has succeeded and the remote peer has accepted the connection.
   *
   * @param target names the peer or address in a failure
   */
  CompletionStage<PeerId> connect(CompletionStage<Connection> dial, String target) {
    return ApiFutures.translated(
        dial.thenCompose(this::awaitAcceptance),
        cause -> new KaikuException.Unreachable(target, cause));
  }

  /** Opens a substream, and wraps it in an API type. */
  <T> CompletionStage<T> open(PeerId peer, List<String> protocols, Function<Substream, T> wrap) {
    return ApiFutures.translated(
        withRouting(peer, () -> handle.swarm().open(peer, protocols)).thenApply(wrap),
        cause -> new KaikuException.SubstreamFailed(peer, protocols, cause));
  }

  CompletionStage<PeerSubstream> openIdempotent(PeerId peer, String protocol) {
    return ApiFutures.translated(
        withRouting(peer, () -> handle.swarm().openAhead(peer, protocol, true))
            .thenApply(PeerSubstream::new),
        cause -> new KaikuException.SubstreamFailed(peer, List.of(protocol), cause));
  }

  /** Opens the control substream of a datagram flow, over QUIC if both peers have it. */
  <T> CompletionStage<T> openForDatagrams(PeerId peer, Function<Substream, T> wrap) {
    return ApiFutures.translated(
        withRouting(peer, () -> datagramPaths.open(peer, () -> awaitIdentify(peer)))
            .thenApply(wrap),
        cause ->
            new KaikuException.SubstreamFailed(peer, List.of(DatagramProtocols.CONTROL), cause));
  }

  private CompletionStage<?> awaitIdentify(PeerId peer) {
    return handle.swarm().peer(peer).filter(PeerState::identified).isPresent()
        ? CompletableFuture.completedStage(peer)
        : identify.identify(handle, peer);
  }

  /** Opens a substream on any connection, including a limited one. */
  CompletionStage<PeerSubstream> openLimited(PeerId peer, List<String> protocols) {
    return ApiFutures.translated(
        dial(peer)
            .thenCompose(connection -> handle.swarm().openConnected(peer, protocols))
            .thenApply(PeerSubstream::new),
        cause -> new KaikuException.SubstreamFailed(peer, protocols, cause));
  }

  /**
   * Runs an operation that dials a peer. If the peer is unreachable, repeats it for each result of
   * the routing until one reaches the peer, and otherwise returns the original failure.
   */
  private <T> CompletionStage<T> withRouting(PeerId peer, Supplier<CompletionStage<T>> operation) {
    CompletionStage<T> first = operation.get();
    return first.exceptionallyCompose(
        cause ->
            isUnreachable(cause)
                ? routing
                    .find(peer)
                    .onErrorComplete()
                    .filter(located -> !located.addresses().isEmpty())
                    .mapAsync(1, located -> retryAt(located, operation))
                    .mapConcat(outcome -> outcome)
                    .concat(Source.single(first))
                    .runWith(Sink.head(), system)
                    .thenCompose(Function.identity())
                : first);
  }

  /** Stores the addresses and retries. The result is empty if the peer is still unreachable. */
  private <T> CompletionStage<List<CompletionStage<T>>> retryAt(
      Located located, Supplier<CompletionStage<T>> operation) {
    handle
        .peerstore()
        .update(
            (store, nowMs) ->
                store.add(located.peer(), located.addresses(), Provenance.PEER_EXCHANGE, nowMs));
    CompletionStage<T> retry = operation.get();
    return retry.handle(
        (result, failure) ->
            failure != null && isUnreachable(failure) ? List.of() : List.of(retry));
  }

  private static boolean isUnreachable(Throwable cause) {
    return SwarmException.causeOf(cause) instanceof SwarmException.DialFailed;
  }

  /**
   * Waits for an identify or ping response, because a remote peer rejects a connection only after
   * the handshake. If this connection closes, another one to the same peer will do: after
   * simultaneous dials, only one of the two survives.
   */
  private CompletionStage<PeerId> awaitAcceptance(Connection dialed) {
    PeerId peer = dialed.remotePeer();
    if (handle.swarm().peer(peer).filter(PeerState::identified).isPresent()) {
      return CompletableFuture.completedStage(peer);
    }
    return identify
        .identify(handle, peer)
        .thenApply(response -> peer)
        .exceptionallyCompose(noIdentify -> dialed.ping().thenApply(rtt -> peer))
        .exceptionallyCompose(
            closed ->
                handle.swarm().peer(peer).stream()
                    .flatMap(state -> state.connections().stream())
                    .filter(connection -> connection.id() != dialed.id())
                    .findFirst()
                    .map(connection -> connection.ping().thenApply(rtt -> peer))
                    .orElse(CompletableFuture.failedStage(closed)));
  }
}
