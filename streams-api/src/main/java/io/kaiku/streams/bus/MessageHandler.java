package io.kaiku.streams.bus;

/**
 * A callback for the messages of a consumer. By default it is called like an {@link EventHandler}:
 * for one message at a time, on virtual threads, so it may block. Its exceptions are logged and
 * counted, and the kind of consumer and its options decide whether the message is retried.
 *
 * @param <T> the event type
 */
@FunctionalInterface
public interface MessageHandler<T> {

  /** Handles a message. */
  void on(Message<T> message) throws Exception;
}
