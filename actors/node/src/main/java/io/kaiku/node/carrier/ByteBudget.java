package io.kaiku.node.carrier;

import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** A limit on the bytes that a set of substreams may buffer together. Thread-safe. */
public final class ByteBudget {

  /** Signals that a reservation would exceed the budget. */
  public static final class ExhaustedException extends Exception {
    /**
     * Creates the exception without a stack trace, which would be costly because remote peers can
     * trigger it at any rate.
     */
    ExhaustedException(long maxBytes) {
      super(
          "the substreams of this protocol have reached their buffer limit of "
              + maxBytes
              + " bytes",
          null,
          false,
          false);
    }
  }

  private final @Nullable ByteBudget parent;
  private volatile long maxBytes;
  private final AtomicLong used = new AtomicLong();

  /** Creates an unused budget of this many bytes. */
  public ByteBudget(long maxBytes) {
    this(maxBytes, null);
  }

  private ByteBudget(long maxBytes, @Nullable ByteBudget parent) {
    this.maxBytes = maxBytes;
    this.parent = parent;
  }

  /** Returns a budget of at most this many bytes, whose reservations also count in this one. */
  public ByteBudget share(long shareBytes) {
    return new ByteBudget(shareBytes, this);
  }

  /** Replaces the limit. Bytes that are already reserved stay reserved. */
  void resize(long newMaxBytes) {
    maxBytes = newMaxBytes;
  }

  /** Reserves all of the given bytes, or none if they exceed the budget. */
  public void reserve(long bytes) throws ExhaustedException {
    if (parent != null) {
      parent.reserve(bytes);
    }
    if (used.addAndGet(bytes) > maxBytes) {
      release(bytes);
      throw new ExhaustedException(maxBytes);
    }
  }

  /** Releases reserved bytes. */
  public void release(long bytes) {
    used.addAndGet(-bytes);
    if (parent != null) {
      parent.release(bytes);
    }
  }

  /** Returns the number of reserved bytes. */
  public long usedBytes() {
    return used.get();
  }
}
