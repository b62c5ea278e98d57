package io.kaiku.gossipsub.actor;

import java.util.function.LongSupplier;

/**
 * Predicts whether anything waits for the results of this peer's publishes. While nothing does,
 * single events share the acknowledgements of their links, which halves the packets. Thread-safe.
 *
 * <p>It has to predict, because an event is usually sent before its caller attaches a callback. A
 * wrong prediction delays a result, but no event, by about {@link #ACK_INTERVAL_MS}.
 */
final class ResultDemand {
  /** The time between two acknowledgement requests of a link while there is no demand. */
  static final long ACK_INTERVAL_MS = 10;

  /** The ignored results after which there is no demand. It exceeds those of one interval. */
  static final int IGNORED_RESULTS = 128;

  /** How long a used result counts, so that occasional callers are not delayed each time. */
  static final long MEMORY_MS = 60_000;

  /** A smaller publish window could fill within an interval. */
  private static final long MIN_WINDOW_BYTES = 1 << 20;

  /** A shorter timeout could end before the acknowledgement is requested. */
  private static final long MIN_ACK_TIMEOUT_MS = 10 * ACK_INTERVAL_MS;

  private final LongSupplier clock;
  private final boolean mayDefer;
  private long usedUntilMs = Long.MIN_VALUE;
  private int ignored;

  ResultDemand(GossipsubSettings settings, LongSupplier clock) {
    this.mayDefer =
        settings.adaptiveWindow()
            && settings.maxWaitingBytes() >= MIN_WINDOW_BYTES
            && settings.router().timing().minAckTimeoutMs() >= MIN_ACK_TIMEOUT_MS;
    this.clock = clock;
  }

  /** Returns whether results may be late. */
  synchronized boolean isAbsent() {
    return ignored == IGNORED_RESULTS;
  }

  /** Records the result of a single event for which nothing has waited. */
  synchronized void onIgnored() {
    if (mayDefer && !isAbsent() && clock.getAsLong() >= usedUntilMs) {
      ignored++;
    }
  }

  /** Records a result that a caller uses. */
  synchronized void onUsed() {
    ignored = 0;
    usedUntilMs = clock.getAsLong() + MEMORY_MS;
  }

  /**
   * Records a message whose acknowledgement must not wait: a larger batch or a repair, which it
   * paces, or a plain message, whose caller is not observed.
   */
  synchronized void onUrgent() {
    ignored = 0;
  }
}
