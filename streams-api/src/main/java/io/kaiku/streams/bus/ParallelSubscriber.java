package io.kaiku.streams.bus;

import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.services.Services;
import io.kaiku.services.core.Backlog;
import io.kaiku.streams.internal.OrderedEvent;
import io.kaiku.streams.topic.Received;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import org.jspecify.annotations.Nullable;

/**
 * Handles all events of a subscription, in parallel by key. Its demand bounds the queued events.
 */
final class ParallelSubscriber<T> extends KeyedSubscriber<T> {
  private static final int WINDOW = 1_024;

  private final Services services;
  private final Backlog<Object> backlog = new Backlog<>(Long.MAX_VALUE);
  private final CompletableFuture<Void> drained = new CompletableFuture<>();
  private volatile Flow.@Nullable Subscription subscription;
  private long arrivals;
  private boolean ending;

  ParallelSubscriber(
      EventTopic<T> topic,
      MessageSubscriber.Options<T> options,
      int concurrency,
      MessageHandler<T> handler) {
    super(topic, options, concurrency, handler);
    this.services = topic.services();
  }

  @Override
  public void onSubscribe(Flow.Subscription started) {
    subscription = started;
    started.request(WINDOW);
  }

  @Override
  public void onEvent(OrderedEvent event) {
    add(EventAttributes.decode(event.attributes()), event);
  }

  @Override
  public void onNext(Received received) {
    if (received instanceof Received.Missed(long count)) {
      addMissed(count);
      requestNext();
    } else {
      add(EventAttributes.NONE, received);
    }
  }

  @Override
  public boolean ignoresPlainMessages() {
    return !options.matches("");
  }

  @Override
  synchronized Backlog.@Nullable Task<Object> poll() {
    boolean stopped = services.isStopped();
    if (ending && (stopped || backlog.isDrained(Backlog.ALL))) {
      drained.complete(null);
    }
    return stopped ? null : backlog.poll(Backlog.ALL);
  }

  @Override
  void complete(Backlog.Task<Object> task) {
    synchronized (this) {
      backlog.complete(task);
    }
    requestNext();
  }

  @Override
  long takeMissed() {
    return 0;
  }

  @Override
  void drain() {
    synchronized (this) {
      ending = true;
    }
    workers.signal();
    drained.join();
    synchronized (this) {
      logUnhandled(backlog.count(Backlog.ALL));
    }
  }

  private void add(EventAttributes attributes, Object event) {
    if (!options.matches(attributes.subject())) {
      requestNext();
      return;
    }
    synchronized (this) {
      arrivals++;
      backlog.add(Bytes.EMPTY, arrivals, Backlog.bucketOf(attributes.key(), arrivals), event, 0, 0);
    }
    workers.signal();
  }

  private void requestNext() {
    Objects.requireNonNull(subscription).request(1);
  }
}
