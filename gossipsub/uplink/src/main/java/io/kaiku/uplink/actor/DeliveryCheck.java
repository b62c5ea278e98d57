package io.kaiku.uplink.actor;

import io.kaiku.node.protocol.Notes;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * Finds the topics whose consumers would not receive a device's message, although a neighbour of
 * the relay would acknowledge it. Its methods are called on any thread, and must not block.
 */
public interface DeliveryCheck {
  /** Provides the relay's datastore, before the first message. */
  void storeIn(Notes notes);

  /** Returns the reason for declining the messages of a topic, with the remedy, or null. */
  @Nullable String refusalOf(String topic);

  /**
   * Returns a stage that completes once {@link #refusalOf} takes account of what the neighbours
   * know. It never fails.
   */
  CompletionStage<?> lookUp(String topic);
}
