package io.kaiku.app.perf;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.limit.Saturating;
import java.util.Random;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Emits a header followed by a given number of pseudo-random bytes, as fast as the subscriber
 * requests them.
 */
final class ByteGenerator implements Flow.Subscription {
  private static final Bytes CHUNK = chunk();

  private final Flow.Subscriber<? super Bytes> subscriber;
  private final AtomicLong demand = new AtomicLong();
  private final long size;
  private Bytes header;
  private long sent;
  private boolean completed;
  private volatile boolean cancelled;

  private ByteGenerator(Flow.Subscriber<? super Bytes> subscriber, Bytes header, long size) {
    this.subscriber = subscriber;
    this.header = header;
    this.size = size;
  }

  /** Subscribes the subscriber to a new generator, which completes after the last byte. */
  static void start(Flow.Subscriber<? super Bytes> subscriber, Bytes header, long size) {
    var generator = new ByteGenerator(subscriber, header, size);
    subscriber.onSubscribe(generator);
    if (header.isEmpty() && size == 0) {
      generator.request(1);
    }
  }

  /** Adds demand. The caller that raises the demand from zero emits until it is used up. */
  @Override
  public void request(long n) {
    if (n <= 0) {
      throw new IllegalArgumentException("rule 3.9: demand must be positive, not " + n);
    }
    if (demand.getAndAccumulate(n, Saturating::add) == 0) {
      do {
        emit();
      } while (!completed && !cancelled && demand.decrementAndGet() > 0);
    }
  }

  @Override
  public void cancel() {
    cancelled = true;
  }

  private static Bytes chunk() {
    byte[] bytes = new byte[64 << 10];
    new Random(bytes.length).nextBytes(bytes);
    return Bytes.wrap(bytes);
  }

  private void emit() {
    if (completed || cancelled) {
      return;
    }
    if (!header.isEmpty()) {
      Bytes first = header;
      header = Bytes.EMPTY;
      subscriber.onNext(first);
    } else if (sent < size) {
      Bytes next = CHUNK.slice(0, (int) Math.min(CHUNK.size(), size - sent));
      sent += next.size();
      subscriber.onNext(next);
    }
    if (sent == size && header.isEmpty()) {
      completed = true;
      subscriber.onComplete();
    }
  }
}
