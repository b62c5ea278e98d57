package io.kaiku.node.swarm;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The dialed connections that can carry a request before they are admitted. Their peer is known to
 * be allowed, but its handshake or its exchange of certificates is a round trip from its end.
 * Thread-safe.
 */
final class Arrivals {

  private final Map<PeerId, Arrival> arriving = new ConcurrentHashMap<>();
  private final Set<Connection> used = ConcurrentHashMap.newKeySet();
  private final Set<Waiter> waiters = ConcurrentHashMap.newKeySet();

  private record Arrival(Connection connection, CompletionStage<?> admission) {}

  private record Waiter(Set<PeerId> peers, CompletableFuture<Void> result) {}

  /** Offers a connection until its admission has ended. */
  void offer(Connection connection, CompletionStage<?> admission) {
    PeerId peer = connection.remotePeer();
    var arrival = new Arrival(connection, admission);
    arriving.put(peer, arrival);
    var unused = admission.whenComplete((done, failure) -> arriving.remove(peer, arrival));
    wake(peer);
    if (connection.isEarly()) {
      var unusedConfirmation = connection.confirmed().thenRun(() -> wake(peer));
    }
  }

  private void wake(PeerId peer) {
    for (Waiter waiter : waiters) {
      if (waiter.peers.contains(peer)) {
        waiter.result.complete(null);
      }
    }
  }

  Optional<Connection> find(PeerId peer, boolean mayBeEarly) {
    return Optional.ofNullable(arriving.get(peer))
        .map(Arrival::connection)
        .filter(connection -> !connection.isClosed() && (mayBeEarly || !connection.isEarly()));
  }

  CompletionStage<?> admissionOf(Connection connection) {
    Arrival arrival = arriving.get(connection.remotePeer());
    return arrival != null && arrival.connection.equals(connection)
        ? arrival.admission
        : connection.confirmed();
  }

  /** Returns a future that completes at the next offer for one of some peers, or with a stage. */
  CompletableFuture<Void> next(Set<PeerId> peers, CompletionStage<?> otherwise) {
    var waiter = new Waiter(peers, new CompletableFuture<>());
    waiters.add(waiter);
    var unusedRemoval = waiter.result.whenComplete((done, failure) -> waiters.remove(waiter));
    var unused = otherwise.whenComplete((done, failure) -> waiter.result.complete(null));
    return waiter.result;
  }

  /**
   * Records that a connection carries a request, so that it stays open even if another attempt
   * wins.
   */
  void markUsed(Connection connection) {
    if (used.add(connection)) {
      var unused = connection.closed().thenRun(() -> used.remove(connection));
    }
  }

  boolean wasUsed(Connection connection) {
    return used.contains(connection);
  }
}
