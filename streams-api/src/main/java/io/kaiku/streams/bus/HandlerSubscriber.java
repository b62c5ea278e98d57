package io.kaiku.streams.bus;

import io.kaiku.node.metrics.LogThrottle;
import java.util.concurrent.Flow;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A handler as a subscriber: its thread is its demand. */
final class HandlerSubscriber<T> implements Flow.Subscriber<Delivery<T>> {

  private static final Logger LOG = LoggerFactory.getLogger(EventHandler.class);

  private final String topic;
  private final EventHandler<T> handler;
  private final EventBus bus;
  private final LogThrottle complaints = new LogThrottle();
  private boolean unreadableLogged;

  HandlerSubscriber(String topic, EventHandler<T> handler, EventBus bus) {
    this.topic = topic;
    this.handler = handler;
    this.bus = bus;
  }

  @Override
  public void onSubscribe(Flow.Subscription subscription) {
    subscription.request(Long.MAX_VALUE);
  }

  @Override
  public void onNext(Delivery<T> delivery) {
    try {
      switch (delivery) {
        case Event<T> event -> handler.on(event);
        case Delivery.Missed<T>(long count) -> handler.missed(count);
        case Delivery.Unreadable<T> unreadable -> unreadable(unreadable);
      }
    } catch (Exception | Error e) {
      bus.count("handler.threw");
      long count = complaints.record(1, System.nanoTime() / 1_000_000);
      if (count > 0) {
        LOG.atWarn()
            .addKeyValue("topic", topic)
            .setCause(e)
            .log("a handler of topic {} threw at {} events; it goes on", topic, count);
      }
    }
  }

  @Override
  public void onError(Throwable cause) {
    LOG.atWarn()
        .addKeyValue("topic", topic)
        .setCause(cause)
        .log("the subscription of a handler to topic {} has ended", topic);
  }

  @Override
  public void onComplete() {}

  /** Logged once: remote peers decide how often it happens. */
  private void unreadable(Delivery.Unreadable<T> event) throws Exception {
    if (!unreadableLogged) {
      unreadableLogged = true;
      LOG.atWarn()
          .addKeyValue("topic", topic)
          .log("{}; further ones are only counted", event.why().getMessage());
    }
    handler.unreadable(event);
  }
}
