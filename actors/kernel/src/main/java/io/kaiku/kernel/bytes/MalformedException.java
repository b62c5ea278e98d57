package io.kaiku.kernel.bytes;

import org.jspecify.annotations.Nullable;

/**
 * Thrown when external input is invalid. The message describes the problem and names any limit that
 * was exceeded.
 *
 * <p>The exception has no stack trace, because the fault is in the input and hostile input must be
 * cheap to reject.
 */
public final class MalformedException extends Exception {
  /** Creates an exception without a cause. */
  public MalformedException(String message) {
    this(message, null);
  }

  /** Creates an exception with an optional cause. */
  public MalformedException(String message, @Nullable Throwable cause) {
    super(message, cause, false, false);
  }
}
