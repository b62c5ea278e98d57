package io.kaiku.interop;

/** Thrown when a case fails. The message states what was expected and what happened. */
public final class InteropException extends RuntimeException {
  private static final long serialVersionUID = 1;

  InteropException(String message) {
    super(message);
  }
}
