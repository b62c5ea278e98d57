package io.kaiku.streams.bus;

import io.kaiku.kernel.limit.Saturating;
import io.kaiku.services.core.Backlog;
import io.kaiku.streams.internal.OrderedEvent;
import io.kaiku.streams.topic.Received;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The subscriber of a consumer that handles events by key, in parallel or as a member of a group.
 * It queues the events, and its workers decode and handle them.
 */
abstract class KeyedSubscriber<T> implements Flow.Subscriber<Received>, OrderedEvent.Receiver {
  private static final Flow.Subscription UNLIMITED =
      new Flow.Subscription() {
        @Override
        public void request(long n) {}

        @Override
        public void cancel() {}
      };

  final MessageSubscriber.Options<T> options;
  final WorkerPool<MessageSubscriber<T>> workers;

  private final HandlerCalls calls;
  private final AtomicLong missed = new AtomicLong();

  KeyedSubscriber(
      EventTopic<T> topic,
      MessageSubscriber.Options<T> options,
      int concurrency,
      MessageHandler<T> handler) {
    HandlerCalls shared = topic.newHandlerCalls();
    this.options = options;
    this.calls = shared;
    this.workers =
        new WorkerPool<>(
            concurrency,
            () -> {
              var worker =
                  new MessageSubscriber<>(
                      topic.newDecoder(),
                      shared,
                      options,
                      new HandlerSubscriber<Message<T>>(shared, handler::on));
              worker.onSubscribe(UNLIMITED);
              return worker;
            },
            this::nextWork);
  }

  /** Starts the next event, an {@link OrderedEvent} or a {@code TopicMessage}, or returns null. */
  abstract Backlog.@Nullable Task<Object> poll();

  abstract void complete(Backlog.Task<Object> task);

  /** Returns the number of events that the queue has lost since the last call. */
  abstract long takeMissed();

  /** Blocks until the queued events have been handled or passed on, or the peer has stopped. */
  abstract void drain();

  final void addMissed(long count) {
    missed.accumulateAndGet(count, Saturating::add);
    workers.signal();
  }

  /** Logs the events that the end of the peer has cut off. */
  final void logUnhandled(int count) {
    if (count > 0) {
      calls.logUnhandled(count);
    }
  }

  /** Blocks, so that the subscription ends only when the workers have finished. */
  @Override
  public final void onComplete() {
    drain();
  }

  @Override
  public final void onError(Throwable cause) {
    calls.logFailedSubscription(cause);
    drain();
  }

  @Override
  public final boolean runsOn(Thread thread) {
    return workers.runsOn(thread);
  }

  private @Nullable Consumer<MessageSubscriber<T>> nextWork() {
    long gap = missed.getAndSet(0);
    long count = gap > 0 ? gap : takeMissed();
    if (count > 0) {
      return worker -> worker.onNext(new Received.Missed(count));
    }
    Backlog.Task<Object> task = poll();
    return task == null ? null : worker -> handle(worker, task);
  }

  private void handle(MessageSubscriber<T> worker, Backlog.Task<Object> task) {
    // A codec that throws an Error must not stop the bucket.
    calls.call(
        event -> {
          if (event instanceof OrderedEvent ordered) {
            worker.onEvent(ordered);
          } else {
            worker.onNext((Received) event);
          }
        },
        task.event());
    complete(task);
  }
}
