package io.kaiku.streams.bus;

import io.kaiku.consumer.HandlerRunner;
import io.kaiku.durable.core.consume.MemberJob;
import io.kaiku.kernel.limit.Saturating;
import io.kaiku.kernel.queue.Outcome;
import io.kaiku.kernel.queue.Task;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.flow.ApiFutures;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Passes the messages of a named subscription to a Reactive Streams subscriber. An event stays
 * queued, without a deadline, until there is demand for it.
 */
final class DemandTarget<T> implements DurableApplication.Target<T>, Flow.Subscription {
  private static final Logger LOG = LoggerFactory.getLogger(DurableConsumerBuilder.class);

  /** Serialises the signals, which may block. */
  private final ReentrantLock signals = new ReentrantLock();

  private final CompletableFuture<DurableConsumer> consumer = new CompletableFuture<>();
  private final ConsumerObserver observer;
  private volatile Flow.@Nullable Subscriber<? super AcknowledgeableMessage<T>> subscriber;

  // Guarded by this object. The demand is kept here too, because a restarted actor has a new
  // runner.
  private @Nullable HandlerRunner<MemberJob> runner;
  private long demand;

  DemandTarget(
      Flow.Subscriber<? super AcknowledgeableMessage<T>> subscriber, ConsumerObserver observer) {
    this.observer = observer;
    this.subscriber = Objects.requireNonNull(subscriber, "subscriber");
  }

  /** Calls {@code onSubscribe}, and then starts the consumer. */
  void subscribe(Supplier<DurableConsumer> start) {
    signal(target -> target.onSubscribe(this));
    try {
      if (subscriber != null) {
        consumer.complete(start.get());
        var unused =
            consumer
                .join()
                .ended()
                .whenComplete(
                    (done, failure) ->
                        terminate(failure == null ? null : ApiFutures.cause(failure)));
      }
    } catch (KaikuException e) {
      terminate(e);
    }
  }

  @Override
  public void request(long n) {
    if (n <= 0) {
      terminate(new IllegalArgumentException("rule 3.9: demand must be positive, not " + n));
      return;
    }
    HandlerRunner<MemberJob> current;
    synchronized (this) {
      demand = Saturating.add(demand, n);
      current = runner;
    }
    if (current != null) {
      current.request(n);
    }
  }

  @Override
  public void cancel() {
    subscriber = null;
    stopConsumer();
  }

  /** Stops the consumer, whose end completes the stream. */
  void stopConsumer() {
    var unused = consumer.thenCompose(DurableConsumer::stop);
  }

  @Override
  public void onStart(HandlerRunner<MemberJob> started) {
    started.requireDemand();
    started.excuseOutages();
    long requested;
    synchronized (this) {
      runner = started;
      requested = demand;
    }
    started.request(requested);
  }

  /**
   * Treats any cancellation as a failure, because a stream that fails on an event signals only a
   * cancellation to its source.
   */
  @Override
  public boolean isBroken() {
    return subscriber == null;
  }

  @Override
  public void onNoMessage(HandlerRunner<MemberJob> caller) {
    caller.request(1);
  }

  @Override
  public void on(List<Message<T>> messages, Task<MemberJob> task, HandlerRunner<MemberJob> caller)
      throws Exception {
    if (!takeDemand(caller)) {
      release(task, caller);
      return;
    }
    observer.offer(
        messages.getFirst(),
        task,
        caller,
        message -> {
          if (!signal(target -> target.onNext(message))) {
            release(task, caller);
          }
        });
  }

  private static void release(Task<MemberJob> task, HandlerRunner<MemberJob> caller) {
    caller.requireDemand();
    caller.settle(task, Outcome.RELEASED);
  }

  private synchronized boolean takeDemand(HandlerRunner<MemberJob> caller) {
    demand -= caller.equals(runner) && demand != Long.MAX_VALUE ? 1 : 0;
    return caller.equals(runner);
  }

  /**
   * Sends the last signal on a thread of its own, because the caller may be inside another signal.
   */
  private void terminate(@Nullable Throwable failure) {
    ApiFutures.runCallback(
        () ->
            signal(
                target -> {
                  cancel();
                  if (failure == null) {
                    target.onComplete();
                  } else {
                    target.onError(failure);
                  }
                }));
  }

  /** Returns false if the subscription had already ended. */
  private boolean signal(Consumer<Flow.Subscriber<? super AcknowledgeableMessage<T>>> signal) {
    signals.lock();
    try {
      var target = subscriber;
      if (target == null) {
        return false;
      }
      signal.accept(target);
    } catch (RuntimeException | Error thrown) {
      LOG.warn(
          "a subscriber threw, which violates Reactive Streams rule 2.13; stopping its consumer",
          thrown);
      cancel();
    } finally {
      signals.unlock();
    }
    return true;
  }
}
