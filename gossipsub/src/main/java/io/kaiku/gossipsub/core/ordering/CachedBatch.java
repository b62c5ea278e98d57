package io.kaiku.gossipsub.core.ordering;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A batch in the cache. It keeps only the encoding, because small batches would otherwise take
 * several times their size. A reference to it does not retain the batch beyond its eviction, so a
 * slow subscriber can hold any number of them. Its public methods are thread-safe.
 */
public final class CachedBatch {

  /** The memory of this object, of the array and slice objects, and of the entry in its stream. */
  private static final int OVERHEAD_BYTES = 176;

  final long first;
  final int count;
  final int size;

  /** When the batch was sealed, by the publisher's clock. */
  final long timeMs;

  /** When the batch was received, and later when it was delivered, by the local clock. */
  long storedMs;

  final PeerId from;
  private volatile @Nullable Bytes encoded;

  CachedBatch(Batch batch, PeerId from, long nowMs) {
    Bytes bytes = batch.message().encoded();
    this.first = batch.first();
    this.count = batch.count();
    this.size = bytes.size();
    this.timeMs = batch.header().timeMs();
    this.storedMs = nowMs;
    this.from = from;
    this.encoded = bytes;
  }

  public boolean isEvicted() {
    return encoded == null;
  }

  /** Decodes the batch. Returns null if it has been evicted. */
  public @Nullable Batch read() {
    Bytes bytes = encoded;
    try {
      return bytes == null ? null : GossipMessage.decodeBatch(bytes).batch();
    } catch (MalformedException e) {
      throw new IllegalStateException("a cached batch failed to decode", e);
    }
  }

  /** Decodes a batch that is still in its stream. */
  Batch batch() {
    return Objects.requireNonNull(read());
  }

  Bytes encoded() {
    return Objects.requireNonNull(encoded);
  }

  long last() {
    return first + count - 1;
  }

  long cost() {
    return (long) size + OVERHEAD_BYTES;
  }

  void evict() {
    encoded = null;
  }
}
