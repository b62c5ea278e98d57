package io.kaiku.resume;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.concurrent.DrainLoop;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.protocol.PeerFeed;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.swarm.RouteWatcher;
import io.kaiku.node.swarm.Swarm;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The resumable substreams between this peer and other PeerIds, on the connections of its swarm.
 * The peer advertises their protocol from the first use. Thread-safe.
 */
public final class PeerResumption {
  private final Swarm swarm;
  private final Function<PeerId, CompletionStage<?>> lookUp;
  private final ResumableStreams streams;
  private final RouteWatcher routes = new RouteWatcher();
  private final DrainLoop changes = new DrainLoop(this::onPeersChanged);

  // The substreams of one peer share these. A slow lookup must not hold up further dials.
  private final Map<PeerId, CompletableFuture<Object>> dials = new ConcurrentHashMap<>();
  private final Map<PeerId, CompletableFuture<Object>> lookups = new ConcurrentHashMap<>();

  private volatile @Nullable PeerFeed feed;

  /**
   * Creates the idle service.
   *
   * @param lookUp connects to a peer, and looks it up if its known addresses fail
   */
  public PeerResumption(
      ResumeSettings settings,
      Swarm swarm,
      Tools tools,
      Counters counters,
      Function<PeerId, CompletionStage<?>> lookUp) {
    this.swarm = swarm;
    this.lookUp = lookUp;
    this.streams =
        new ResumableStreams(settings, new SwarmNetwork(), tools, counters, this::watchRoutes);
  }

  /** Returns the substreams, and starts to accept carriers at the first call. */
  public synchronized ResumableStreams streams() {
    if (feed == null) {
      var unused =
          swarm.handle(
              List.of(ResumableStreams.PROTOCOL),
              carrier -> streams.accept(carrier.connection().remotePeer(), carrier));
      feed = swarm.feed(changes::signal);
      changes.signal();
    }
    return streams;
  }

  /** Closes the connections that a change of network has broken, and resumes without back-off. */
  public void networkChanged() {
    List<PeerId> owners = streams.owners();
    owners.forEach(swarm::clearBackoff);
    owners.forEach(swarm::restartDial);
    swarm.checkConnections();
    owners.forEach(streams::onConnectionsChanged);
  }

  /** See {@link ResumableStreams#drain}. */
  public CompletableFuture<Void> drain(long timeoutMs) {
    return streams.drain(timeoutMs);
  }

  /** Fails all substreams. */
  public void stop() {
    streams.stop();
  }

  private void watchRoutes(List<Connection> connections) {
    if (routes.poll(connections)) {
      networkChanged();
    }
  }

  private void onPeersChanged() {
    for (PeerState peer : Objects.requireNonNullElse(feed, PeerFeed.NONE).drain()) {
      End left = peer.left().orElse(null);
      if (left != null
          && !peer.connected()
          && left.by() == End.By.PEER
          && left.code().equals(ErrorCode.SHUTDOWN)) {
        streams.abandon(peer.peer(), left);
      } else {
        streams.onConnectionsChanged(peer.peer());
      }
    }
  }

  private final class SwarmNetwork implements CarrierNetwork {
    @Override
    public List<Connection> connections(PeerId peer) {
      return swarm.connections(peer);
    }

    @Override
    public CompletionStage<?> connect(PeerId peer, Direction direction) {
      if (direction == Direction.INBOUND) {
        return shared(dials, peer, () -> awaitUpgrade(peer, swarm.dial(peer)));
      }
      CompletionStage<Object> dialed =
          shared(
              dials,
              peer,
              () -> {
                swarm.clearBackoff(peer);
                return awaitUpgrade(peer, swarm.dial(peer));
              });
      return dialed.exceptionallyCompose(
          failure ->
              shared(lookups, peer, () -> awaitUpgrade(peer, lookUp.apply(peer)))
                  .exceptionallyCompose(notFound -> dialed));
    }

    private CompletionStage<?> awaitUpgrade(PeerId peer, CompletionStage<?> dialed) {
      return dialed.thenCompose(
          done ->
              connections(peer).stream().anyMatch(Predicate.not(Connection::limited))
                  ? CompletableFuture.completedStage(peer)
                  : swarm
                      .upgraded(peer)
                      .thenCompose(punched -> swarm.dialDirect(peer))
                      .thenApply(connection -> peer));
    }

    private static CompletionStage<Object> shared(
        Map<PeerId, CompletableFuture<Object>> running,
        PeerId peer,
        Supplier<CompletionStage<?>> operation) {
      var result = new CompletableFuture<Object>();
      CompletableFuture<Object> earlier = running.putIfAbsent(peer, result);
      if (earlier != null) {
        return earlier;
      }
      var unused =
          operation
              .get()
              .whenComplete(
                  (done, cause) -> {
                    running.remove(peer);
                    if (cause == null) {
                      result.complete(peer);
                    } else {
                      result.completeExceptionally(cause);
                    }
                  });
      return result;
    }

    @Override
    public CompletionStage<Substream> open(Connection connection) {
      return swarm.openOn(connection, ResumableStreams.PROTOCOL);
    }
  }
}
