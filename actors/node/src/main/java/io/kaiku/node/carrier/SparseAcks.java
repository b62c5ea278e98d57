package io.kaiku.node.carrier;

/**
 * Marks the {@link LinkCodec} of a protocol that does not always wait for acknowledgements.
 * Acknowledging each message would double the packets, so a busy link requests that only at an
 * interval.
 */
public interface SparseAcks {
  /**
   * Returns the least time between two requests, unless the window needs them sooner. It is 0 while
   * the protocol waits for the outcome of a message. Called on event loops.
   */
  long ackIntervalMs();

  /**
   * Returns whether the protocol soon replaces a message anyway, as it does a heartbeat. Such a
   * message is neither acknowledged nor sent again on another connection.
   */
  boolean isExpendable(LinkCodec.Frame frame);
}
