package io.kaiku.streams.hostile.bad;

import io.kaiku.streams.testing.Poll;
import java.lang.management.BufferPoolMXBean;
import java.lang.management.ManagementFactory;

/** The memory of this process that is really in use. */
public final class MemoryUsage {
  private MemoryUsage() {}

  /** Bytes of the heap that survive a collection, and of direct buffers. */
  public static long used() {
    System.gc();
    return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed()
        + ManagementFactory.getPlatformMXBeans(BufferPoolMXBean.class).stream()
            .mapToLong(BufferPoolMXBean::getMemoryUsed)
            .sum();
  }

  /**
   * Waits until at most {@code slack} bytes more are in use than before. A single reading would
   * also count the buffers that are still in flight.
   */
  public static void isBackTo(long before, long slack) {
    Poll.until("memory use is within " + slack + " bytes", () -> used() - before <= slack);
  }
}
