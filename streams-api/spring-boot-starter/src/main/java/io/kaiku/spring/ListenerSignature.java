package io.kaiku.spring;

import io.kaiku.spring.HandlerScanner.Annotated;
import io.kaiku.streams.bus.AcknowledgeableMessage;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.Message;
import java.lang.reflect.Type;
import java.util.List;
import org.springframework.core.ResolvableType;
import org.springframework.util.ClassUtils;

/**
 * What a listener method takes. The factories reject a method that does not fit its annotation.
 *
 * @param payload the type of one event
 * @param maxBatch the most events in a call, or 0 if the method takes no batch
 */
record ListenerSignature(Type payload, Envelope envelope, int maxBatch) {
  private static final boolean HAS_TRANSACTIONS =
      ClassUtils.isPresent(
          "org.springframework.transaction.annotation.Transactional",
          ListenerSignature.class.getClassLoader());

  /** What wraps each event. */
  enum Envelope {
    NONE,
    MESSAGE,
    ACKNOWLEDGEABLE
  }

  static ListenerSignature ofLive(Annotated<KaikuListener> listener) {
    KaikuListener options = listener.annotation();
    ListenerSignature signature = of(listener, options.maxBatch());
    if (signature.acknowledges()) {
      throw listener.invalid(
          "takes an AcknowledgeableMessage, but live events are not acknowledged",
          "use @KaikuDurableListener, or take a Message");
    }
    if (listener.isAsync() && (options.attempts() > 1 || !options.timeout().isEmpty())) {
      throw listener.invalid(
          "is @Async, so its attempts and its timeout would have no effect",
          "remove @Async; a listener may block, and can handle several events at a time");
    }
    return signature;
  }

  static ListenerSignature ofDurable(Annotated<KaikuDurableListener> listener) {
    KaikuDurableListener options = listener.annotation();
    ListenerSignature signature = of(listener, options.maxBatch());
    if (options.exactlyOnce() && signature.isBatch()) {
      throw listener.invalid(
          "has maxBatch, but exactlyOnce needs a transaction for each event",
          "remove maxBatch and raise the concurrency, or replace exactlyOnce with @Transactional"
              + " and idempotent statements");
    }
    if (options.exactlyOnce() && signature.acknowledges()) {
      throw listener.invalid(
          "takes an AcknowledgeableMessage, but with exactlyOnce the commit is the acknowledgement",
          "take a Message, and throw to have it retried");
    }
    if (options.maxUnacknowledged() != 0 && !signature.acknowledges()) {
      throw listener.invalid(
          "has maxUnacknowledged, but acknowledges its events by returning",
          "take an AcknowledgeableMessage, or set the concurrency instead");
    }
    signature.checkAcknowledgement(listener);
    return signature;
  }

  static ListenerSignature ofDeadLetters(Annotated<KaikuDeadLetterListener> listener) {
    ListenerSignature signature = read(listener, 0);
    if (!signature.payload.equals(DeadLetter.class)) {
      throw listener.invalid(
          "does not take a dead letter",
          "declare the parameter as " + DeadLetter.class.getName() + ", and decode its bytes");
    }
    signature.checkAcknowledgement(listener);
    return signature;
  }

  boolean isBatch() {
    return maxBatch != 0;
  }

  boolean acknowledges() {
    return envelope == Envelope.ACKNOWLEDGEABLE;
  }

  /** Only {@code maxBatch} makes a list a batch, because a single event may also be a list. */
  private static ListenerSignature of(Annotated<?> listener, int maxBatch) {
    ResolvableType parameter = listener.parameter(Message.class);
    Envelope ofElements = envelopeOf(parameter.asCollection().getGeneric(0));
    if (ofElements == Envelope.ACKNOWLEDGEABLE) {
      throw listener.invalid(
          "takes a batch of AcknowledgeableMessages, but a batch is acknowledged by returning",
          "take a List<Message<T>> with maxBatch, or one AcknowledgeableMessage<T> without it");
    }
    if (maxBatch == 0 && ofElements == Envelope.MESSAGE) {
      throw listener.invalid(
          "takes several messages, but has no maxBatch",
          "set maxBatch to the most events in a call");
    }
    if (maxBatch != 0 && parameter.toClass() != List.class) {
      throw listener.invalid(
          "has maxBatch, but takes no List",
          "declare the parameter as List<T> or List<Message<T>>, or remove maxBatch");
    }
    return read(listener, maxBatch);
  }

  private static ListenerSignature read(Annotated<?> listener, int maxBatch) {
    ResolvableType parameter = listener.parameter(Message.class);
    ResolvableType event = maxBatch == 0 ? parameter : parameter.getGeneric(0);
    Envelope envelope = envelopeOf(event);
    Type payload =
        listener.payloadType(
            envelope == Envelope.NONE ? event : event.getGeneric(0),
            maxBatch == 0
                ? "the payload's type T, or as " + Message.class.getName() + "<T>"
                : "List<T> or List<Message<T>>, where T is the payload's type");
    // The event would count as handled before an asynchronous result has completed or failed.
    if (listener.method().getReturnType() != void.class) {
      throw listener.invalid(
          "returns a result, which would be ignored",
          "return void, and wait for asynchronous work in the method; it may block");
    }
    return new ListenerSignature(payload, envelope, maxBatch);
  }

  private static Envelope envelopeOf(ResolvableType type) {
    if (type.toClass() == AcknowledgeableMessage.class) {
      return Envelope.ACKNOWLEDGEABLE;
    }
    return type.toClass() == Message.class ? Envelope.MESSAGE : Envelope.NONE;
  }

  /** Rejects a method whose event could be acknowledged although its work then fails. */
  private void checkAcknowledgement(Annotated<?> listener) {
    if (!acknowledges() && listener.isAsync()) {
      throw listener.invalid(
          "is @Async, so an event would be acknowledged before it is handled",
          "remove @Async and raise the concurrency, or take an AcknowledgeableMessage");
    }
    if (acknowledges()
        && HAS_TRANSACTIONS
        && ListenerTransactions.beginsTransaction(listener.bean(), listener.method())) {
      throw listener.invalid(
          "is @Transactional, so it would acknowledge an event whose commit can still fail",
          "take a Message, which is acknowledged after the commit; or run the transaction in"
              + " another bean or a TransactionTemplate, and acknowledge afterwards");
    }
  }
}
