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
  // The encoding of a small batch, and that of a large one. Both are null after the eviction.
  private @Nullable Bytes encoded;
  private byte @Nullable [][] pages;

  CachedBatch(Batch batch, PeerId from, long nowMs, PagePool pool) {
    Bytes bytes = batch.message().encoded();
    this.first = batch.first();
    this.count = batch.count();
    this.size = bytes.size();
    this.timeMs = batch.header().timeMs();
    this.storedMs = nowMs;
    this.from = from;
    if (isPaged()) {
      this.pages = pool.write(bytes);
    } else {
      this.encoded = bytes;
    }
  }

  public synchronized boolean isEvicted() {
    return encoded == null && pages == null;
  }

  /** Decodes the batch. Returns null if it has been evicted. */
  public @Nullable Batch read() {
    Bytes bytes = load();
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
    return Objects.requireNonNull(load());
  }

  long last() {
    return first + count - 1;
  }

  long cost() {
    return (isPaged() ? PagePool.capacityFor(size) : size) + OVERHEAD_BYTES;
  }

  synchronized void evict(PagePool pool) {
    if (pages != null) {
      pool.recycle(pages);
    }
    encoded = null;
    pages = null;
  }

  private boolean isPaged() {
    return size >= PagePool.MIN_PAGED_BYTES;
  }

  private synchronized @Nullable Bytes load() {
    return pages == null ? encoded : PagePool.read(pages, size);
  }
}
