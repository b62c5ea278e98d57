package io.kaiku.durable.core.sites;

/**
 * Decides how much each {@link SiteFeed} may have in transit and waiting. A window grows by what is
 * imported, and so doubles with each round trip. It is cut back to a quarter of a second's imports,
 * so that a slow link or disk gets no long queue.
 */
final class ImportWindows {
  /** The least sizes of all windows together, and the bounds of each one's share of that. */
  private static final long RESERVED_BYTES = 3 << 20;

  private static final long MIN_BYTES = 8 << 10;
  private static final long MAX_RESERVED_BYTES = 256 << 10;

  /** What they can grow by together. With the reserve, it fits into the send queue of a link. */
  private static final long SHARED_BYTES = 12 << 20;

  private static final long PERIOD_MS = 1_000;

  private int count;
  private long shared;

  /** The window of one feed. */
  final class Window {
    private long extra;
    private long consumed;
    private long periodEndMs = Long.MIN_VALUE;

    long bytes() {
      return Math.clamp(RESERVED_BYTES / count, MIN_BYTES, MAX_RESERVED_BYTES) + extra;
    }

    void onConsumed(long bytes) {
      consumed += bytes;
      resize(extra + Math.min(bytes, SHARED_BYTES - shared));
    }

    void tick(long nowMs) {
      if (nowMs >= periodEndMs) {
        periodEndMs = nowMs + PERIOD_MS;
        // A feed that has all of the shared bytes must leave some to one that begins later.
        resize(Math.min(extra - (shared == SHARED_BYTES ? extra / 8 : 0), consumed / 4));
        consumed = 0;
      }
    }

    void close() {
      resize(0);
      count--;
    }

    private void resize(long bytes) {
      shared += bytes - extra;
      extra = bytes;
    }
  }

  Window open() {
    count++;
    return new Window();
  }
}
