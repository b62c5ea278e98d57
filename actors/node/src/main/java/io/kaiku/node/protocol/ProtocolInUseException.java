package io.kaiku.node.protocol;

/** Thrown when a handler is registered for a protocol that already has one. */
public final class ProtocolInUseException extends IllegalStateException {
  private static final long serialVersionUID = 1;

  public ProtocolInUseException(String message) {
    super(message);
  }
}
