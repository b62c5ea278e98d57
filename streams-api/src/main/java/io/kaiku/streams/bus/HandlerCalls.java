package io.kaiku.streams.bus;

import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.LogThrottle;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Calls the application's handlers of one subscription, and logs what they cannot report. */
final class HandlerCalls {

  private static final Logger LOG = LoggerFactory.getLogger(EventHandler.class);

  private final String topic;
  private final Counters counters;
  private final LogThrottle failureLog = new LogThrottle();
  private boolean unreadableLogged;

  /** A handler of the application. */
  @FunctionalInterface
  interface Callback<E> {
    void accept(E element) throws Exception;
  }

  HandlerCalls(String topic, Counters counters) {
    this.topic = topic;
    this.counters = counters;
  }

  /** Calls a handler. Its failure is logged and counted, and does not end the subscription. */
  <E> void call(Callback<E> handler, E element) {
    try {
      handler.accept(element);
    } catch (Exception | Error e) {
      counters.count("handler.threw");
      long count = failureLog.record(1, System.nanoTime() / 1_000_000);
      if (count > 0) {
        LOG.atWarn()
            .addKeyValue("topic", topic)
            .setCause(e)
            .log(
                "a handler of topic {} threw on {} events; its subscription continues",
                topic,
                count);
      }
    }
  }

  /** Logs only the first unreadable event, because remote peers control how many there are. */
  void logUnreadable(Delivery.Unreadable<?> event) {
    if (!unreadableLogged) {
      unreadableLogged = true;
      LOG.atWarn()
          .addKeyValue("topic", topic)
          .log("{}; further unreadable events are only counted", event.why().getMessage());
    }
  }

  void logUnhandled(int count) {
    counters.count("close.unhandled", count);
    LOG.atWarn()
        .addKeyValue("topic", topic)
        .log(
            "{} queued events of topic {} were not handled here because the peer closed first; make"
                + " the handler faster, or raise kaiku.streams.shutdown-timeout",
            count,
            topic);
  }

  void logFailedSubscription(Throwable cause) {
    LOG.atWarn()
        .addKeyValue("topic", topic)
        .setCause(cause)
        .log("the subscription of a handler to topic {} has failed", topic);
  }
}
