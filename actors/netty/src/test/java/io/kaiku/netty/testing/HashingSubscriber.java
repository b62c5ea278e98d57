package io.kaiku.netty.testing;

import io.kaiku.kernel.bytes.Bytes;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.zip.CRC32C;

/**
 * Reads a substream with controllable demand, and records its size, CRC-32C and first mebibyte.
 * Test JVMs have no intrinsic for SHA-256, which would take longer than the transfer.
 */
public final class HashingSubscriber implements Flow.Subscriber<Bytes> {
  private static final int KEPT = 1 << 20;

  private final CRC32C checksum = new CRC32C();
  private final ByteArrayOutputStream kept = new ByteArrayOutputStream();
  private final CompletableFuture<Flow.Subscription> subscription = new CompletableFuture<>();
  private final CompletableFuture<String> hash = new CompletableFuture<>();
  private final long initialDemand;
  private final AtomicLong size = new AtomicLong();
  private final AtomicInteger largestChunk = new AtomicInteger();
  private final AtomicInteger chunks = new AtomicInteger();

  private HashingSubscriber(long initialDemand) {
    this.initialDemand = initialDemand;
  }

  /** Subscribes with unbounded demand. */
  public static HashingSubscriber all(Flow.Publisher<Bytes> from) {
    return of(from, Long.MAX_VALUE);
  }

  /** Subscribes with the given initial demand. */
  public static HashingSubscriber of(Flow.Publisher<Bytes> from, long demand) {
    HashingSubscriber reader = new HashingSubscriber(demand);
    from.subscribe(reader);
    return reader;
  }

  @Override
  public void onSubscribe(Flow.Subscription s) {
    subscription.complete(s);
    if (initialDemand > 0) {
      s.request(initialDemand);
    }
  }

  @Override
  public void onNext(Bytes chunk) {
    checksum.update(chunk.array(), chunk.offset(), chunk.size());
    if (kept.size() + chunk.size() <= KEPT) {
      kept.write(chunk.array(), chunk.offset(), chunk.size());
    }
    largestChunk.accumulateAndGet(chunk.size(), Math::max);
    chunks.incrementAndGet();
    size.addAndGet(chunk.size());
  }

  @Override
  public void onError(Throwable cause) {
    hash.completeExceptionally(cause);
  }

  @Override
  public void onComplete() {
    hash.complete(size() + ":" + checksum.getValue());
  }

  /** Requests more chunks. */
  public void request(long n) {
    subscription.join().request(n);
  }

  /** Returns the size of the largest chunk so far. */
  public int largestChunk() {
    return largestChunk.get();
  }

  /** Cancels the subscription. */
  public void cancel() {
    subscription.join().cancel();
  }

  /** Returns the bytes received so far. */
  public long size() {
    return size.get();
  }

  /** Returns the chunks received so far. */
  public int chunks() {
    return chunks.get();
  }

  /** Returns up to the first mebibyte as text. */
  public String text() {
    return kept.toString(StandardCharsets.UTF_8);
  }

  /**
   * Returns a future of the size and the checksum of all data, which completes when the stream
   * ends.
   */
  public CompletableFuture<String> hash() {
    return hash;
  }
}
