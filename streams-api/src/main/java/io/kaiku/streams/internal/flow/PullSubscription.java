package io.kaiku.streams.internal.flow;

import io.kaiku.kernel.limit.Saturating;
import java.util.Objects;
import java.util.concurrent.Flow;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The subscription of a publisher that reads from a blocking source, on a virtual thread of its
 * own. It reads one element ahead, so that the end of the source is signalled without demand.
 *
 * @param <T> the element type
 */
public final class PullSubscription<T> implements Flow.Subscription {
  private static final Logger LOG = LoggerFactory.getLogger(PullSubscription.class);
  private static final ThreadFactory THREADS =
      Thread.ofVirtual().name("kaiku-subscriber").factory();

  private final Source<T> source;
  private final BiConsumer<Flow.Subscriber<? super T>, T> emitter;
  private final AtomicLong demand = new AtomicLong();
  private final Thread thread;
  private volatile Flow.@Nullable Subscriber<? super T> subscriber;
  private volatile @Nullable Throwable failure;

  /** A blocking source of elements. */
  public interface Source<T> {
    /**
     * Returns the next element, or null after the last. An exception is passed to the subscriber.
     */
    @Nullable T next();

    /**
     * Releases the source, and ends a running {@link #next} if possible. Called on any thread, also
     * repeatedly.
     */
    void close();
  }

  private PullSubscription(
      Source<T> source,
      Flow.Subscriber<? super T> subscriber,
      BiConsumer<Flow.Subscriber<? super T>, T> emitter) {
    this.emitter = emitter;
    this.source = source;
    this.subscriber = Objects.requireNonNull(subscriber, "subscriber");
    this.thread = THREADS.newThread(this::run);
  }

  /** Starts passing the elements of a source to a subscriber. */
  public static <T> PullSubscription<T> start(
      Source<T> source, Flow.Subscriber<? super T> subscriber) {
    return start(source, subscriber, Flow.Subscriber::onNext);
  }

  /** Starts like {@link #start(Source, Flow.Subscriber)}, with an action that calls onNext. */
  public static <T> PullSubscription<T> start(
      Source<T> source,
      Flow.Subscriber<? super T> subscriber,
      BiConsumer<Flow.Subscriber<? super T>, T> emitter) {
    var subscription = new PullSubscription<>(source, subscriber, emitter);
    subscription.thread.start();
    return subscription;
  }

  /** Returns a source that fails at once. */
  public static <T> Source<T> failing(RuntimeException cause) {
    return new Source<>() {
      @Override
      public T next() {
        throw cause;
      }

      @Override
      public void close() {}
    };
  }

  @Override
  public void request(long n) {
    if (n <= 0) {
      fail(new IllegalArgumentException("rule 3.9: demand must be positive, not " + n));
    } else if (demand.getAndAccumulate(n, Saturating::add) == 0) {
      LockSupport.unpark(thread);
    }
  }

  @Override
  public void cancel() {
    subscriber = null;
    source.close();
    LockSupport.unpark(thread);
  }

  /** Ends the subscription with an error, unless it has ended. */
  public void fail(Throwable cause) {
    failure = cause;
    source.close();
    LockSupport.unpark(thread);
  }

  private void run() {
    try {
      signal(target -> target.onSubscribe(this));
      for (T next = read(); next != null && awaitDemand(); next = read()) {
        T element = next;
        signal(target -> emitter.accept(target, element));
      }
      Throwable cause = failure;
      signal(cause == null ? Flow.Subscriber::onComplete : target -> target.onError(cause));
    } catch (RuntimeException | Error thrown) {
      LOG.warn(
          "a subscriber threw, which violates Reactive Streams rule 2.13; cancelling its"
              + " subscription",
          thrown);
    } finally {
      cancel();
    }
  }

  private @Nullable T read() {
    try {
      return subscriber == null || failure != null ? null : source.next();
    } catch (RuntimeException | Error e) {
      failure = Objects.requireNonNullElse(failure, e);
      return null;
    }
  }

  /** Takes one unit of demand. Returns false if the subscription has ended instead. */
  private boolean awaitDemand() {
    while (subscriber != null && failure == null) {
      if (demand.getAndUpdate(left -> left == 0 || left == Long.MAX_VALUE ? left : left - 1) > 0) {
        return true;
      }
      LockSupport.park(this);
    }
    return false;
  }

  private void signal(Consumer<Flow.Subscriber<? super T>> signal) {
    Flow.Subscriber<? super T> target = subscriber;
    if (target != null) {
      signal.accept(target);
      var unused = Thread.interrupted();
    }
  }
}
