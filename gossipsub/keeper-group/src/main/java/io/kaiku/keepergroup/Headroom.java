package io.kaiku.keepergroup;

import io.kaiku.node.metrics.LogThrottle;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The last part of a log's disk, in which a group takes no more events. It holds those that are
 * already on their way, a snapshot, and the entries that free space.
 */
final class Headroom {
  private static final Logger LOG = LoggerFactory.getLogger(Headroom.class);
  private static final long MAX_BYTES = 256 << 20;

  /** It takes at most one in so many parts of a small disk. */
  private static final int PARTS = 8;

  private final LogDirectory directory;
  private final LogThrottle warnings = new LogThrottle();
  private volatile boolean isUsed;

  Headroom(LogDirectory directory) {
    this.directory = directory;
  }

  /** Measures the disk. Only the log's thread calls it. */
  void sample() throws IOException {
    long bytes = Math.min(MAX_BYTES, directory.volume().totalBytes(directory.root()) / PARTS);
    // The margin keeps equal disks from passing the leadership around as segments come and go.
    isUsed = directory.volume().usableBytes(directory.root()) < bytes + (isUsed ? bytes / 2 : 0);
    if (isUsed && warnings.record(1, TimeUnit.NANOSECONDS.toMillis(System.nanoTime())) > 0) {
      LOG.warn(
          "the disk of {} has no space left for events, because the group's log needs the last {}"
              + " MiB; enlarge it, delete a topic, or shorten a retention",
          directory.root(),
          bytes >> 20);
    }
  }

  boolean isUsed() {
    return isUsed;
  }
}
