package io.kaiku.telemetry.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.disk.Disk;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.NavigableSet;
import org.jspecify.annotations.Nullable;

/**
 * The last period in which a reporter has used its one report, for each task. It outlives the
 * reporter's machine, and with a disk also its process. Not thread-safe.
 */
public final class ReportedPeriods {
  private static final String KIND = "reported";

  private final @Nullable Disk disk;
  private final Map<Bytes, Long> last = new LinkedHashMap<>();

  /** Creates a record that is kept on a disk, or only in memory if that is null. */
  public ReportedPeriods(@Nullable Disk disk) {
    this.disk = disk;
  }

  /**
   * Returns the last used period. Without a record, the current period counts as used, because an
   * earlier process may have reported in it.
   */
  long last(TaskConfig task, long currentPeriod) throws IOException {
    Long known = last.get(task.id());
    if (known != null) {
      return known;
    }
    if (disk != null) {
      NavigableSet<Long> stored = new PeriodFiles(disk, task).periods(KIND);
      if (!stored.isEmpty()) {
        last.put(task.id(), stored.last());
        return stored.last();
      }
    }
    use(task, currentPeriod);
    return currentPeriod;
  }

  /** Records a period durably. If that fails, the period is lost. */
  void use(TaskConfig task, long period) throws IOException {
    last.put(task.id(), period);
    if (disk != null) {
      new PeriodFiles(disk, task).putOnly(period, KIND, Bytes.EMPTY);
    }
  }
}
