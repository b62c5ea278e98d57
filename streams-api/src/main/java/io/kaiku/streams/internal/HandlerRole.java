package io.kaiku.streams.internal;

/**
 * Implemented by a message handler that skips the events of its topic that are not of one subtype.
 * The members of a queue group compare that subtype, and report a difference.
 */
public interface HandlerRole {
  /** Returns the simple name of the subtype, or an empty string if the handler takes all events. */
  String role();
}
