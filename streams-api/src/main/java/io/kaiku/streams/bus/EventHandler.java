package io.kaiku.streams.bus;

/**
 * Takes the events of a topic, one at a time and in order, on virtual threads, so it may block.
 * What it throws is logged and counted; the subscription goes on.
 *
 * <p>The interrupt flag and the MDC are cleared after each event; other thread-locals are not. A
 * handler with a backlog gives way to other callbacks between two events, after every 10 ms.
 *
 * @param <T> the events
 */
@FunctionalInterface
public interface EventHandler<T> {
  /** Takes an event. */
  void on(Event<T> event) throws Exception;

  /** Called where events are missing because this handler or the validator was too slow. */
  default void missed(long count) throws Exception {}

  /** Told of an event that does not fit the codec. */
  default void unreadable(Delivery.Unreadable<T> event) throws Exception {}
}
