package io.kaiku.streams.internal.flow;

import java.util.Objects;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Calls the subscriber of a publisher on virtual threads, one signal at a time, so that it may
 * block: then its publisher is slowed down, and nobody else.
 */
public final class AsyncPublisher<T> implements Flow.Publisher<T> {
  private static final Logger LOG = LoggerFactory.getLogger(AsyncPublisher.class);
  private static final long VIOLATED = -1;

  private final Flow.Publisher<? extends T> publisher;
  private final int ahead;

  /**
   * The same elements for a subscriber that may block.
   *
   * @param ahead how many are read before it has asked for them, at most
   */
  public AsyncPublisher(Flow.Publisher<? extends T> publisher, int ahead) {
    this.publisher = publisher;
    this.ahead = ahead;
  }

  @Override
  public void subscribe(Flow.Subscriber<? super T> subscriber) {
    Hop<T> hop = new Hop<>(Objects.requireNonNull(subscriber, "subscriber"), ahead);
    publisher.subscribe(hop.arrivals);
    hop.serial.wake();
  }

  private static final class Hop<T> implements Flow.Subscription {
    private final Flow.Subscriber<? super T> target;
    private final AtomicLong demand = new AtomicLong();
    private final Serial serial = Serial.onVirtualThreads("kaiku-subscriber", this::deliver);
    private final ReadAhead<T> arrivals;
    private volatile boolean over;
    private boolean subscribed;

    Hop(Flow.Subscriber<? super T> target, int ahead) {
      this.target = target;
      this.arrivals = new ReadAhead<>(ahead, serial::wake, serial::wake);
    }

    @Override
    public void request(long n) {
      demand.getAndUpdate(
          old -> n <= 0 || old == VIOLATED ? VIOLATED : old + n < 0 ? Long.MAX_VALUE : old + n);
      serial.wake();
    }

    @Override
    public void cancel() {
      over = true;
      arrivals.cancel();
    }

    private void deliver() {
      try {
        if (!subscribed) {
          subscribed = true;
          target.onSubscribe(this);
        }
        boolean more = true;
        while (more && !over) {
          more = deliverNext();
        }
      } catch (RuntimeException | Error thrown) {
        LOG.warn("a subscriber threw, which rule 2.13 forbids, so it gets no more", thrown);
        cancel();
      }
    }

    private boolean deliverNext() {
      Object end = arrivals.end(); // read before what came before it
      long asked = demand.get();
      if (asked == VIOLATED) {
        cancel();
        target.onError(new IllegalArgumentException("rule 3.9: demand must be positive"));
        return false;
      }
      T element = asked == 0 ? null : arrivals.poll();
      if (element != null) {
        demand.getAndUpdate(left -> left == Long.MAX_VALUE || left == VIOLATED ? left : left - 1);
        target.onNext(element);
        serial.afterCallback();
        return true;
      }
      if (end != null && arrivals.isEmpty()) {
        over = true;
        if (end instanceof Throwable cause) {
          target.onError(cause);
        } else {
          target.onComplete();
        }
      }
      return false;
    }
  }
}
