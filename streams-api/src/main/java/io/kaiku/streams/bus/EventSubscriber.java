package io.kaiku.streams.bus;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.flow.Blocking;
import io.kaiku.streams.topic.Received;
import io.kaiku.streams.topic.TopicMessage;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.Flow;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decodes the messages of a subscription, and passes them to the application's subscriber. It runs
 * on the subscription's virtual thread, so a slow codec cannot stall the router.
 */
final class EventSubscriber<T> implements Flow.Subscriber<Received> {
  private final String topic;
  private final Codec<T> codec;
  private final Peer peer;
  private final Counters counters;
  private final Flow.Subscriber<? super Delivery<T>> target;
  private long missedSinceLastEvent;

  EventSubscriber(
      String topic,
      Codec<T> codec,
      Peer peer,
      Counters counters,
      Flow.Subscriber<? super Delivery<T>> target) {
    this.topic = topic;
    this.codec = codec;
    this.peer = peer;
    this.counters = counters;
    this.target = target;
  }

  @Override
  public void onSubscribe(Flow.Subscription subscription) {
    target.onSubscribe(subscription);
  }

  @Override
  public void onNext(Received received) {
    target.onNext(
        switch (received) {
          case Received.Missed(long count) -> {
            missedSinceLastEvent += count;
            yield new Delivery.Missed<>(count);
          }
          case TopicMessage message -> decode(message);
        });
  }

  @Override
  public void onError(Throwable cause) {
    target.onError(cause);
  }

  @Override
  public void onComplete() {
    target.onComplete();
  }

  private Delivery<T> decode(TopicMessage message) {
    String from = message.author().map(PeerId::toString).orElse("");
    T value;
    try {
      value = codec.decode(message.data());
    } catch (RuntimeException e) {
      // Not only CodecException: a remote payload must never end a subscription.
      counters.count("event.unreadable");
      String publisher = from.isEmpty() ? "an unknown publisher" : from;
      return new Delivery.Unreadable<>(
          from, message.data(), new KaikuException.CodecFailed(topic, publisher, e));
    }
    long missed = missedSinceLastEvent;
    missedSinceLastEvent = 0;
    return new Event<>(
        message.topic(),
        from,
        message.author().map(this::awaitDataCentre).orElse(""),
        Instant.ofEpochMilli(message.receivedAtMs()),
        value,
        missed);
  }

  /**
   * Returns the data centre of a publisher, or an empty string. For a newly connected publisher it
   * blocks once, up to the timeout of {@link Peer#dataCentres}, until its metadata arrives.
   */
  private String awaitDataCentre(PeerId publisher) {
    String known = peer.dataCentre(publisher);
    return known.isEmpty()
        ? Blocking.join(peer.dataCentres(List.of(publisher))).stream().findFirst().orElse("")
        : known;
  }

  /**
   * Adapts a handler. Its demand is unbounded, because blocking the thread is its back-pressure.
   */
  static final class HandlerAdapter<T> implements Flow.Subscriber<Delivery<T>> {
    private static final Logger LOG = LoggerFactory.getLogger(EventHandler.class);

    private final String topic;
    private final EventHandler<T> handler;
    private final Counters counters;
    private final LogThrottle failureLog = new LogThrottle();
    private boolean unreadableLogged;

    HandlerAdapter(String topic, EventHandler<T> handler, Counters counters) {
      this.topic = topic;
      this.handler = handler;
      this.counters = counters;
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
          case Delivery.Unreadable<T> unreadable -> onUnreadable(unreadable);
        }
      } catch (Exception | Error e) {
        counters.count("handler.threw");
        long count = failureLog.record(1, System.nanoTime() / 1_000_000);
        if (count > 0) {
          LOG.atWarn()
              .addKeyValue("topic", topic)
              .setCause(e)
              .log(
                  "a handler of topic {} threw on {} events; its subscription continues",
                  topic,
                  count);
        }
      }
    }

    @Override
    public void onError(Throwable cause) {
      LOG.atWarn()
          .addKeyValue("topic", topic)
          .setCause(cause)
          .log("the subscription of a handler to topic {} has failed", topic);
    }

    @Override
    public void onComplete() {}

    /** Logs only the first unreadable event, because remote peers control how many there are. */
    private void onUnreadable(Delivery.Unreadable<T> event) throws Exception {
      if (!unreadableLogged) {
        unreadableLogged = true;
        LOG.atWarn()
            .addKeyValue("topic", topic)
            .log("{}; further unreadable events are only counted", event.why().getMessage());
      }
      handler.unreadable(event);
    }
  }
}
