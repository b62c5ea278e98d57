package io.kaiku.durable.core.store;

import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;

/**
 * A batch as a store sees it.
 *
 * @param first the number of its first event, from 1
 * @param count the number of its events
 * @param timeMs its timestamp, which is not negative and never falls within a stream
 * @param body its encoding, of at most {@link #MAX_BYTES}, which the store does not interpret
 */
public record StoredBatch(StreamId stream, long first, int count, long timeMs, Bytes body) {

  /** The largest body. */
  public static final int MAX_BYTES = 2 << 20;

  /** Returns the number of the last event. */
  public long last() {
    return first + count - 1;
  }
}
