package io.kaiku.streams.bus;

import io.kaiku.consumer.FailureLog;
import io.kaiku.durable.actor.DurableModule;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.Element;
import io.kaiku.streams.internal.spi.OwnEventFilter;
import io.kaiku.streams.topic.ElementFeed;
import io.kaiku.streams.topic.ElementReceiver;
import io.kaiku.streams.topic.FlowReceiver;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The options, callbacks and log of one live consumer. It creates the receivers that call the
 * application directly on the subscription's thread, which saves a queue and a change of thread for
 * each event. Thread-safe.
 */
final class LiveConsumer<T> {
  private static final Logger LOG = LoggerFactory.getLogger(EventHandler.class);

  private final EventTopic<T> topic;
  private final ConsumerOptions options;
  private final Consumer<Delivery.Unreadable<T>> onUnreadable;
  private final FailureLog failures;
  private final AtomicBoolean unreadableLogged = new AtomicBoolean();

  @FunctionalInterface
  private interface Callback<E> {
    void accept(E value) throws Exception;
  }

  LiveConsumer(
      EventTopic<T> topic, ConsumerOptions options, Consumer<Delivery.Unreadable<T>> onUnreadable) {
    DurableModule durable = topic.peer().runtime().durableModule();
    if (!topic.raw().isLiveView()
        && durable.isExternal(topic.name())
        && durable.external().withholdsLiveEvents(topic.name())) {
      throw new KaikuException.TopicRefused(
          topic.name(),
          "it is on a Kafka cluster with TLS or SASL, whose ACLs would not apply to live events, so"
              + " a live consumer would get none",
          "use durable().consumer(NAME), or set kafka.live-events = on at all its peers");
    }
    this.topic = topic;
    this.options = options.copy();
    this.onUnreadable = onUnreadable;
    this.failures =
        new FailureLog(LOG, topic.name(), "a consumer of topic " + topic.name(), topic.counters());
  }

  EventTopic<T> topic() {
    return topic;
  }

  ConsumerOptions options() {
    return options;
  }

  FailureLog failures() {
    return failures;
  }

  ElementReceiver forMessages(MessageHandler<T> handler) {
    return new Direct(handler);
  }

  ElementReceiver forSubscriber(Flow.Subscriber<? super Message<T>> subscriber) {
    EventDecoder<T> decoder = topic.newDecoder();
    ConsumerObserver observer = observerOf(subscriber);
    return new FlowReceiver<Message<T>>(
        subscriber,
        element -> toMessage(decoder, element),
        (element, message) -> observer.handle(message, subscriber::onNext),
        ignoresPlainMessages());
  }

  private ConsumerObserver observerOf(Object handler) {
    return new ConsumerObserver(topic.peer(), topic.name(), "", handler);
  }

  boolean ignoresPlainMessages() {
    return !options.matches("");
  }

  void reportMissed(long count) {
    call(options.onMissed()::accept, count, new Element.Gap(count));
  }

  void reportUnreadable(Delivery.Unreadable<T> event, Element source) {
    logUnreadable(event);
    call(onUnreadable::accept, event, source);
  }

  /** Logs the failure of the subscription, if there is one, because a handler cannot receive it. */
  void logFailure(@Nullable Throwable cause) {
    if (cause != null) {
      LOG.atWarn()
          .addKeyValue("topic", topic.name())
          .setCause(cause)
          .log("the subscription of a handler to topic {} has failed", topic.name());
    }
  }

  /** Returns null for an element that is filtered out, or that goes to a callback. */
  private @Nullable Message<T> toMessage(EventDecoder<T> decoder, Element element) {
    EventAttributes attributes = decoder.attributesOf(element);
    if (element instanceof Element.Gap || options.matches(attributes.subject())) {
      switch (decoder.decode(element)) {
        case Event<T> event -> {
          return ReceivedMessage.of(decoder, event, attributes, element, null);
        }
        case Delivery.Missed<T>(long count) -> reportMissed(count);
        case Delivery.Unreadable<T> unreadable -> reportUnreadable(unreadable, element);
      }
    }
    return null;
  }

  private <E> void call(Callback<E> callback, E value, Element source) {
    try {
      callback.accept(value);
    } catch (Exception | Error e) {
      failures.onThrown(source, e);
    }
  }

  /** Logs only the first unreadable event, because remote peers control how many there are. */
  private void logUnreadable(Delivery.Unreadable<?> event) {
    if (!unreadableLogged.getAndSet(true)) {
      LOG.atWarn()
          .addKeyValue("topic", topic.name())
          .log("{}; further unreadable events are only counted", event.why().getMessage());
    }
  }

  /** Calls a handler. Its demand is unbounded, because blocking the thread is its back-pressure. */
  private final class Direct implements ElementReceiver {
    private final EventDecoder<T> decoder = topic.newDecoder();
    private final Callback<Message<T>> handler;
    private final @Nullable OwnEventFilter ownFilter;

    Direct(MessageHandler<T> given) {
      ConsumerObserver observer = observerOf(given);
      this.handler = message -> observer.handle(message, given::on);
      this.ownFilter = given instanceof OwnEventFilter filter ? filter : null;
    }

    @Override
    public void onStart(ElementFeed feed) {
      feed.request(Long.MAX_VALUE);
    }

    @Override
    public void onElement(Element element) {
      Message<T> message = toMessage(decoder, element);
      if (message != null) {
        call(handler, message, element);
      }
    }

    @Override
    public void onEnd(@Nullable Throwable failure) {
      logFailure(failure);
    }

    @Override
    public boolean ignoresPlainMessages() {
      return LiveConsumer.this.ignoresPlainMessages();
    }

    @Override
    public boolean ignoresOwn(Batch batch) {
      return ownFilter != null && ownFilter.ignoresAllOf(batch);
    }
  }
}
