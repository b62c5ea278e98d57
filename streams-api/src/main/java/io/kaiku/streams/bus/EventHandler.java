package io.kaiku.streams.bus;

/**
 * A callback for the events of a topic.
 *
 * <p>It is called for one event at a time, in order, on virtual threads, so it may block. Its
 * exceptions are logged and counted, and the subscription continues with the next event.
 *
 * <p>The interrupt flag and the MDC are cleared after each event; other thread-locals are not. A
 * handler with a backlog yields its carrier thread between two events every 10 ms, so that other
 * callbacks can run.
 *
 * @param <T> the event type
 */
@FunctionalInterface
public interface EventHandler<T> {
  /** Handles an event. */
  void on(Event<T> event) throws Exception;

  /**
   * Reports that events are missing at this position and will never arrive: an outage was too long
   * for them to be recovered, or this handler or the validator was too slow. Does nothing by
   * default.
   */
  default void missed(long count) throws Exception {}

  /**
   * Reports an event that the codec could not decode. Does nothing by default. The first such event
   * is logged in any case.
   */
  default void unreadable(Delivery.Unreadable<T> event) throws Exception {}
}
