package io.kaiku.durable.core.order;

import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.Refusal;

/** The decision of the sequencer's tables on a batch. */
public sealed interface Ruling {
  /**
   * The batch is the next of its stream.
   *
   * @param lost the number of events before it that were acknowledged to its publisher, and that
   *     the topic does not have
   */
  record Next(long lost) implements Ruling {}

  /** The batch is stored in the topic. */
  record Stored(Receipt receipt) implements Ruling {}

  /** The batch cannot be appended. */
  record Rejected(Refusal refusal) implements Ruling {}
}
