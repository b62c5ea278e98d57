package io.kaiku.streams.bus;

/**
 * A callback for the events of a topic. {@link Event#missed} counts the events that it has lost.
 * For other callbacks and options, use {@link EventTopic#consumer}.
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
}
