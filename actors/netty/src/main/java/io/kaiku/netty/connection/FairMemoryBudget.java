package io.kaiku.netty.connection;

import io.kaiku.wire.yamux.ReceiveBudget;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Divides a memory budget among connections with the dynamic threshold algorithm: a connection may
 * reserve at most as much as remains free. A single connection can therefore use half of the
 * budget, a hundred greedy ones about a hundredth each, and some memory always remains for a new
 * connection. Windows may grow only within half of the budget. Thread-safe.
 */
public final class FairMemoryBudget implements ReceiveBudget {
  private final long maxBytes;
  private final AtomicLong used = new AtomicLong();

  /** Creates an unused budget of {@code maxBytes}. */
  public FairMemoryBudget(long maxBytes) {
    this.maxBytes = maxBytes;
  }

  @Override
  public boolean reserve(long bytes, long alreadyReserved) {
    return reserve(bytes, alreadyReserved, maxBytes);
  }

  @Override
  public boolean reserveGrowth(long bytes, long alreadyReserved) {
    return reserve(bytes, alreadyReserved, maxBytes / 2);
  }

  @Override
  public void release(long bytes) {
    if (bytes != 0) {
      used.addAndGet(-bytes);
    }
  }

  /** Returns the bytes currently reserved. */
  public long used() {
    return used.get();
  }

  private boolean reserve(long bytes, long alreadyReserved, long limit) {
    while (true) {
      long before = used.get();
      if (alreadyReserved + bytes > limit - before) {
        return false;
      }
      if (used.compareAndSet(before, before + bytes)) {
        return true;
      }
    }
  }
}
