package io.kaiku.gossipsub.core.ordering;

/**
 * The limits of event streams.
 *
 * @param retentionMs how long batches are cached, and how long a gap may see no progress before its
 *     events are reported as missed
 * @param cacheBytes the size of the cache, which includes the batches that wait behind gaps
 * @param maxStreams the most streams of remote peers whose position is kept
 */
public record OrderingConfig(long retentionMs, long cacheBytes, int maxStreams) {

  /** The values of {@code reference.conf}, for simulations. */
  public static final OrderingConfig DEFAULTS = new OrderingConfig(60_000, 256L << 20, 65_536);

  /** Rejects invalid values. */
  public OrderingConfig {
    if (retentionMs < 1_000 || retentionMs > 86_400_000 || cacheBytes < 65_536 || maxStreams < 1) {
      throw new IllegalArgumentException(
          "kaiku.gossipsub.ordering needs a retention of 1 s to 1 day, a cache-bytes of at least"
              + " 64 KiB and a positive max-streams, not "
              + retentionMs
              + " ms, "
              + cacheBytes
              + " and "
              + maxStreams);
    }
  }

  /** Returns how long the last batch of a stream is cached, which proves the size of a gap. */
  long lastBatchRetentionMs() {
    return 10 * retentionMs;
  }
}
