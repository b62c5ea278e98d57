package io.kaiku.node.carrier;

/**
 * Marks the {@link LinkCodec} of a protocol that has its own responses. Acknowledging each of its
 * messages would double the packets, so a busy link requests that only at an interval.
 */
public interface SparseAcks {
  /** Returns the least time between two requests, unless the window needs them sooner. */
  long ackIntervalMs();

  /**
   * Returns whether the protocol soon replaces a message anyway, as it does a heartbeat. Such a
   * message is neither acknowledged nor sent again on another connection.
   */
  boolean isExpendable(LinkCodec.Frame frame);
}
