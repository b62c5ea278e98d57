package io.kaiku.durable.actor;

import io.kaiku.durable.core.client.MemoryShare;
import java.util.concurrent.Semaphore;

/**
 * Memory that the clients of all durable topics borrow to enlarge their windows, on connections
 * with a long round trip or for blocked events. Thread-safe.
 */
final class WindowBudget {
  private static final int MAX_BYTES = 64 << 20;

  /** A heap of up to this size has nothing to lend. */
  private static final long SMALL_HEAP_BYTES = 128 << 20;

  private final Semaphore free;

  WindowBudget(long heapBytes) {
    free = new Semaphore(Math.clamp((heapBytes - SMALL_HEAP_BYTES) / 8, 0, MAX_BYTES));
  }

  boolean reserve(int bytes) {
    return free.tryAcquire(bytes);
  }

  void release(int bytes) {
    free.release(bytes);
  }

  /** Returns an empty share, which is not thread-safe. */
  MemoryShare newShare() {
    return new MemoryShare() {
      private int heldBytes;

      @Override
      public boolean resize(int bytes) {
        if (bytes < heldBytes) {
          release(heldBytes - bytes);
        } else if (bytes > heldBytes && !reserve(bytes - heldBytes)) {
          return false;
        }
        heldBytes = bytes;
        return true;
      }
    };
  }
}
