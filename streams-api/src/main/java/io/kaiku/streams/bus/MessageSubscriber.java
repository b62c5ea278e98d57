package io.kaiku.streams.bus;

import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.internal.OrderedEvent;
import io.kaiku.streams.topic.Received;
import io.kaiku.streams.topic.TopicMessage;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Flow;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Passes the events of a subscription that match a consumer's subjects to its subscriber as {@link
 * Message}s. Gaps and unreadable events go to the consumer's callbacks.
 */
final class MessageSubscriber<T> implements Flow.Subscriber<Received>, OrderedEvent.Receiver {

  private final EventDecoder<T> decoder;
  private final HandlerCalls calls;
  private final Options<T> options;
  private final Flow.Subscriber<? super Message<T>> target;
  private Flow.@Nullable Subscription subscription;

  /** The options of a consumer; no subjects means all events. */
  record Options<T>(
      List<SubjectPattern> subjects,
      LongConsumer onMissed,
      Consumer<Delivery.Unreadable<T>> onUnreadable) {
    boolean matches(String subject) {
      return SubjectPattern.matchesAny(subjects, subject);
    }
  }

  MessageSubscriber(
      EventDecoder<T> decoder,
      HandlerCalls calls,
      Options<T> options,
      Flow.Subscriber<? super Message<T>> target) {
    this.decoder = decoder;
    this.calls = calls;
    this.options = options;
    this.target = target;
  }

  @Override
  public void onSubscribe(Flow.Subscription newSubscription) {
    subscription = newSubscription;
    target.onSubscribe(newSubscription);
  }

  @Override
  public void onEvent(OrderedEvent event) {
    EventAttributes attributes = EventAttributes.decode(event.attributes());
    if (options.matches(attributes.subject())) {
      pass(decoder.decode(event), attributes, event, Bytes.EMPTY);
    } else {
      replaceDemand();
    }
  }

  @Override
  public void onNext(Received received) {
    switch (received) {
      case Received.Missed(long count) -> {
        decoder.onMissed(count);
        calls.call(options.onMissed::accept, count);
        replaceDemand();
      }
      case TopicMessage message when options.matches("") ->
          pass(decoder.decode(message), EventAttributes.NONE, null, message.id());
      case TopicMessage message -> replaceDemand();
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

  @Override
  public boolean ignoresPlainMessages() {
    return !options.subjects.isEmpty();
  }

  private void pass(
      Delivery<T> decoded,
      EventAttributes attributes,
      @Nullable OrderedEvent position,
      Bytes plainId) {
    if (decoded instanceof Event<T> event) {
      target.onNext(new ReceivedMessage<>(event, attributes, position, plainId, null));
    } else if (decoded instanceof Delivery.Unreadable<T> unreadable) {
      calls.logUnreadable(unreadable);
      calls.call(options.onUnreadable::accept, unreadable);
      replaceDemand();
    }
  }

  /** Requests another element in place of one that the subscriber does not receive. */
  private void replaceDemand() {
    Objects.requireNonNull(subscription).request(1);
  }
}
