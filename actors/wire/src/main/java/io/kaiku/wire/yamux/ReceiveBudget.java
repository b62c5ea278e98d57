package io.kaiku.wire.yamux;

/**
 * A memory budget that many sessions share for their buffered data. Each session limits what one
 * remote peer can make it buffer; this budget limits the total for all peers. Implementations must
 * be thread-safe.
 */
public interface ReceiveBudget {
  /**
   * Reserves all of the bytes or none.
   *
   * @param held the bytes that the calling session has already reserved
   * @return whether the bytes were reserved
   */
  boolean reserve(long bytes, long held);

  /**
   * Reserves bytes to enlarge a send or receive window. Such reservations are long-lived, so the
   * implementation keeps part of the budget for {@link #reserve}.
   */
  boolean reserveGrowth(long bytes, long held);

  /** Releases reserved bytes. */
  void release(long bytes);
}
