package io.kaiku.lab.sim.heap;

import com.sun.management.HotSpotDiagnosticMXBean;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryType;
import java.lang.management.MemoryUsage;
import java.lang.ref.WeakReference;
import java.util.Comparator;
import java.util.Locale;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.ForkJoinWorkerThread;
import java.util.concurrent.TimeUnit;
import org.slf4j.LoggerFactory;

/**
 * Ends a simulation that does not fit into the heap. Its peers live for the whole run, so they must
 * fit into the old generation. Beyond that size, the JVM would collect garbage for hours before it
 * throws an {@link OutOfMemoryError}.
 */
public final class HeapGuard {
  /** The share of the old generation that a run may be expected to fill. */
  private static final double PLANNED_SHARE = 0.9;

  /** The share that may remain in use after a collection. */
  private static final double MAX_SHARE = 0.97;

  private static final MemoryPoolMXBean OLD_GENERATION =
      ManagementFactory.getMemoryPoolMXBeans().stream()
          .filter(pool -> pool.getType() == MemoryType.HEAP)
          .max(
              Comparator.comparing(MemoryPoolMXBean::isUsageThresholdSupported)
                  .thenComparingLong(pool -> pool.getUsage().getMax()))
          .orElseThrow();

  static {
    Thread.setDefaultUncaughtExceptionHandler(HeapGuard::onUncaught);
    awaitWorkers(0); // Linking the call needs memory.
  }

  private HeapGuard() {}

  /** A full heap can also end a worker between its tasks. The run reports that with its remedy. */
  private static void onUncaught(Thread thread, Throwable failure) {
    if (!(failure instanceof OutOfMemoryError && thread instanceof ForkJoinWorkerThread)) {
      LoggerFactory.getLogger(HeapGuard.class).error("{} has failed", thread.getName(), failure);
    }
  }

  /**
   * Checks before a run that its peers fit.
   *
   * @param peers the peers of this process
   * @throws CommandException if they do not, with the size of a heap in which they would
   */
  public static void requireRoom(long peers, long bytesPerPeer) {
    double room = PLANNED_SHARE * (double) capacity();
    double needed = (double) peers * (double) bytesPerPeer;
    if (needed > room) {
      long heapGib = (long) Math.ceil(needed / room * (double) maxHeap() / (1 << 30));
      throw new CommandException(
          ExitCode.FAILED,
          String.format(
              Locale.ROOT,
              "%,d peers of %,d bytes each do not fit into this process, which has room for %,d."
                  + " Simulate fewer, or set KAIKU_JAVA_OPTS='-Xms%dg -Xmx%dg'",
              peers,
              bytesPerPeer,
              (long) room / bytesPerPeer,
              heapGib,
              heapGib));
    }
  }

  /**
   * Checks during a run that the last collection has freed enough memory.
   *
   * @throws CommandException if it has not
   */
  public static void check() {
    MemoryUsage collected = OLD_GENERATION.getCollectionUsage();
    if (collected != null && (double) collected.getUsed() > MAX_SHARE * (double) capacity()) {
      throw exhausted();
    }
  }

  /** Returns the error for a run that has filled the heap. */
  public static CommandException exhausted() {
    awaitWorkers(60);
    return new CommandException(
        ExitCode.FAILED,
        String.format(
            Locale.ROOT,
            "the simulation has filled the heap of %,d MiB. Simulate less, or raise -Xmx in"
                + " KAIKU_JAVA_OPTS",
            maxHeap() >> 20));
  }

  /** A worker that is still running keeps the simulation reachable, and so the heap full. */
  private static void awaitWorkers(int seconds) {
    ForkJoinPool.commonPool().awaitQuiescence(seconds, TimeUnit.SECONDS);
  }

  /** Collects garbage and returns the bytes in use; empty if the JVM ignores such requests. */
  public static OptionalLong liveBytes() {
    var garbage = new WeakReference<>(new Object());
    ManagementFactory.getMemoryMXBean().gc();
    return garbage.refersTo(null) ? OptionalLong.of(usedAfterCollection()) : OptionalLong.empty();
  }

  /** The current usage would include the allocation buffers that threads have taken since. */
  private static long usedAfterCollection() {
    return ManagementFactory.getMemoryPoolMXBeans().stream()
        .filter(pool -> pool.getType() == MemoryType.HEAP)
        .map(MemoryPoolMXBean::getCollectionUsage)
        .filter(Objects::nonNull)
        .mapToLong(MemoryUsage::getUsed)
        .sum();
  }

  private static long capacity() {
    long max = OLD_GENERATION.getUsage().getMax();
    return max > 0 ? max : maxHeap();
  }

  /** Returns the value of {@code -Xmx}, which {@link Runtime#maxMemory} understates. */
  private static long maxHeap() {
    return Long.parseLong(
        ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class)
            .getVMOption("MaxHeapSize")
            .getValue());
  }
}
