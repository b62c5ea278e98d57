package io.kaiku.services.call;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.services.core.Status;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * A unary call to the owner of a key. It follows the earlier calls of that key from this peer, and
 * goes to the next owner for as long as no handler has seen it.
 */
final class KeyedCall implements PendingCall {
  private static final Status REPLACED =
      Status.of(
          Status.UNAVAILABLE,
          "the owner of the key has stopped responding, and another has replaced it");

  /** The pauses after an owner that could not be called. */
  private static final Backoff PAUSES = new Backoff(1, 200);

  final int bucket;

  private final KeyRouter router;
  private final CallRequest request;
  private final String key;
  private final @Nullable CompletableFuture<Void> previous;

  /** Null unless the next call must wait for this one. */
  private final @Nullable CompletableFuture<Void> turn;

  private volatile @Nullable ClientCall attempt;
  private volatile @Nullable PeerId owner;
  private volatile boolean isCancelled;

  KeyedCall(KeyRouter router, CallRequest request, String key, int bucket, boolean isAsynchronous) {
    this.router = router;
    this.request = request;
    this.key = key;
    this.bucket = bucket;
    this.turn = isAsynchronous ? new CompletableFuture<>() : null;
    this.previous = turn == null ? router.tails.get(key) : router.tails.put(key, turn);
  }

  @Override
  public @Nullable PeerId server() {
    return owner;
  }

  /** Returns the replica whose response it waits for, or null. */
  @Nullable PeerId runningAt() {
    return attempt == null ? null : owner;
  }

  @Override
  public void sendAhead(Runnable next) {
    ClientCall first = previous == null || previous.isDone() ? prepare() : null;
    if (first == null) {
      next.run();
    } else {
      router.open.add(this);
      first.sendAhead(next);
    }
  }

  private @Nullable ClientCall prepare() {
    PeerId target = router.ownerOf(bucket);
    if (target == null) {
      return null;
    }
    owner = target;
    // The second condition ends the wait for a dial.
    ClientCall next =
        router
            .client()
            .newCall(
                request.to(
                    target,
                    peer -> request.servers().test(peer) && peer.equals(router.ownerOf(bucket))));
    attempt = next;
    return next;
  }

  @Override
  public Bytes call() throws CallFailure {
    try {
      if (attempt == null) {
        router.open.add(this);
        router.client().limits.checkPending(router.open.size());
        if (previous != null && !request.deadline().await(previous)) {
          throw expired("an earlier call of its key has not ended before the deadline", false);
        }
      }
      return callOwners();
    } finally {
      attempt = null;
      router.open.remove(this);
      if (previous == null) {
        endTurn();
      } else {
        var unused =
            previous.thenRunAsync(
                this::endTurn, previous.isDone() ? Runnable::run : Thread::startVirtualThread);
      }
    }
  }

  private void endTurn() {
    if (turn != null) {
      router.tails.remove(key, turn);
      turn.complete(null);
    }
  }

  private Bytes callOwners() throws CallFailure {
    boolean mayHaveRun = false;
    for (int failures = 0; ; ) {
      ClientCall current = attempt;
      if (current == null) {
        if (isCancelled) {
          throw new CallFailure(Status.of(Status.CANCELLED, "the caller has cancelled the call"));
        } else if (request.deadline().hasPassed()) {
          throw expired(
              "its key has had no owner before the deadline: " + router.whyNone(), mayHaveRun);
        }
        current = prepare();
      }
      if (current == null) {
        router.awaitOwner(bucket, request);
        continue;
      }
      try {
        return current.call();
      } catch (CallFailure failure) {
        attempt = null;
        Status status = failure.status();
        boolean isLost = status.code() == Status.UNAVAILABLE;
        if (isLost || status.notTaken()) {
          router.forget(bucket, Objects.requireNonNull(owner));
        }
        if (!(status.notTaken()
            ? isLost || status.code() == Status.ABORTED
            : isLost && request.idempotent())) {
          throw mayHaveRun && status.notTaken()
              ? new CallFailure(Status.of(status.code(), status.description()))
              : failure;
        }
        mayHaveRun |= !status.notTaken();
        var unused =
            request
                .deadline()
                .min(Deadline.inMs(PAUSES.delayMs(failures++)))
                .await(new CompletableFuture<>());
      }
    }
  }

  private static CallFailure expired(String description, boolean mayHaveRun) {
    return new CallFailure(
        new Status(Status.DEADLINE_EXCEEDED, description, Map.of(), !mayHaveRun));
  }

  /** Fails the attempt at a replica that is frozen or cut off. */
  void onOwnerReplaced() {
    Optional.ofNullable(attempt).ifPresent(stranded -> stranded.cancel(REPLACED));
  }

  @Override
  public void cancel() {
    isCancelled = true;
    ClientCall current = attempt;
    if (current != null) {
      current.cancel();
    }
  }
}
