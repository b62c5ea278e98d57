package io.kaiku.keepergroup;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.TimeUnit;

/**
 * Measures the entries that a follower has received but not applied. Ratis keeps all of them in
 * memory, without a limit. Thread-safe.
 */
final class ApplyBacklog {
  static final int MAX_BYTES = 12 << 20;

  private record Received(long index, int bytes) {}

  private final Deque<Received> entries = new ArrayDeque<>();
  private long bytes;

  private long appliedIndex = -1;

  /** Adds the entries of a request, which end at an index. */
  synchronized void onReceived(long index, int size) {
    if (index <= appliedIndex) {
      return;
    }
    while (!entries.isEmpty() && entries.getLast().index >= index) {
      bytes -= entries.removeLast().bytes;
    }
    entries.add(new Received(index, size));
    bytes += size;
  }

  synchronized long bytes() {
    return bytes;
  }

  synchronized void onApplied(long index) {
    appliedIndex = index;
    while (!entries.isEmpty() && entries.getFirst().index <= index) {
      bytes -= entries.removeFirst().bytes;
    }
    notifyAll();
  }

  /**
   * Waits up to a timeout for room for more entries, and returns whether there is room. There is
   * always room if none of the entries is committed, because their commit may depend on further
   * ones.
   */
  synchronized boolean awaitRoom(long commitIndex, long timeoutMs) throws InterruptedException {
    long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(timeoutMs);
    while (bytes > MAX_BYTES && entries.getFirst().index <= commitIndex) {
      long left = deadline - System.nanoTime();
      if (left <= 0) {
        return false;
      }
      TimeUnit.NANOSECONDS.timedWait(this, left);
    }
    return true;
  }
}
