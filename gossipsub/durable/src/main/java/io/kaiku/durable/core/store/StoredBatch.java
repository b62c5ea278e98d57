package io.kaiku.durable.core.store;

import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.util.List;

/**
 * A batch as a store sees it.
 *
 * @param first the number of its first event, from 1
 * @param count the number of its events
 * @param timeMs its timestamp, which is not negative and never falls within a stream
 * @param parts its encoding, of at most {@link #MAX_BYTES}, which the store does not interpret, and
 *     returns in one part
 */
public record StoredBatch(StreamId stream, long first, int count, long timeMs, List<Bytes> parts) {

  /** The largest body. */
  public static final int MAX_BYTES = 2 << 20;

  public StoredBatch(StreamId stream, long first, int count, long timeMs, Bytes body) {
    this(stream, first, count, timeMs, List.of(body));
  }

  /** Returns the encoding, which is a copy if there are several parts. */
  public Bytes body() {
    return parts.size() == 1 ? parts.getFirst() : Bytes.join(parts.toArray(Bytes[]::new));
  }

  /** Returns the size of the encoding. */
  public int size() {
    int size = 0;
    for (Bytes part : parts) {
      size += part.size();
    }
    return size;
  }

  /** Returns the same batch in one part. */
  public StoredBatch joined() {
    return new StoredBatch(stream, first, count, timeMs, body());
  }

  /** Returns the number of the last event. */
  public long last() {
    return first + count - 1;
  }
}
