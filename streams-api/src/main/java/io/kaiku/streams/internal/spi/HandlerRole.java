package io.kaiku.streams.internal.spi;

/**
 * Implemented by a handler that is interchangeable only with handlers of the same role, such as one
 * that skips all but one subtype. The members of a queue group or a subscription compare their
 * roles, and those with a role take no events that another member would need.
 */
public interface HandlerRole {
  /** Returns the role, such as the name of a subtype. That of an ordinary handler is empty. */
  String role();

  /** Returns whether the handler ignores a message, which is then not observed. */
  default boolean skips(Object message) {
    return false;
  }

  static String of(Object handler) {
    return handler instanceof HandlerRole declared ? declared.role() : "";
  }
}
