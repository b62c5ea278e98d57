package io.kaiku.consumer;

/**
 * Thrown by a handler whose database has failed. The event is handed out again after a pause, and
 * the attempt does not count.
 */
public final class OutageException extends RuntimeException {
  private static final long serialVersionUID = 1;

  public OutageException(Exception cause) {
    super(cause.toString(), cause, false, false);
  }
}
