package io.kaiku.streams.bus;

/**
 * A callback for the messages of a consumer. It is called like an {@link EventHandler}: for one
 * message at a time, on virtual threads, so it may block. Its exceptions are logged and counted,
 * and the consumer continues with the next message.
 *
 * @param <T> the event type
 */
@FunctionalInterface
public interface MessageHandler<T> {

  /** Handles a message. */
  void on(Message<T> message) throws Exception;
}
