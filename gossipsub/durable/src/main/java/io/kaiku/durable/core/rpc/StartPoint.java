package io.kaiku.durable.core.rpc;

import io.kaiku.gossipsub.core.rpc.Batch;

/**
 * Where a reader starts.
 *
 * @param timeMs a time of day, 0 for the beginning, or more than {@link Batch#MAX_NUMBER} for the
 *     end
 * @param offset the offset of the first event, or 0 to start by the time
 */
public record StartPoint(long timeMs, long offset) {
  /** Limits the numbers. */
  public StartPoint {
    timeMs = Math.clamp(timeMs, 0, Batch.MAX_NUMBER + 1);
    offset = Math.clamp(offset, 0, Batch.MAX_NUMBER);
  }

  public static StartPoint atTime(long timeMs) {
    return new StartPoint(timeMs, 0);
  }

  public static StartPoint atOffset(long offset) {
    return new StartPoint(0, offset);
  }

  /** Returns whether a keeper must know the topic's end to find it. */
  public boolean needsEnd() {
    return offset > 0 || timeMs > Batch.MAX_NUMBER;
  }
}
