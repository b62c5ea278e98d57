package io.kaiku.consumer;

/**
 * Thrown by a handler for an event that only another consumer can handle. The event holds back its
 * key, and the attempt does not count.
 */
public final class DeclinedException extends RuntimeException {
  private static final long serialVersionUID = 1;

  public DeclinedException(String reason) {
    super(reason, null, false, false);
  }
}
