package io.kaiku.streams.topic;

/**
 * The policy for events that arrive when a subscriber's {@link Buffer} is full. No policy slows
 * down publishers. Dropped events are reported to the subscriber at their position in the stream.
 */
public enum Overflow {
  /**
   * Spills to a bounded area in memory, and then drops the newest events; see {@link
   * Buffer#spilling()}.
   */
  SPILL,
  /** Drops the oldest buffered events to make room. */
  DROP_OLDEST,
  /** Drops the arriving event. */
  DROP_NEWEST,
  /**
   * Ends the subscription. The subscriber receives the buffered events, and then {@link
   * io.kaiku.streams.KaikuException.Overflowed}.
   */
  FAIL
}
