package io.kaiku.durable.core.rpc;

/**
 * Measures a page, and derives how much larger than usual the next one should be. The path is idle
 * for a round trip between two pages, so a page should take about two round trips to transfer and
 * process.
 */
public final class PageMeter {
  /** The size of a full page without {@link DurableMessage.Read#extraBytes}. */
  public static final int FULL_BYTES = 4 << 20;

  /** The most that a page can grow. It must fit into the 16 MiB of a link's send queue. */
  public static final int MAX_EXTRA_BYTES = 8 << 20;

  /** A page is also full at this many events, because a reader needs memory for each. */
  private static final int FULL_EVENTS = 8_192;

  /** A keeper returns to small pages if the next request takes much longer than this. */
  private static final long MAX_CYCLE_MS = 350;

  private long bytes;
  private long events;
  private long batches;

  /** Adds a batch to the page. */
  public void add(int batchBytes, int batchEvents) {
    bytes += batchBytes;
    events += batchEvents;
    batches++;
  }

  /** Returns the bytes of the page, or the equivalent of its events or batches if that is more. */
  public long size() {
    return Math.max(
        bytes,
        Math.max(
            events * FULL_BYTES / FULL_EVENTS, batches * FULL_BYTES / DurableMessage.MAX_BATCHES));
  }

  /**
   * Starts to measure the next page, and returns the extra bytes to request for it.
   *
   * @param cycleMs the time since the previous request
   * @param roundTripMs the round trip without queueing
   */
  public int next(long cycleMs, long roundTripMs) {
    long targetMs = Math.min(2 * roundTripMs, MAX_CYCLE_MS - roundTripMs);
    long wanted = Math.min(2 * size(), size() * targetMs / Math.max(1, cycleMs - roundTripMs));
    bytes = 0;
    events = 0;
    batches = 0;
    return Math.clamp(wanted - FULL_BYTES, 0, MAX_EXTRA_BYTES);
  }
}
