package io.kaiku.streams.internal.spi;

import io.kaiku.streams.DurableException;
import java.util.concurrent.atomic.AtomicLong;

/** The heap that the views of tables may take together. Thread-safe. */
public final class ViewMemory {

  public static final ViewMemory SHARED = new ViewMemory(Runtime.getRuntime().maxMemory() / 2);

  private final long maxBytes;
  private final AtomicLong usedBytes = new AtomicLong();

  public ViewMemory(long maxBytes) {
    this.maxBytes = maxBytes;
  }

  /** Adds to the bytes in use, or subtracts from them. */
  public void add(long bytes) {
    usedBytes.addAndGet(bytes);
  }

  /** Throws unless some bytes fit in addition to those in use. */
  public void requireRoom(String table, long bytes) {
    if (usedBytes.get() + bytes > maxBytes) {
      throw new DurableException.Refused(
          "the view of table "
              + table
              + " does not fit into the "
              + (maxBytes >> 20)
              + " MiB that all views may take, which is half of the heap",
          "raise the heap, close other views, limit the view to a prefix, or read keys with get",
          false);
    }
  }
}
