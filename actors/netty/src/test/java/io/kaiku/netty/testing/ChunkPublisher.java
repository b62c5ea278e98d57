package io.kaiku.netty.testing;

import io.kaiku.kernel.bytes.Bytes;
import java.util.SplittableRandom;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.zip.CRC32C;

/** A synchronous publisher that emits chunks on the thread that requests them. */
public final class ChunkPublisher implements Flow.Publisher<Bytes> {
  private final Supplier<Bytes> chunks;
  private volatile boolean cancelled;
  private final AtomicLong sent = new AtomicLong();

  /**
   * Creates a publisher.
   *
   * @param chunks returns the next chunk, or null at the end
   */
  public ChunkPublisher(Supplier<Bytes> chunks) {
    this.chunks = chunks;
  }

  /** Publishes each text as one UTF-8 chunk. */
  public static ChunkPublisher of(String... texts) {
    int[] next = {0};
    return new ChunkPublisher(() -> next[0] == texts.length ? null : Bytes.utf8(texts[next[0]++]));
  }

  /** Publishes {@code size} pseudo-random bytes in chunks of {@code chunk} bytes. */
  public static ChunkPublisher random(long seed, long size, int chunk) {
    SplittableRandom random = new SplittableRandom(seed);
    byte[] base = new byte[chunk];
    random.nextBytes(base);
    long[] left = {size};
    return new ChunkPublisher(
        () -> {
          if (left[0] == 0) {
            return null;
          }
          int n = (int) Math.min(chunk, left[0]);
          byte[] copy = java.util.Arrays.copyOf(base, n);
          copy[0] = (byte) left[0];
          left[0] -= n;
          return Bytes.wrap(copy);
        });
  }

  /**
   * Returns the {@link HashingSubscriber#hash} of what {@link #random} publishes for the same
   * arguments.
   */
  public static String hashOf(long seed, long size, int chunk) {
    var checksum = new CRC32C();
    ChunkPublisher publisher = random(seed, size, chunk);
    for (Bytes next = publisher.chunks.get(); next != null; next = publisher.chunks.get()) {
      checksum.update(next.array(), next.offset(), next.size());
    }
    return size + ":" + checksum.getValue();
  }

  @Override
  public void subscribe(Flow.Subscriber<? super Bytes> to) {
    to.onSubscribe(
        new Flow.Subscription() {
          private long demand;
          private boolean emitting;

          @Override
          public void request(long n) {
            demand += n;
            if (emitting) {
              return;
            }
            emitting = true;
            while (demand > 0 && !cancelled) {
              demand--;
              Bytes next = chunks.get();
              if (next == null) {
                cancelled = true;
                to.onComplete();
              } else {
                sent.addAndGet(next.size());
                to.onNext(next);
              }
            }
            emitting = false;
          }

          @Override
          public void cancel() {
            cancelled = true;
          }
        });
  }

  /** Returns the bytes published so far. */
  public long sent() {
    return sent.get();
  }

  /** Returns whether the publisher has completed or was cancelled. */
  public boolean isDone() {
    return cancelled;
  }
}
