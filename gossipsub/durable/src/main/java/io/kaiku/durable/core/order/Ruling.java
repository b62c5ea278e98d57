package io.kaiku.durable.core.order;

import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.Refusal;

/** What the tables say about a batch. */
public sealed interface Ruling {
  /**
   * It is the next of its stream.
   *
   * @param lost the number of events before it that were acknowledged to its publisher, and that
   *     the topic does not have
   */
  record Next(long lost) implements Ruling {}

  /** It is in the topic. */
  record Stored(Receipt receipt) implements Ruling {}

  /** It cannot be appended. */
  record Rejected(Refusal refusal) implements Ruling {}
}
