package io.kaiku.node.carrier;

import java.util.concurrent.atomic.AtomicLong;

/** A bound on the bytes that many substreams may hold together. Thread-safe. */
public final class ByteBudget {

  /** Many substreams hold as many bytes together as they may. */
  public static final class ExhaustedException extends Exception {
    /** There is no stack trace, because remote peers decide how often this happens. */
    ExhaustedException(long maxBytes) {
      super(
          "the substreams of this protocol together hold " + maxBytes + " bytes, their limit",
          null,
          false,
          false);
    }
  }

  private volatile long maxBytes;
  private final AtomicLong used = new AtomicLong();

  /** Creates an unused budget of this many bytes. */
  public ByteBudget(long maxBytes) {
    this.maxBytes = maxBytes;
  }

  /** Replaces the limit. Bytes that are already reserved stay reserved. */
  void resize(long newMaxBytes) {
    maxBytes = newMaxBytes;
  }

  /** Takes bytes, all or none of them. */
  void reserve(long bytes) throws ExhaustedException {
    if (used.addAndGet(bytes) > maxBytes) {
      release(bytes);
      throw new ExhaustedException(maxBytes);
    }
  }

  /** Gives bytes back. */
  void release(long bytes) {
    used.addAndGet(-bytes);
  }

  /** What is taken now, in bytes. */
  public long usedBytes() {
    return used.get();
  }
}
