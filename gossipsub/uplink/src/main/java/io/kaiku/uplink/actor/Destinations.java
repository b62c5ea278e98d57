package io.kaiku.uplink.actor;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.node.protocol.Notes;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/** Tells a server how the messages of devices reach the consumers of each topic. Thread-safe. */
public interface Destinations {
  /** The way that a message takes. */
  sealed interface Route {}

  /** The routes that need no further data. */
  enum Way implements Route {
    /** It is published unchanged. */
    PLAIN,
    /** It becomes an event of the server's event stream. */
    CARRIED,
    /** It becomes an event that the server passes to {@link Destinations#store}. */
    STORED
  }

  /** No way would reach the consumers. The reason includes the remedy. */
  record Declined(String reason) implements Route {}

  /** Provides the server's datastore, before the first message. */
  void storeIn(Notes notes);

  /** Returns the route of a message, by what is known now. It does not block. */
  Route routeOf(String topic, boolean hasAttributes);

  /**
   * Returns a stage that completes once {@link #routeOf} takes account of what the neighbours know.
   * It never fails.
   */
  CompletionStage<?> lookUp(String topic);

  /**
   * Publishes an event on a durable topic. It blocks while too many have no result, so consecutive
   * events keep their order.
   *
   * @return a stage that completes with null once the event is stored, and otherwise with the
   *     failure
   */
  CompletionStage<@Nullable NotStored> store(String topic, Batch.Entry event);

  /** The keepers have not acknowledged an event. */
  record NotStored(String reason, boolean mayBeStored) {}
}
