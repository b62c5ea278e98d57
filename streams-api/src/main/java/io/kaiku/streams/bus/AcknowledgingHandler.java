package io.kaiku.streams.bus;

/**
 * A callback for messages that the application settles itself, also after the call has returned. If
 * it throws before that, the attempt has failed.
 *
 * @param <T> the event type
 * @see DurableConsumerBuilder#startAcknowledging
 */
@FunctionalInterface
public interface AcknowledgingHandler<T> {

  /** Handles a message, or passes it on to code that does. */
  void on(AcknowledgeableMessage<T> message) throws Exception;
}
