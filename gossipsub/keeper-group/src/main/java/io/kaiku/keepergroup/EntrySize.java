package io.kaiku.keepergroup;

import com.sun.management.HotSpotDiagnosticMXBean;
import io.kaiku.durable.core.group.GroupLog;
import java.lang.management.ManagementFactory;

/**
 * Chooses the size of a full entry. Larger entries need fewer syncs and messages, but G1 allocates
 * an array of half a region outside its young generation, which costs more than that saves.
 */
final class EntrySize {
  static final int PREFERRED = forRegion(regionBytes());

  private EntrySize() {}

  static int forRegion(long regionBytes) {
    return Math.clamp(regionBytes >> 20, 1, 4) * GroupLog.ENTRY_BYTES;
  }

  /** Returns 0 for another collector, another JVM, or a runtime without the management modules. */
  private static long regionBytes() {
    try {
      return Long.parseLong(
          ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class)
              .getVMOption("G1HeapRegionSize")
              .getValue());
    } catch (RuntimeException | LinkageError e) {
      return 0;
    }
  }
}
