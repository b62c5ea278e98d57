package io.kaiku.streams.topic;

import io.kaiku.streams.KaikuException;
import java.util.concurrent.CompletableFuture;

/**
 * Decides whether the events of a topic must be stored. Thread-safe. It is internal, and is in this
 * package only because {@link Topic} depends on it.
 */
public interface Durability {

  /** Returns a positive number that rises whenever a decision may have changed. */
  long revision();

  /** Raises the revision. */
  void invalidate();

  /**
   * Returns whether a topic is durable. The future is usually complete already, and its callbacks
   * must not block.
   *
   * @param deadlineNanos when the future fails with {@link KaikuException.Unreachable} if the peer
   *     has not reached its network yet
   */
  CompletableFuture<Boolean> isDurable(String topic, long deadlineNanos);

  /** Returns the failure of an event whose topic is still undecided when the peer stops. */
  KaikuException whyUndecided(String topic);
}
