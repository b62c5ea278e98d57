package io.kaiku.wire.yamux;

/**
 * Estimates the round-trip time (RTT) from Yamux pings. At most one ping is in flight, and
 * concurrent requests share it.
 *
 * <p>The estimate adopts a shorter sample immediately and moves slowly towards a longer one,
 * because queueing delay inflates samples and must not enlarge the receive windows.
 */
final class RttEstimator {
  private static final long MAX_AGE_NANOS = 10_000_000_000L;

  private boolean requested;
  private boolean inFlight;
  private boolean markedLost;
  private int opaque;
  private int lost;
  private long unansweredNanos;
  private long sentNanos;
  private long measuredNanos;
  private long rttNanos;

  /** Requests a ping with the next transmission, unless one is already in flight. */
  void request() {
    requested = !inFlight || markedLost;
  }

  /** Marks the ping in flight as lost, so that the next request sends a new one. */
  void markLost() {
    markedLost = true;
  }

  /** Requests a ping if there is no estimate or it is stale. */
  void refresh(long nowNanos) {
    if (rttNanos == 0 || nowNanos - measuredNanos > MAX_AGE_NANOS) {
      request();
    }
  }

  boolean isPingRequested() {
    return requested;
  }

  /** Records that a ping is being sent and returns its opaque value. */
  int send(long nowNanos) {
    requested = false;
    if (inFlight) {
      lost++;
    } else {
      unansweredNanos = nowNanos;
    }
    inFlight = true;
    markedLost = false;
    sentNanos = nowNanos;
    return ++opaque;
  }

  /**
   * Handles a ping response. Returns the RTT sample in nanoseconds (at least 1), 0 if the ping had
   * been marked as lost, or -1 if no such ping was sent.
   */
  long onResponse(int value, long nowNanos) {
    if (!inFlight || value != opaque) {
      return opaque - value > 0 && opaque - value <= lost ? 0 : -1;
    }
    inFlight = false;
    lost = 0;
    measuredNanos = nowNanos;
    long sample = Math.max(1, nowNanos - sentNanos);
    rttNanos = rttNanos == 0 || sample < rttNanos ? sample : rttNanos + (sample - rttNanos) / 8;
    return sample;
  }

  /** Returns the estimate in nanoseconds, or 0 before the first sample. */
  long rttNanos() {
    return rttNanos;
  }

  /** Returns the time since the oldest unanswered ping was sent, or 0 if none is in flight. */
  long waitingNanos(long nowNanos) {
    return inFlight ? nowNanos - unansweredNanos : 0;
  }
}
