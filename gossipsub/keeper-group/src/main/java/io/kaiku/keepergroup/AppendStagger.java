package io.kaiku.keepergroup;

import org.apache.ratis.protocol.RaftPeerId;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the requests to distant followers out of phase. Ratis has one request in flight to each
 * follower, so under load an entry waits half a round trip on average for the next request. If the
 * requests to two followers alternate, it waits only a quarter. Thread-safe.
 */
final class AppendStagger {
  /** The only size of a group in which one follower can stand in for all others. */
  static final int VOTERS = 3;

  /** On a shorter path, the times vary too much for a phase to last. */
  static final long MIN_ROUND_TRIP_MS = 20;

  /** A longer round trip indicates a stall, and a further delay could make heartbeats late. */
  private static final long MAX_ROUND_TRIP_MS = 300;

  private @Nullable Request latest;

  private record Request(RaftPeerId follower, long sentMs, long roundTripMs) {}

  /**
   * Returns how long to delay a request that directly follows the response to the previous one.
   *
   * @param roundTripMs the time that the previous request has taken
   */
  synchronized long delayMs(RaftPeerId follower, long roundTripMs, long nowMs) {
    if (roundTripMs < MIN_ROUND_TRIP_MS || roundTripMs > MAX_ROUND_TRIP_MS) {
      return 0;
    }
    Request other = latest;
    // During the delay, commits depend on the other follower, so its round trip must be similar.
    boolean isInPhase =
        other != null
            && !other.follower.equals(follower)
            && Math.abs(other.roundTripMs - roundTripMs) < roundTripMs / 4
            && Math.abs(nowMs - other.sentMs) < roundTripMs / 4;
    long sentMs = other != null && isInPhase ? other.sentMs + roundTripMs / 2 : nowMs;
    latest = new Request(follower, sentMs, roundTripMs);
    return sentMs - nowMs;
  }
}
