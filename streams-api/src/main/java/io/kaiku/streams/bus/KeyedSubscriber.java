package io.kaiku.streams.bus;

import io.kaiku.kernel.limit.Saturating;
import io.kaiku.services.core.Backlog;
import io.kaiku.streams.internal.Element;
import io.kaiku.streams.topic.ElementReceiver;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * The subscriber of a consumer that handles events by key, in parallel or as a member of a group.
 * It queues the events, and its workers decode and handle them.
 */
abstract class KeyedSubscriber<T> implements ElementReceiver {
  final WorkerPool<ElementReceiver> workers;

  private final LiveConsumer<T> consumer;
  private final AtomicLong missed = new AtomicLong();

  KeyedSubscriber(LiveApplication<T> application) {
    this.consumer = application.consumer();
    this.workers =
        new WorkerPool<>(
            application.policy().concurrency(),
            () ->
                application
                    .consumer()
                    .forMessages(message -> application.handler().on(List.of(message))),
            this::nextWork);
  }

  /** Starts the next event, or returns null. */
  abstract Backlog.@Nullable Task<Element> poll();

  abstract void complete(Backlog.Task<Element> task);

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
      consumer.topic().counters().count("close.unhandled", count);
      LoggerFactory.getLogger(EventHandler.class)
          .warn(
              "{} queued events of topic {} were not handled here because the peer closed first",
              count,
              consumer.topic().name());
    }
  }

  /** Blocks, so that the subscription ends only when the workers have finished. */
  @Override
  public final void onEnd(@Nullable Throwable cause) {
    consumer.logFailure(cause);
    drain();
  }

  @Override
  public final boolean runsOn(Thread thread) {
    return workers.runsOn(thread);
  }

  private @Nullable Consumer<ElementReceiver> nextWork() {
    long gap = missed.getAndSet(0);
    long count = gap > 0 ? gap : takeMissed();
    if (count > 0) {
      return worker -> worker.onElement(new Element.Gap(count));
    }
    Backlog.Task<Element> task = poll();
    return task == null ? null : worker -> handle(worker, task);
  }

  private void handle(ElementReceiver worker, Backlog.Task<Element> task) {
    // A codec that throws an Error must not stop the bucket.
    try {
      worker.onElement(task.event());
    } catch (RuntimeException | Error e) {
      consumer.failures().onThrown(task.event(), e);
    }
    complete(task);
  }
}
