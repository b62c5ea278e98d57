package io.kaiku.services.core;

/**
 * Limits the calls on a shared substream to what it delivers in three round trips. Thread-safe.
 *
 * <p>The substream's receive window cannot grow while other substreams hold the connection's
 * budget. It then carries fewer bytes than separate substreams would, so further calls must use
 * those.
 */
public final class MultiplexLimit {
  /** Messages up to this size need no limit, because 128 of them fit the initial receive window. */
  private static final int SMALL_BYTES = 2 << 10;

  private static final int MIN_CALLS = 8;
  private static final int ROUND_TRIPS = 3;

  private final long roundTripMs;
  private long meanResponseBytes;
  private long roundStartMs;
  private long roundResponses;
  private long maxCalls = MIN_CALLS;

  /** Creates the limit of a substream whose latest response had the given size. */
  public MultiplexLimit(long roundTripMs, long responseBytes, long nowMs) {
    this.roundTripMs = Math.max(1, roundTripMs);
    this.meanResponseBytes = responseBytes;
    this.roundStartMs = nowMs;
  }

  /** Returns whether a request may join the calls that are unanswered. */
  public synchronized boolean admits(long requestBytes, int unanswered) {
    return unanswered < maxCalls || Math.max(requestBytes, meanResponseBytes) <= SMALL_BYTES;
  }

  /** Records a response. */
  public synchronized void onResponse(long bytes, long nowMs) {
    meanResponseBytes += (bytes - meanResponseBytes) / 16;
    roundResponses++;
    long elapsedMs = nowMs - roundStartMs;
    if (elapsedMs >= roundTripMs) {
      maxCalls = MIN_CALLS + roundResponses * ROUND_TRIPS * roundTripMs / elapsedMs;
      roundResponses = 0;
      roundStartMs = nowMs;
    }
  }
}
