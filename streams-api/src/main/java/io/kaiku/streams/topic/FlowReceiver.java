package io.kaiku.streams.topic;

import io.kaiku.streams.internal.Element;
import io.kaiku.streams.internal.NumberedEvent;
import java.util.Objects;
import java.util.concurrent.Flow;
import java.util.function.BiConsumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Passes the elements of a subscription to a Reactive Streams subscriber. Internal.
 *
 * @param <E> the type that the subscriber receives
 */
public final class FlowReceiver<E> implements ElementReceiver {
  private final Flow.Subscriber<? super E> subscriber;
  private final Function<Element, @Nullable E> converter;
  private final BiConsumer<Element, E> emitter;
  private final boolean ignoresPlainMessages;
  private @Nullable ElementFeed feed;

  /**
   * Creates an adapter.
   *
   * @param converter returns null to omit an element, which then uses no demand
   * @param emitter passes the result of an element to the subscriber
   */
  public FlowReceiver(
      Flow.Subscriber<? super E> subscriber,
      Function<Element, @Nullable E> converter,
      BiConsumer<Element, E> emitter,
      boolean ignoresPlainMessages) {
    this.subscriber = Objects.requireNonNull(subscriber, "subscriber");
    this.converter = converter;
    this.emitter = emitter;
    this.ignoresPlainMessages = ignoresPlainMessages;
  }

  /** Returns the adapter for a subscriber of raw payloads. */
  static ElementReceiver raw(Flow.Subscriber<? super Received> subscriber) {
    return new FlowReceiver<Received>(
        subscriber,
        element ->
            switch (element) {
              case NumberedEvent event -> TopicMessage.of(event);
              case Element.Plain message -> TopicMessage.of(message);
              case Element.Gap(long count) -> new Received.Missed(count);
            },
        (element, received) -> subscriber.onNext(received),
        false);
  }

  @Override
  public void onStart(ElementFeed started) {
    feed = started;
    subscriber.onSubscribe(started);
  }

  @Override
  public void onElement(Element element) {
    E converted = converter.apply(element);
    if (converted == null) {
      Objects.requireNonNull(feed).request(1);
    } else {
      emitter.accept(element, converted);
    }
  }

  @Override
  public void onEnd(@Nullable Throwable failure) {
    if (failure == null) {
      subscriber.onComplete();
    } else {
      subscriber.onError(failure);
    }
  }

  @Override
  public boolean ignoresPlainMessages() {
    return ignoresPlainMessages;
  }
}
