package io.kaiku.streams.topic;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.streams.internal.Element;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * The recipient of the elements of a {@link Subscription}. Its signals follow the rules of Reactive
 * Streams, and run on the subscription's virtual thread. It is internal, and is in this package
 * only to reach the internals of {@link Topic}.
 */
public interface ElementReceiver {

  void onStart(ElementFeed feed);

  /** Receives an element, which uses one unit of demand. */
  void onElement(Element element);

  /**
   * Learns that only the buffered elements will follow. This needs no demand, and may be repeated.
   */
  default void onInputEnded() {}

  /** Receives the last signal. The subscription ends when this method returns. */
  void onEnd(@Nullable Throwable failure);

  /**
   * Returns whether the receiver queues its events, and {@linkplain ElementFeed#report reports}
   * them.
   */
  default boolean hasQueue() {
    return false;
  }

  /** Returns whether the receiver discards all plain messages, as a filter by subject does. */
  default boolean ignoresPlainMessages() {
    return false;
  }

  /** Returns whether the receiver would discard all events of a batch that this peer published. */
  default boolean ignoresOwn(Batch batch) {
    return false;
  }

  /** Returns whether the receiver runs the application's code on a further thread. */
  default boolean runsOn(Thread thread) {
    return false;
  }

  /** Returns the counts for the application, given those of the subscription. No lock is held. */
  default Subscription.Counts counts(Subscription.Counts buffered) {
    return buffered;
  }

  /** Returns the stage behind {@link Subscription#ready}. */
  default CompletionStage<Void> ready() {
    return CompletableFuture.completedFuture(null);
  }

  /** Announces a close, and returns a stage that completes when no further event is needed. */
  default CompletionStage<Void> beforeClose() {
    return CompletableFuture.completedFuture(null);
  }

  /** Returns whether a close passes the buffered elements on instead of discarding them. */
  default boolean takesBufferAtClose() {
    return false;
  }

  /** Drops the queued events because the peer has stopped waiting, and returns their number. */
  default int abandon() {
    return 0;
  }

  /** Joins a topic, like {@link Topic#subscribe}. */
  default Subscription subscribeTo(Topic topic, Buffer buffer) {
    return topic.checked(() -> topic.manager().subscribe(topic, buffer, this));
  }
}
