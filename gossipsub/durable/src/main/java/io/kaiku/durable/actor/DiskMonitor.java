package io.kaiku.durable.actor;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Exports how full the file system of a log store is, and warns before it is full. */
final class DiskMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(DiskMonitor.class);
  private static final int WARNING_PERCENT = 80;
  private static final int STEP_PERCENT = 5;

  private final Path directory;
  private final List<Runnable> removers;
  private volatile long usedBytes;
  private volatile long maxBytes;
  private long nextWarningPercent = WARNING_PERCENT;

  DiskMonitor(Path directory, PeerId self) {
    this.directory = directory;
    Map<String, String> tags = Map.of("peer", Metrics.peerTag(self), "limit", "durable.disk");
    this.removers =
        List.of(
            Metrics.gauge(MetricNames.LIMITS_HELD, tags, () -> usedBytes),
            Metrics.gauge(MetricNames.LIMITS_MAX, tags, () -> maxBytes));
  }

  /**
   * Measures the file system as {@code df} does. It may block.
   *
   * @return whether a warning was logged; the warning is repeated only after usage has grown
   *     further
   */
  boolean sample() {
    try {
      FileStore disk = Files.getFileStore(directory);
      usedBytes = disk.getTotalSpace() - disk.getUnallocatedSpace();
      maxBytes = usedBytes + disk.getUsableSpace();
    } catch (IOException e) {
      return false; // The store reports a directory that has become unusable.
    }
    long percent = (long) (100.0 * usedBytes / Math.max(1, maxBytes));
    if (percent < WARNING_PERCENT - STEP_PERCENT) {
      nextWarningPercent = WARNING_PERCENT;
    }
    if (percent < nextWarningPercent) {
      return false;
    }
    nextWarningPercent = percent + STEP_PERCENT;
    LOG.warn(
        "the disk of the store in {} is {} % full, and the keeper will refuse events when it is"
            + " full; free space, or shorten the retention",
        directory, percent);
    return true;
  }

  void close() {
    removers.forEach(Runnable::run);
  }
}
