package io.kaiku.streams.bus;

import io.kaiku.durable.actor.TopicLists;
import io.kaiku.durable.core.consume.StoredEvent;
import io.kaiku.durable.core.rpc.KafkaPartition;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.rpc.DeviceEvents;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.NumberedEvent;
import io.kaiku.streams.internal.observe.RunningOperation;
import io.kaiku.streams.topic.Verdict;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Decodes the events of stored batches into messages. Not thread-safe. */
final class StoredEventDecoder<T> {
  private final EventDecoder<T> decoder;
  private final TopicLists lists;
  private final Function<NumberedEvent, Verdict> validator;
  private StoredEvent.@Nullable Origin batch;
  private NumberedEvent.@Nullable Origin origin;
  private long firstOffset;
  private boolean isAdmitted;

  /**
   * Creates a decoder.
   *
   * @param validator may block, and throws a {@link CompletionException} if it has no verdict
   */
  StoredEventDecoder(
      EventDecoder<T> decoder, TopicLists lists, Function<NumberedEvent, Verdict> validator) {
    this.validator = validator;
    this.lists = lists;
    this.decoder = decoder;
  }

  /** Adds to {@link Message#missed} of the next message. */
  void onMissed(long count) {
    decoder.onMissed(count);
  }

  /**
   * Returns a message, or passes an event that cannot be decoded, that the validator drops, or
   * whose author is not listed, to a callback and returns null.
   */
  @Nullable Message<T> decode(
      StoredEvent event,
      EventAttributes attributes,
      ReceivedMessage.@Nullable Turn turn,
      Consumer<Delivery.Unreadable<T>> onUnreadable) {
    StoredEvent.Origin from = event.origin();
    if (origin == null || !from.equals(batch)) {
      batch = from;
      firstOffset = from.place().offset();
      isAdmitted =
          from.stream().author().equals(KafkaPartition.AUTHOR)
              || lists.admitsAuthor(from.stream().topic(), from.stream().author());
      origin =
          new NumberedEvent.Origin(
              from.stream(),
              from.first(),
              from.firstSeqno(),
              from.site().isEmpty() ? from.timeMs() : from.siteTimeMs(),
              from.stream().author(),
              System.currentTimeMillis(),
              from.version());
    }
    var position =
        new NumberedEvent(
            origin, event.index(), event.entry().attributes(), event.entry().payload());
    Delivery<T> delivery;
    if (!isAdmitted) {
      delivery =
          rejected(from.stream().topic(), from.stream().author().toString(), position.payload());
    } else if (!lists.admitsDevice(from.stream().topic(), event.entry())) {
      delivery =
          rejected(
              from.stream().topic(),
              attributes.headers().getOrDefault(DeviceEvents.DEVICE_HEADER, ""),
              position.payload());
    } else {
      delivery =
          decodeIfValid(
              position,
              TopicSpec.isTombstone(attributes, position.payload())
                  && (firstOffset > 0 || from.stream().author().equals(KafkaPartition.AUTHOR)));
    }
    if (delivery instanceof Delivery.Unreadable<T> unreadable) {
      onUnreadable.accept(unreadable);
      return null;
    }
    var decoded = (Event<T>) delivery;
    if (decoded.value() instanceof DeadLetter letter) {
      letter.setOwnPlace(event.ref());
    }
    long offset = firstOffset == 0 ? 0 : firstOffset + event.index();
    String service = decoder.serviceOfStored(from.service(), decoded.from(), attributes);
    return new ReceivedMessage<>(
        decoded,
        attributes,
        position,
        Bytes.EMPTY,
        offset,
        service,
        from.site(),
        turn,
        RunningOperation.NONE);
  }

  private Delivery<T> decodeIfValid(NumberedEvent event, boolean isTombstone) {
    Throwable cause;
    try {
      if (validator.apply(event) == Verdict.ACCEPT) {
        return isTombstone ? decoder.decodeTombstone(event) : decoder.decode(event);
      }
      cause =
          new DurableException(
              "the validator has not accepted a stored event",
              "correct its publisher or the validator");
    } catch (CompletionException e) {
      cause = new IllegalStateException("the validator has failed or timed out", e.getCause());
    }
    String author = event.origin().stream().author().toString();
    return new Delivery.Unreadable<>(
        author,
        event.payload(),
        new KaikuException.CodecFailed(event.origin().stream().topic(), author, cause));
  }

  private Delivery<T> rejected(String topic, String author, Bytes payload) {
    var cause =
        new DurableException(
            "a stored event is from "
                + author
                + ", which is not among the publishers of topic "
                + topic,
            "give the keepers and the readers the same list");
    return new Delivery.Unreadable<>(
        author, payload, new KaikuException.CodecFailed(topic, author, cause));
  }
}
