package io.kaiku.consumer;

import io.kaiku.kernel.text.Printable;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.LogThrottle;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;

/**
 * Counts the failures of one consumer's handler, and logs each kind at most once a minute.
 * Thread-safe.
 */
public final class FailureLog {
  private final Logger log;
  private final String topic;
  private final String description;
  private final Counters counters;
  private final LogThrottle failures = new LogThrottle();
  private final LogThrottle rejections = new LogThrottle();
  private final LogThrottle declines = new LogThrottle();
  private final LogThrottle timeouts = new LogThrottle();
  private final LogThrottle revocations = new LogThrottle();
  private final LogThrottle outages = new LogThrottle();

  /**
   * Creates a log.
   *
   * @param description names the consumer, such as "the subscription billing of topic orders"
   */
  public FailureLog(Logger log, String topic, String description, Counters counters) {
    this.log = log;
    this.topic = topic;
    this.description = description;
    this.counters = counters;
  }

  /** Reports a failure of the handler. The event is named by its {@code toString}. */
  public void onThrown(Object event, @Nullable Throwable cause) {
    counters.count("handler.threw");
    warn(
        failures,
        "the handler of {} has failed {} times since the last warning, most recently for {}",
        event,
        cause);
  }

  void onRejected(Object event, String reason) {
    warn(
        rejections,
        "{} has rejected {} events since the last warning; the latest is {}",
        event + ": " + reason,
        null);
  }

  void onDeclined(Object event, String reason) {
    warn(
        declines,
        "{} has left an event to another consumer {} times since the last warning; the latest is"
            + " {}",
        event + ": " + reason,
        null);
  }

  void onTimeout(Object event) {
    counters.count("handler.timed_out");
    warn(
        timeouts,
        "the handler of {} has passed its deadline {} times since the last warning, most recently"
            + " for {}",
        event,
        null);
  }

  void onRevoked(Object event) {
    warn(
        revocations,
        "{} has lost its lease, and has interrupted {} calls or unsettled messages since the last"
            + " warning, most recently for {}; their events are delivered again",
        event,
        null);
  }

  void onOutage(Object event, @Nullable Throwable cause) {
    counters.count("subscription.outage");
    warn(
        outages,
        "{} waits for its database, which has failed {} times since the last warning, most recently"
            + " for {}",
        event,
        cause);
  }

  private void warn(LogThrottle throttle, String format, Object event, @Nullable Throwable cause) {
    long count = throttle.record(1, TimeUnit.NANOSECONDS.toMillis(System.nanoTime()));
    if (count > 0) {
      log.atWarn()
          .addKeyValue("topic", topic)
          .setCause(cause)
          .log(format, description, count, Printable.replaceControls(event.toString(), '?'));
    }
  }
}
