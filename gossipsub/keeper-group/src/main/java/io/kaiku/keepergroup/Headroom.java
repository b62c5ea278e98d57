package io.kaiku.keepergroup;

import io.kaiku.node.metrics.LogThrottle;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The last part of each of a member's disks, in which a group takes no more events. It holds those
 * that are already on their way, a snapshot, and the entries that free space.
 */
final class Headroom {
  private static final Logger LOG = LoggerFactory.getLogger(Headroom.class);
  private static final long MAX_BYTES = 256 << 20;

  /** It takes at most one in so many parts of a small disk. */
  private static final int PARTS = 8;

  private final LogVolume volume;
  private final List<Path> directories;
  private final LogThrottle warnings = new LogThrottle();
  private volatile boolean isUsed;

  Headroom(LogDirectory log, Optional<Path> store) {
    this.volume = log.volume();
    this.directories = Stream.concat(Stream.of(log.root()), store.stream()).toList();
  }

  /** Measures the disks. Only the log's thread calls it. */
  void sample() throws IOException {
    boolean isLow = false;
    for (Path directory : directories) {
      isLow |= isLow(directory);
    }
    isUsed = isLow;
  }

  private boolean isLow(Path directory) throws IOException {
    long bytes = Math.min(MAX_BYTES, volume.totalBytes(directory) / PARTS);
    // The margin keeps equal disks from passing the leadership around as segments come and go.
    boolean isLow = bytes > 0 && volume.usableBytes(directory) < bytes + (isUsed ? bytes / 2 : 0);
    if (isLow && warnings.record(1, TimeUnit.NANOSECONDS.toMillis(System.nanoTime())) > 0) {
      LOG.warn(
          "the disk of {} has no space left for events, because the group needs the last {}"
              + " MiB; enlarge it, delete a topic, or shorten a retention",
          directory,
          bytes >> 20);
    }
    return isLow;
  }

  boolean isUsed() {
    return isUsed;
  }
}
