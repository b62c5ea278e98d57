package io.kaiku.streams.topic;

import io.kaiku.streams.KaikuException;

/**
 * How events wait for one subscriber.
 *
 * @param overflow what happens when it is full
 * @param events how many it holds; 0: as {@code kaiku.streams.subscription} says
 * @param bytes what they may take, each with its payload and 256 bytes; 0: as configured
 * @param own whether the subscriber also gets what its own peer publishes
 */
public record Buffer(Overflow overflow, int events, long bytes, boolean own) {
  /** What an event counts beside its payload, in bytes. */
  static final int EVENT_BYTES = 256;

  /** Checks the values. */
  public Buffer {
    if (events < 0 || bytes < 0 || (bytes > 0 && bytes <= EVENT_BYTES)) {
      throw new KaikuException.Misconfigured(
          "subscribe",
          "a buffer of " + events + " events and " + bytes + " bytes holds nothing",
          "give positive bounds, or 0 for those of kaiku.streams.subscription");
    }
  }

  /** This buffer with bounds where it has none. */
  Buffer orElse(int mostEvents, long mostBytes) {
    return new Buffer(
        overflow, events == 0 ? mostEvents : events, bytes == 0 ? mostBytes : bytes, own);
  }

  /** A buffer of the configured size. */
  public static Buffer of(Overflow overflow) {
    return new Buffer(overflow, 0, 0, true);
  }

  /**
   * Returns the default buffer, which absorbs bursts by spilling.
   *
   * <p>Events that do not fit into the buffer go to a spill area in memory that all subscribers of
   * the peer share ({@code kaiku.streams.subscription.max-held}). One subscriber can use at most a
   * quarter of it. When that is full too, the newest events are dropped and reported as missed.
   * Publishers are never slowed down.
   */
  public static Buffer spilling() {
    return of(Overflow.BACKPRESSURE);
  }

  /** This buffer for at most so many events. */
  public Buffer withEvents(int most) {
    return new Buffer(overflow, most, bytes, own);
  }

  /** This buffer for at most so many bytes. */
  public Buffer withBytes(long most) {
    return new Buffer(overflow, events, most, own);
  }

  /** This buffer without the events that its own peer publishes. */
  public Buffer withoutOwn() {
    return new Buffer(overflow, events, bytes, false);
  }

  /**
   * Returns this buffer with the events that its own peer publishes.
   *
   * @deprecated {@link #of} includes them already.
   */
  @Deprecated
  public Buffer withOwn() {
    return new Buffer(overflow, events, bytes, true);
  }
}
