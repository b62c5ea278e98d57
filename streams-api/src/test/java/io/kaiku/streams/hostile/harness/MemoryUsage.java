package io.kaiku.streams.hostile.harness;

import io.kaiku.harness.Wait;
import java.lang.management.BufferPoolMXBean;
import java.lang.management.ManagementFactory;

/** Measures the live memory of this process. */
public final class MemoryUsage {
  private MemoryUsage() {}

  /** Returns the bytes in use on the heap after a collection, plus those in direct buffers. */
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
  public static void awaitWithin(long before, long slack) {
    Wait.until("memory use is within " + slack + " bytes", () -> used() - before <= slack);
  }
}
