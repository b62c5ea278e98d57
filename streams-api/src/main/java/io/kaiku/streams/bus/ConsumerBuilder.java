package io.kaiku.streams.bus;

import io.kaiku.streams.internal.flow.PublisherSource;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Subscription;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Flow;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.apache.pekko.NotUsed;
import org.apache.pekko.stream.javadsl.Source;

/**
 * A builder for a consumer: a subscription that receives {@link Message}s, with their keys,
 * subjects and headers. It is created by {@link EventTopic#consumer}. Not thread-safe.
 *
 * <pre>{@code
 * Subscription placed =
 *     orders
 *         .consumer()
 *         .subject("*.placed")
 *         .onMissed(count -> reload())
 *         .start(message -> ship(message.key(), message.value()));
 * }</pre>
 *
 * <p>The handler and the callbacks of one consumer are called one at a time, in order, on virtual
 * threads. Their exceptions are logged, and the consumer continues.
 *
 * @param <T> the event type
 */
public final class ConsumerBuilder<T> {

  private final EventTopic<T> topic;
  private final List<SubjectPattern> subjects = new ArrayList<>();
  private Buffer buffer = Buffer.spilling();
  private LongConsumer onMissed = count -> {};
  private Consumer<Delivery.Unreadable<T>> onUnreadable = event -> {};

  ConsumerBuilder(EventTopic<T> topic) {
    this.topic = topic;
  }

  /**
   * Restricts the consumer to the events whose subject matches a pattern. After several calls, any
   * of the patterns may match. An event without a subject matches no pattern. The filter runs in
   * this service, so it saves decoding but no traffic.
   *
   * @param pattern tokens separated by dots, where {@code *} matches one token and a final {@code
   *     >} matches one or more, such as {@code *.placed} or {@code eu.>}
   * @throws io.kaiku.streams.KaikuException.Misconfigured if the pattern is malformed
   */
  public ConsumerBuilder<T> subject(String pattern) {
    subjects.add(SubjectPattern.of(pattern));
    return this;
  }

  /**
   * Sets the buffer for the events that await the handler. The default is {@link Buffer#spilling}.
   */
  public ConsumerBuilder<T> buffer(Buffer options) {
    buffer = Objects.requireNonNull(options, "buffer");
    return this;
  }

  /**
   * Sets a callback for events that this consumer will never receive. It is called at their
   * position with their number, which includes all subjects.
   */
  public ConsumerBuilder<T> onMissed(LongConsumer callback) {
    onMissed = Objects.requireNonNull(callback, "callback");
    return this;
  }

  /** Sets a callback for events that the codec cannot decode. The first is logged in any case. */
  public ConsumerBuilder<T> onUnreadable(Consumer<Delivery.Unreadable<T>> callback) {
    onUnreadable = Objects.requireNonNull(callback, "callback");
    return this;
  }

  /**
   * Subscribes a handler.
   *
   * @throws io.kaiku.streams.KaikuException.TopicRefused if the service is at its limit of topics
   */
  public Subscription start(MessageHandler<T> handler) {
    Objects.requireNonNull(handler, "handler");
    HandlerCalls calls = topic.newHandlerCalls();
    return subscribe(
        buffer, calls, options(), new HandlerSubscriber<Message<T>>(calls, handler::on));
  }

  /**
   * Returns a publisher that creates a new consumer with the current options for each subscriber.
   * Gaps are passed to {@link #onMissed} only while the subscriber has demand.
   */
  public Flow.Publisher<Message<T>> publisher() {
    Buffer currentBuffer = buffer;
    MessageSubscriber.Options<T> options = options();
    return subscriber -> {
      Objects.requireNonNull(subscriber, "subscriber");
      var unused = subscribe(currentBuffer, topic.newHandlerCalls(), options, subscriber);
    };
  }

  /** Returns a source that creates a new consumer with the current options each time it is run. */
  public Source<Message<T>, NotUsed> source() {
    return Source.fromGraph(
        new PublisherSource<Message<T>, Message<T>>(
            publisher(), EventTopic.PREFETCH, message -> message));
  }

  private MessageSubscriber.Options<T> options() {
    return new MessageSubscriber.Options<>(List.copyOf(subjects), onMissed, onUnreadable);
  }

  private Subscription subscribe(
      Buffer withBuffer,
      HandlerCalls calls,
      MessageSubscriber.Options<T> options,
      Flow.Subscriber<? super Message<T>> subscriber) {
    return topic
        .raw()
        .subscribe(
            withBuffer, new MessageSubscriber<>(topic.newDecoder(), calls, options, subscriber));
  }
}
