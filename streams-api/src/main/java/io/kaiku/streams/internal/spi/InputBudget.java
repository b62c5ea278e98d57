package io.kaiku.streams.internal.spi;

import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.Set;
import java.util.function.LongSupplier;

/**
 * The memory for the unfinished messages of all HTTP and NATS clients of a process. When it is
 * exceeded, the client whose input is the largest and has stalled the longest loses its share, so a
 * client that makes progress never waits for one that does not. Thread-safe.
 */
public final class InputBudget {
  private static final long MAX_BYTES = 64 << 20;

  /** The budget of this process. */
  public static final InputBudget SHARED = new InputBudget(MAX_BYTES, System::nanoTime);

  /** Why a client has lost its share. */
  public static final String CAUSE =
      "the unfinished messages of all clients exceed " + (MAX_BYTES >> 20) + " MiB";

  private final long maxBytes;
  private final LongSupplier nanoClock;
  private final Set<Share> holding = new HashSet<>();
  private long totalBytes;

  InputBudget(long maxBytes, LongSupplier nanoClock) {
    this.maxBytes = maxBytes;
    this.nanoClock = nanoClock;
  }

  /**
   * Returns the share of a client, which is empty.
   *
   * @param onEvicted releases its input. It runs once, on any thread, and must not block.
   */
  public Share newShare(Runnable onEvicted) {
    return new Share(onEvicted);
  }

  private synchronized Set<Share> resize(Share share, long bytes) {
    if (share.isEvicted) {
      return Set.of();
    }
    long nowNanos = nanoClock.getAsLong();
    record(share, bytes);
    share.changedNanos = nowNanos;
    Set<Share> evicted = totalBytes > maxBytes ? new HashSet<>() : Set.of();
    while (totalBytes > maxBytes) {
      Share worst =
          Collections.max(
              holding,
              Comparator.comparingDouble(
                  one -> one.bytes * Math.max(1.0, (double) (nowNanos - one.changedNanos))));
      record(worst, 0);
      worst.isEvicted = true;
      evicted.add(worst);
    }
    return evicted;
  }

  private void record(Share share, long bytes) {
    totalBytes += bytes - share.bytes;
    share.bytes = bytes;
    if (bytes == 0) {
      holding.remove(share);
    } else {
      holding.add(share);
    }
  }

  /** What one client holds. */
  public final class Share {
    private final Runnable onEvicted;
    private volatile long bytes;
    private volatile long changedNanos;
    private boolean isEvicted;

    private Share(Runnable onEvicted) {
      this.onEvicted = onEvicted;
    }

    /** Records that its client is not stalled, although its size is the same. */
    public void touch() {
      if (bytes > 0) {
        changedNanos = nanoClock.getAsLong();
      }
    }

    /** Records its present size, which must be 0 in the end. That may evict any share. */
    public void set(long size) {
      if (size != bytes) {
        resize(this, size).forEach(share -> share.onEvicted.run());
      }
    }
  }
}
