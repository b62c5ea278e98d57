package io.kaiku.node.protocol;

import io.kaiku.swarm.peers.Peerstore;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;

/**
 * The asynchronous client of a peer's {@link Peerstore}. Updates and queries run one at a time in
 * the actor that owns the peerstore. Thread-safe.
 *
 * {@snippet :
 * CompletionStage<List<Multiaddr>> addresses =
 *     context.peerstore().ask((peerstore, nowMs) -> peerstore.addresses(peer, nowMs));
 * }
 */
public final class Peerbook {

  private static final long QUERY_TIMEOUT_MS = 3_000;

  private final Consumer<Update> actor;
  private final Alarms alarms;
  private volatile boolean closed;

  /** A change of the peerstore. */
  @FunctionalInterface
  public interface Update {
    /** Applies the change. Runs in the peerstore's actor, so it must be fast and must not block. */
    void apply(Peerstore peerstore, long nowMs);
  }

  /**
   * A read of the peerstore.
   *
   * @param <R> the result type, which must be immutable
   */
  @FunctionalInterface
  public interface Query<R> {
    /**
     * Computes the result. Runs in the peerstore's actor, so it must be fast and must not block.
     */
    R apply(Peerstore peerstore, long nowMs);
  }

  /**
   * Creates a client.
   *
   * @param actor sends an update to the actor that owns the peerstore, which may restart at any
   *     time
   * @param alarms schedules the timeouts of queries
   */
  public Peerbook(Consumer<Update> actor, Alarms alarms) {
    this.actor = actor;
    this.alarms = alarms;
  }

  /** Submits an update without waiting for it. It may be lost while the actor is being replaced. */
  public void update(Update update) {
    actor.accept(update);
  }

  /**
   * Submits a query, whose result must not keep a reference to the peerstore.
   *
   * @return completes in the peerstore's actor, so callbacks must not block. It fails if the query
   *     throws, if the peer has stopped, or after a timeout of three seconds
   */
  public <R> CompletionStage<R> ask(Query<R> query) {
    if (closed) {
      return CompletableFuture.failedFuture(
          new IllegalStateException("cannot query the peerstore: the local peer has stopped"));
    }
    CompletableFuture<R> future = new CompletableFuture<>();
    String message = "the peerstore did not respond within " + QUERY_TIMEOUT_MS + " ms; try again";
    Registration timer =
        alarms.in(
            QUERY_TIMEOUT_MS, () -> future.completeExceptionally(new TimeoutException(message)));
    var unused = future.whenComplete((result, cause) -> timer.close());
    actor.accept(
        (peerstore, nowMs) -> {
          try {
            future.complete(query.apply(peerstore, nowMs));
          } catch (RuntimeException e) {
            future.completeExceptionally(e);
            throw e;
          }
        });
    return future;
  }

  /** Makes all further queries fail. Only the peer calls this, when it has stopped. */
  public void close() {
    closed = true;
  }
}
