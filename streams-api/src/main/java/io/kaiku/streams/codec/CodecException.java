package io.kaiku.streams.codec;

import org.jspecify.annotations.Nullable;

/** Thrown by a {@link Codec} that cannot encode an event or decode bytes. */
public final class CodecException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** Creates an exception without a cause. */
  public CodecException(String message) {
    super(message);
  }

  /** Creates an exception with a cause, which may be null. */
  public CodecException(String message, @Nullable Throwable cause) {
    super(message, cause);
  }
}
