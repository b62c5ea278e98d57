package io.kaiku.lab.bench.soak;

import com.sun.management.UnixOperatingSystemMXBean;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.ByteBufAllocatorMetricProvider;
import java.io.IOException;
import java.lang.management.BufferPoolMXBean;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryType;
import java.lang.management.MemoryUsage;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Objects;
import java.util.stream.Stream;

/** What is sampled in each process that lives for the whole run. */
public enum Resource {
  HEAP(256 << 10),
  DIRECT(512 << 10),
  THREADS(2),
  DESCRIPTORS(2),
  /** Only reported: it follows the JIT compiler and the C library's allocator. */
  RSS(Double.POSITIVE_INFINITY),
  /** Only reported: it rises and falls with the segments. */
  STORE(Double.POSITIVE_INFINITY);

  /** The largest buffer that Netty's pool takes from a size class is just below 17 KiB. */
  private static final int MAX_POOLED_BYTES = 17 << 10;

  private static final int SMALLEST_SIZE_CLASS = 32;

  /** The rise from one window of a {@link Trend} to the next that counts as noise. */
  final double tolerance;

  Resource(double tolerance) {
    this.tolerance = tolerance;
  }

  /** Returns the name in reports and in a worker's response. */
  public String label() {
    return name().toLowerCase(Locale.ROOT);
  }

  boolean isJudged() {
    return Double.isFinite(tolerance);
  }

  String format(double value) {
    return this == THREADS || this == DESCRIPTORS
        ? Long.toString(Math.round(value))
        : String.format(Locale.ROOT, "%.1f", value / (1 << 20));
  }

  /** Measures this process. The heap comes first, because its collection releases the others. */
  long measure(Path store) throws IOException {
    return switch (this) {
      case HEAP -> liveHeap();
      case DIRECT -> directMemory();
      case THREADS -> ManagementFactory.getThreadMXBean().getThreadCount();
      case DESCRIPTORS ->
          ManagementFactory.getPlatformMXBean(UnixOperatingSystemMXBean.class)
              .getOpenFileDescriptorCount();
      case RSS -> residentBytes();
      case STORE -> sizeOf(store);
    };
  }

  private static long liveHeap() {
    ManagementFactory.getMemoryMXBean().gc();
    return ManagementFactory.getMemoryPoolMXBeans().stream()
        .filter(pool -> pool.getType() == MemoryType.HEAP)
        .map(MemoryPoolMXBean::getCollectionUsage)
        .filter(Objects::nonNull)
        .mapToLong(MemoryUsage::getUsed)
        .sum();
  }

  /** The JDK counts Netty's buffers on some versions only, so those can be counted twice. */
  private static long directMemory() {
    fillBufferPool();
    return ((ByteBufAllocatorMetricProvider) ByteBufAllocator.DEFAULT).metric().usedDirectMemory()
        + ManagementFactory.getPlatformMXBeans(BufferPoolMXBean.class).stream()
            .mapToLong(BufferPoolMXBean::getMemoryUsed)
            .sum();
  }

  /**
   * The pool keeps a chunk for each size class from its first use. Rare sizes can first occur at
   * any time, and two of them in successive windows would look like a leak.
   */
  private static void fillBufferPool() {
    for (int size = SMALLEST_SIZE_CLASS; size <= MAX_POOLED_BYTES; size += SMALLEST_SIZE_CLASS) {
      ByteBufAllocator.DEFAULT.directBuffer(size).release();
    }
  }

  private static long residentBytes() throws IOException {
    try (Stream<String> lines = Files.lines(Path.of("/proc/self/status"))) {
      return lines
          .filter(line -> line.startsWith("VmRSS:"))
          .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")) << 10)
          .sum();
    } catch (NoSuchFileException notLinux) {
      return 0;
    }
  }

  /** {@link java.io.File} ignores the files that the keeper deletes meanwhile. */
  private static long sizeOf(Path path) {
    var children = path.toFile().listFiles();
    return children == null
        ? path.toFile().length()
        : Stream.of(children).mapToLong(child -> sizeOf(child.toPath())).sum();
  }
}
