package io.kaiku.node.protocol;

/**
 * The delivery outcome of a message to which the codec has assigned an identifying key. A carrier
 * reports it at most once.
 */
public sealed interface CarrierEvent {

  /** Returns the key that the codec assigned to the message. */
  Object key();

  /** The remote peer has acknowledged the message. */
  record Received(Object key) implements CarrierEvent {}

  /**
   * The message was written to the substream, but no acknowledgement will follow: the protocol has
   * none, or the substream has ended.
   */
  record Written(Object key) implements CarrierEvent {}

  /** The message was dropped from the send queue. */
  record Lost(Object key, Cause cause) implements CarrierEvent {}

  /** The reason why a message was dropped. */
  enum Cause {
    /** The send queue was full, and the message was the oldest one of the lowest priority. */
    OVERFLOW,
    /** The message waited longer than its time to live. */
    EXPIRED,
    /** The message was cancelled by its key. */
    CANCELLED,
    /** The message was dropped because the substream or the connection ended. */
    DISCONNECTED
  }
}
