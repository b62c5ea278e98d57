package io.kaiku.streams.internal.flow;

import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Flow;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * A subscriber whose elements one thread takes, blocking while there are none. It requests a few
 * ahead, and calls its subscription only from that thread.
 *
 * @param <T> the element type
 */
public final class BlockingSubscriber<T> implements Flow.Subscriber<T> {
  private static final int PREFETCH = 16;

  /** The signals: a subscription, at most {@link #PREFETCH} elements, and an end. */
  private final BlockingQueue<Signal<T>> signals = new LinkedBlockingQueue<>();

  private final AtomicInteger requested = new AtomicInteger();
  private final AtomicReference<Flow.@Nullable Subscription> subscription = new AtomicReference<>();
  private volatile boolean stopped;
  private boolean terminated;
  private int taken = PREFETCH;

  private record Signal<T>(@Nullable T element, boolean last, @Nullable Throwable failure) {}

  @Override
  public void onSubscribe(Flow.Subscription offered) {
    Objects.requireNonNull(offered, "subscription");
    if (!subscription.compareAndSet(null, offered)) {
      offered.cancel();
      return;
    }
    signals.add(new Signal<>(null, false, null));
    if (stopped) {
      offered.cancel();
    }
  }

  @Override
  public void onNext(T element) {
    Objects.requireNonNull(element, "element");
    int left = requested.decrementAndGet();
    if (left >= 0) {
      signals.add(new Signal<>(element, false, null));
    } else if (left == -1) {
      onError(
          new IllegalStateException("rule 1.1: the publisher has sent more than was requested"));
    }
  }

  @Override
  public void onError(Throwable cause) {
    signals.add(new Signal<>(null, true, Objects.requireNonNull(cause, "cause")));
  }

  @Override
  public void onComplete() {
    signals.add(new Signal<>(null, true, null));
  }

  /**
   * Returns the next element, or null after the last.
   *
   * @throws ExecutionException if the publisher has failed
   * @throws CancellationException after {@link #interrupt}
   */
  public @Nullable T take() throws ExecutionException, InterruptedException {
    while (true) {
      Flow.Subscription source = subscription.get();
      if (source != null && taken >= PREFETCH / 2 && !stopped) {
        requested.addAndGet(taken);
        source.request(taken);
        taken = 0;
      }
      Signal<T> next = signals.take();
      if (stopped) {
        throw new CancellationException();
      }
      terminated = next.last && requested.get() >= 0;
      if (next.failure != null) {
        throw new ExecutionException(next.failure);
      }
      if (next.last || next.element != null) {
        taken++;
        return next.element;
      }
    }
  }

  /**
   * Makes {@link #take} fail. It may be called on any thread, and runs no code of the publisher.
   */
  public void interrupt() {
    stopped = true;
    signals.add(new Signal<>(null, false, null));
  }

  /**
   * Cancels the subscription unless it has ended. The thread that takes must call this at the end.
   */
  public void close() {
    stopped = true;
    Flow.Subscription source = subscription.get();
    if (source != null && !terminated) {
      source.cancel();
    }
  }
}
