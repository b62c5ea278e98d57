package io.kaiku.streams.bus;

import io.kaiku.streams.internal.OrderedEvent;
import io.kaiku.streams.topic.Received;
import io.kaiku.streams.topic.TopicMessage;
import java.util.concurrent.Flow;

/** Passes the elements of a subscription to the application's subscriber as {@link Delivery}s. */
final class EventSubscriber<T> implements Flow.Subscriber<Received>, OrderedEvent.Receiver {

  private final EventDecoder<T> decoder;
  private final Flow.Subscriber<? super Delivery<T>> target;

  EventSubscriber(EventDecoder<T> decoder, Flow.Subscriber<? super Delivery<T>> target) {
    this.decoder = decoder;
    this.target = target;
  }

  @Override
  public void onSubscribe(Flow.Subscription subscription) {
    target.onSubscribe(subscription);
  }

  @Override
  public void onEvent(OrderedEvent event) {
    target.onNext(decoder.decode(event));
  }

  @Override
  public void onNext(Received received) {
    switch (received) {
      case Received.Missed(long count) -> {
        decoder.onMissed(count);
        target.onNext(new Delivery.Missed<>(count));
      }
      case TopicMessage message -> target.onNext(decoder.decode(message));
    }
  }

  @Override
  public void onError(Throwable cause) {
    target.onError(cause);
  }

  @Override
  public void onComplete() {
    target.onComplete();
  }
}
