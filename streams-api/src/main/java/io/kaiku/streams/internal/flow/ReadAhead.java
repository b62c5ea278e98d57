package io.kaiku.streams.internal.flow;

import java.util.Objects;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * A subscriber that prefetches elements, and passes them from the publisher's thread to one
 * consumer through a lock-free ring buffer.
 */
final class ReadAhead<T> implements Flow.Subscriber<T> {
  /** The terminal signal for normal completion. */
  static final Object COMPLETED = new Object();

  private final int prefetch;
  private final Runnable onElement;
  private final Runnable onTerminal;
  private final AtomicReferenceArray<@Nullable T> ring;
  private final int mask;
  private int writeIndex; // Confined to the publisher.
  private int readIndex; // Confined to the consumer, like the next field.
  private int consumed;
  private volatile Flow.@Nullable Subscription subscription;
  private volatile @Nullable Object terminal;
  private volatile boolean cancelled;

  /**
   * Creates a subscriber.
   *
   * @param prefetch the maximum number of elements that are requested but not yet consumed, or 0 if
   *     the consumer calls {@link #requestOne} for each
   * @param onElement called after each element
   * @param onTerminal called after the terminal signal
   */
  ReadAhead(int prefetch, Runnable onElement, Runnable onTerminal) {
    this.prefetch = prefetch;
    this.onElement = onElement;
    this.onTerminal = onTerminal;
    int size = Integer.highestOneBit(Math.max(2, 2 * prefetch - 1));
    this.ring = new AtomicReferenceArray<>(size);
    this.mask = size - 1;
  }

  /**
   * Returns {@link #COMPLETED}, the failure, or null if the publisher has not terminated. After
   * termination, {@link #poll} returns the remaining elements.
   */
  @Nullable Object terminal() {
    return terminal;
  }

  boolean isEmpty() {
    return ring.getAcquire(readIndex & mask) == null;
  }

  /**
   * Removes and returns the next element, or returns null. Requests more once half of the prefetch
   * is consumed.
   */
  @Nullable T poll() {
    int slot = readIndex & mask;
    T element = ring.getAcquire(slot);
    if (element != null) {
      ring.setRelease(slot, null);
      readIndex++;
      consumed++;
      Flow.Subscription upstream = subscription;
      if (prefetch > 0 && 2 * consumed >= prefetch && upstream != null && terminal == null) {
        int more = consumed;
        consumed = 0;
        upstream.request(more);
      }
    }
    return element;
  }

  void requestOne() {
    Objects.requireNonNull(subscription).request(1);
  }

  void cancel() {
    cancelled = true;
    Flow.Subscription upstream = subscription;
    if (upstream != null) {
      upstream.cancel();
    }
  }

  @Override
  public void onSubscribe(Flow.Subscription offered) {
    Objects.requireNonNull(offered, "subscription");
    if (subscription != null || cancelled) {
      offered.cancel();
      return;
    }
    subscription = offered;
    if (cancelled) {
      offered.cancel();
    } else if (prefetch > 0) {
      offered.request(prefetch);
    }
  }

  @Override
  public void onNext(T element) {
    Objects.requireNonNull(element, "element");
    int slot = writeIndex & mask;
    if (ring.getAcquire(slot) != null) {
      cancel();
      terminate(
          new IllegalStateException("the publisher emitted more elements than were requested"));
      return;
    }
    ring.setRelease(slot, element);
    writeIndex++;
    onElement.run();
  }

  @Override
  public void onError(Throwable cause) {
    terminate(Objects.requireNonNull(cause, "cause"));
  }

  @Override
  public void onComplete() {
    terminate(COMPLETED);
  }

  private void terminate(Object signal) {
    terminal = signal;
    onTerminal.run();
  }
}
