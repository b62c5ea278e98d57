package io.kaiku.streams.internal.flow;

import io.kaiku.kernel.limit.Saturating;
import io.kaiku.node.concurrent.SerialExecutor;
import java.util.Objects;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A publisher that signals its subscriber on virtual threads, one signal at a time. A subscriber
 * that blocks slows down only its own upstream.
 */
public final class AsyncPublisher<T> implements Flow.Publisher<T> {
  private static final Logger LOG = LoggerFactory.getLogger(AsyncPublisher.class);
  private static final long INVALID_DEMAND = -1;

  private final Flow.Publisher<? extends T> publisher;
  private final int prefetch;

  /**
   * Wraps a publisher.
   *
   * @param prefetch the maximum number of elements to request before the subscriber does
   */
  public AsyncPublisher(Flow.Publisher<? extends T> publisher, int prefetch) {
    this.publisher = publisher;
    this.prefetch = prefetch;
  }

  @Override
  public void subscribe(Flow.Subscriber<? super T> subscriber) {
    AsyncSubscription<T> subscription =
        new AsyncSubscription<>(Objects.requireNonNull(subscriber, "subscriber"), prefetch);
    publisher.subscribe(subscription.upstream);
    subscription.serial.wake();
  }

  private static final class AsyncSubscription<T> implements Flow.Subscription {
    private final Flow.Subscriber<? super T> target;
    private final AtomicLong demand = new AtomicLong();
    private final SerialExecutor serial =
        SerialExecutor.onVirtualThreads("kaiku-subscriber", this::deliver);
    private final ReadAhead<T> upstream;
    private volatile boolean terminated;
    private boolean subscribed;

    AsyncSubscription(Flow.Subscriber<? super T> target, int prefetch) {
      this.target = target;
      this.upstream = new ReadAhead<>(prefetch, serial::wake, serial::wake);
    }

    @Override
    public void request(long n) {
      demand.getAndUpdate(
          old -> n <= 0 || old == INVALID_DEMAND ? INVALID_DEMAND : Saturating.add(old, n));
      serial.wake();
    }

    @Override
    public void cancel() {
      terminated = true;
      upstream.cancel();
    }

    private void deliver() {
      try {
        if (!subscribed) {
          subscribed = true;
          target.onSubscribe(this);
        }
        boolean more = true;
        while (more && !terminated) {
          more = deliverNext();
        }
      } catch (RuntimeException | Error thrown) {
        LOG.warn(
            "a subscriber threw, which violates Reactive Streams rule 2.13; cancelling its"
                + " subscription",
            thrown);
        cancel();
      }
    }

    private boolean deliverNext() {
      Object terminal = upstream.terminal(); // Read first, so that no element before it is missed.
      long requested = demand.get();
      if (requested == INVALID_DEMAND) {
        cancel();
        target.onError(new IllegalArgumentException("rule 3.9: demand must be positive"));
        return false;
      }
      T element = requested == 0 ? null : upstream.poll();
      if (element != null) {
        demand.getAndUpdate(
            left -> left == Long.MAX_VALUE || left == INVALID_DEMAND ? left : left - 1);
        target.onNext(element);
        serial.afterCallback();
        return true;
      }
      if (terminal != null && upstream.isEmpty()) {
        terminated = true;
        if (terminal instanceof Throwable cause) {
          target.onError(cause);
        } else {
          target.onComplete();
        }
      }
      return false;
    }
  }
}
