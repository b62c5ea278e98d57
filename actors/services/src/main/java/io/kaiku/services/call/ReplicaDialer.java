package io.kaiku.services.call;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.Peerbook;
import io.kaiku.services.core.ReplicaSelector.Link;
import io.kaiku.swarm.peers.Provenance;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Connects to replicas, and remembers the dials that are in progress or have failed. Thread-safe.
 */
public final class ReplicaDialer {
  /** How long a call waits for a near replica before it accepts a more distant one. */
  static final long OVERDUE_AFTER_MS = 250;

  private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final long FORGET_NANOS = TimeUnit.MINUTES.toNanos(2);

  private final Peerbook peerstore;
  private final Function<PeerId, CompletionStage<?>> dial;
  private final Consumer<PeerId> onFailure;
  private final Map<PeerId, Attempt> attempts = new ConcurrentHashMap<>();
  private final AtomicReference<CompletableFuture<Void>> nextResult =
      new AtomicReference<>(new CompletableFuture<>());

  /** A dial in progress, or one that has failed with a cause. */
  private record Attempt(
      long sinceNanos,
      boolean repeated,
      @Nullable String failure,
      CompletableFuture<Void> result) {}

  /**
   * Creates a dialer.
   *
   * @param dial connects to a peer, and looks it up if its known addresses fail
   * @param onFailure receives each peer that could not be dialed
   */
  public ReplicaDialer(
      Peerbook peerstore, Function<PeerId, CompletionStage<?>> dial, Consumer<PeerId> onFailure) {
    this.peerstore = peerstore;
    this.dial = dial;
    this.onFailure = onFailure;
  }

  /** Returns the state of a peer that is not connected. */
  Link linkOf(PeerId peer) {
    Attempt attempt = attempts.get(peer);
    if (attempt == null) {
      return Link.IDLE;
    }
    long ageNanos = System.nanoTime() - attempt.sinceNanos;
    if (attempt.failure != null) {
      return ageNanos < RETRY_NANOS ? Link.DOWN : Link.RETRY;
    }
    return !attempt.repeated && ageNanos < TimeUnit.MILLISECONDS.toNanos(OVERDUE_AFTER_MS)
        ? Link.DIALING
        : Link.OVERDUE;
  }

  /** Returns why the last dial of a peer has failed, or null. */
  @Nullable String failureOf(PeerId peer) {
    Attempt attempt = attempts.get(peer);
    return attempt == null ? null : attempt.failure;
  }

  /** Returns a future that completes when the next dial ends. */
  CompletableFuture<Void> nextResult() {
    return Objects.requireNonNull(nextResult.get());
  }

  /** Starts a dial, unless one is in progress. The result is that of either. */
  @SuppressWarnings("ReferenceEquality") // A future has only its identity.
  CompletionStage<Void> dial(PeerId peer, List<Multiaddr> addresses) {
    var result = new CompletableFuture<Void>();
    Attempt attempt =
        attempts.compute(
            peer,
            (same, previous) ->
                previous != null && previous.failure == null
                    ? previous
                    : new Attempt(System.nanoTime(), previous != null, null, result));
    if (attempt.result != result) {
      return attempt.result;
    }
    if (!addresses.isEmpty()) {
      peerstore.update((store, nowMs) -> store.add(peer, addresses, Provenance.IDENTIFY, nowMs));
    }
    var unused =
        dial.apply(peer)
            .whenComplete(
                (connection, failure) -> {
                  attempts.compute(
                      peer,
                      (same, old) ->
                          failure == null
                              ? null
                              : new Attempt(
                                  System.nanoTime(), true, Causes.describe(failure), result));
                  if (failure != null) {
                    onFailure.accept(peer);
                    result.completeExceptionally(failure);
                  } else {
                    result.complete(null);
                  }
                  nextResult.getAndSet(new CompletableFuture<>()).complete(null);
                });
    return result;
  }

  /** Forgets old failures. */
  public void expire() {
    attempts
        .values()
        .removeIf(
            attempt ->
                attempt.failure != null && System.nanoTime() - attempt.sinceNanos > FORGET_NANOS);
  }
}
