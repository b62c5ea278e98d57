package io.kaiku.webrtc.core;

import java.util.concurrent.TimeUnit;

/**
 * Decides when to send a heartbeat, and when the remote peer is dead: after one interval without a
 * packet, heartbeats are sent for two more. It counts heartbeats and not time, so that a pause of
 * the local process does not end a connection.
 */
final class KeepAlive {
  /** Upper bound of the interval, as for QUIC. A dead peer is detected within ten seconds. */
  private static final long MAX_INTERVAL_MS = 3_300;

  private static final int PROBES_PER_INTERVAL = 3;

  private final long intervalNanos;
  private long dueNanos;
  private int unanswered;
  private boolean pinging;

  KeepAlive(long intervalMs, long nowNanos) {
    this.intervalNanos = TimeUnit.MILLISECONDS.toNanos(Math.min(intervalMs, MAX_INTERVAL_MS));
    this.dueNanos = nowNanos + intervalNanos;
  }

  void onPacket(long nowNanos) {
    unanswered = 0;
    if (!pinging) {
      dueNanos = nowNanos + intervalNanos;
    }
  }

  /** Makes heartbeats due, whatever else arrives, until {@link #stopPing}. */
  void startPing(long nowNanos) {
    if (!pinging) {
      pinging = true;
      dueNanos = nowNanos;
    }
  }

  void stopPing() {
    pinging = false;
  }

  long nanosUntilDue(long nowNanos) {
    return dueNanos - nowNanos;
  }

  /** Records a heartbeat that was due. Returns false if the remote peer is dead instead. */
  boolean probe(long nowNanos) {
    dueNanos = nowNanos + intervalNanos / PROBES_PER_INTERVAL;
    return ++unanswered <= 2 * PROBES_PER_INTERVAL;
  }
}
