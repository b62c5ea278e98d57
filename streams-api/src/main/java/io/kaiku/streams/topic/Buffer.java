package io.kaiku.streams.topic;

import io.kaiku.kernel.queue.Job;
import io.kaiku.streams.KaikuException;

/**
 * The buffer options of one subscription: its capacity, and what happens when it is full.
 *
 * <p>A subscriber cannot slow down a gossipsub mesh, so events that it has not yet requested wait
 * in a bounded buffer. Dropped events are reported to it at their position in the stream.
 *
 * <pre>{@code
 * Buffer.spilling()                                // absorbs bursts; the default
 * Buffer.of(Overflow.DROP_OLDEST).withEvents(1)    // keeps only the latest event
 * Buffer.of(Overflow.FAIL).withoutOwn()            // fails instead of losing an event
 * }</pre>
 *
 * @param overflow the policy for a full buffer
 * @param events the capacity in events, or 0 for {@code kaiku.streams.subscription.events}
 * @param bytes the capacity in bytes, or 0 for {@code kaiku.streams.subscription.bytes}. Each event
 *     counts as its payload plus 256 bytes.
 * @param own whether the subscriber also receives the events that its own peer publishes
 */
public record Buffer(Overflow overflow, int events, long bytes, boolean own) {
  /** The bytes charged for each event in addition to its payload. */
  static final int EVENT_BYTES = Job.OVERHEAD_BYTES;

  /**
   * Validates the capacity.
   *
   * @throws KaikuException.Misconfigured if a limit is negative or too small for any event
   */
  public Buffer {
    if (events < 0 || bytes < 0 || (bytes > 0 && bytes <= EVENT_BYTES)) {
      throw new KaikuException.Misconfigured(
          "subscribe",
          "a buffer of " + events + " events and " + bytes + " bytes cannot hold any event",
          "use positive limits, or 0 for the defaults in kaiku.streams.subscription");
    }
  }

  /** Returns a copy in which limits of 0 are replaced by the defaults. */
  Buffer withDefaults(int defaultEvents, long defaultBytes) {
    return new Buffer(
        overflow, events == 0 ? defaultEvents : events, bytes == 0 ? defaultBytes : bytes, own);
  }

  /** Returns a buffer with the configured capacity that includes the peer's own events. */
  public static Buffer of(Overflow overflow) {
    return new Buffer(overflow, 0, 0, true);
  }

  /**
   * Returns the default buffer, which absorbs bursts by spilling.
   *
   * <p>Events that do not fit into the buffer go to a spill area in memory that all subscribers of
   * the peer share ({@code kaiku.streams.subscription.max-spill-bytes}). One subscriber can use at
   * most a quarter of it. When that is full too, the subscriber reads the events of event streams
   * from the peer's repair cache ({@code kaiku.gossipsub.ordering}), and misses only those that are
   * evicted first. Further plain messages are dropped. All losses are reported as missed.
   * Publishers are never slowed down.
   */
  public static Buffer spilling() {
    return of(Overflow.SPILL);
  }

  /** Returns a copy with this capacity in events. */
  public Buffer withEvents(int limit) {
    return new Buffer(overflow, limit, bytes, own);
  }

  /** Returns a copy with this capacity in bytes. */
  public Buffer withBytes(long limit) {
    return new Buffer(overflow, events, limit, own);
  }

  /** Returns a copy that excludes the events that the subscriber's own peer publishes. */
  public Buffer withoutOwn() {
    return new Buffer(overflow, events, bytes, false);
  }
}
