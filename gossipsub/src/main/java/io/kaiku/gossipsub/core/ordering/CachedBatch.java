package io.kaiku.gossipsub.core.ordering;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A batch in the cache. One that waits behind a gap has its own encoding. A delivered one is only a
 * reference into a {@link CachedBatches}, which does not retain the batch beyond its eviction, so a
 * slow subscriber can hold any number of them. Its public methods are thread-safe.
 */
public abstract class CachedBatch {
  final long first;
  final int count;
  final int size;

  /** When the batch was sealed, by the publisher's clock. */
  final long timeMs;

  CachedBatch(long first, int count, int size, long timeMs) {
    this.first = first;
    this.count = count;
    this.size = size;
    this.timeMs = timeMs;
  }

  /** A batch that waits behind a gap. */
  static final class Pending extends CachedBatch {
    /**
     * The memory of this object, of the array and slice objects, and of the entry in its stream.
     */
    private static final int OVERHEAD_BYTES = 176;

    final PeerId from;
    private final Bytes encoded;

    Pending(Batch batch, PeerId from) {
      super(batch.first(), batch.count(), batch.message().encodedSize(), batch.header().timeMs());
      this.from = from;
      this.encoded = batch.message().encoded();
    }

    long cost() {
      return (long) size + OVERHEAD_BYTES;
    }

    @Override
    public boolean isEvicted() {
      return false;
    }

    @Override
    Bytes load() {
      return encoded;
    }
  }

  public abstract boolean isEvicted();

  /** Returns the encoding, or null if the batch has been evicted. */
  abstract @Nullable Bytes load();

  /** Decodes the batch. Returns null if it has been evicted. */
  public final @Nullable Batch read() {
    Bytes bytes = load();
    try {
      return bytes == null ? null : GossipMessage.decodeBatch(bytes).batch();
    } catch (MalformedException e) {
      throw new IllegalStateException("a cached batch failed to decode", e);
    }
  }

  /** Decodes a batch that is still in its stream. */
  final Batch batch() {
    return Objects.requireNonNull(read());
  }

  final Bytes encoded() {
    return Objects.requireNonNull(load());
  }

  final long last() {
    return first + count - 1;
  }
}
