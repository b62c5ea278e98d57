package io.kaiku.consumer;

/** Thrown by a handler for an event that no further attempt can handle. */
public final class PermanentException extends RuntimeException {
  private static final long serialVersionUID = 1;

  public PermanentException(String reason) {
    super(reason, null, false, false);
  }
}
