package io.kaiku.streams.bus;

import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.bytes.Bytes;
import java.time.Instant;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * A received event with all its metadata, as passed to a {@link MessageHandler}. Immutable, if its
 * value is. Later releases may add methods, so applications should not implement this interface.
 *
 * <p>An event that is not {@linkplain #ordered ordered} has no key, subject, headers or position.
 *
 * @param <T> the event type
 * @see EventTopic#consumer
 */
public interface Message<T> {

  /**
   * Returns the decoded event.
   *
   * @throws io.kaiku.streams.KaikuException.CodecFailed if it is a {@linkplain #isTombstone
   *     tombstone}, and the codec has no value for an empty payload
   */
  T value();

  /**
   * Returns whether the event says that its key has no value any longer, as a Kafka record without
   * a value does. The consumers and replays of ordered topics and of topics on Kafka receive it
   * with any codec. For all others, it is an event with an empty payload.
   *
   * @see DurableTopic#publishTombstone
   */
  default boolean isTombstone() {
    return false;
  }

  /** Returns the name of the topic. */
  String topic();

  /**
   * Returns the peer ID of the publisher, as {@link Event#from} does. It is empty for an event from
   * Kafka, whose records prove no author.
   */
  String from();

  /**
   * Returns the publisher's service name, which its certificate proves, or an empty string if it
   * has none. If the publisher acts for another service and the policy permits that, it is that
   * service's. For a stored event, the keepers have verified the publisher's own name.
   */
  default String service() {
    return "";
  }

  /** Returns the data centre that the publisher has announced, or an empty string. */
  String dataCentre();

  /**
   * Returns the site in which an event of a {@linkplain TopicDefinition#withSites replicated topic}
   * was published. It is empty for other events, and in that site also for those that were stored
   * before the topic became replicated.
   */
  default String site() {
    return "";
  }

  /** Returns the message ID, which is the same at every subscriber. */
  Bytes id();

  /** Returns the key, or an empty string. */
  String key();

  /** Returns the subject, or an empty string. */
  String subject();

  /** Returns the headers, whose names are in lower case. The map cannot be modified. */
  Map<String, String> headers();

  /** Returns the value of a header. The case of its name does not matter. */
  default Optional<String> header(String name) {
    return Optional.ofNullable(headers().get(name.toLowerCase(Locale.ROOT)));
  }

  /**
   * Returns the {@linkplain Meta#eventId(String) ID that its publisher has given it}, or an empty
   * string.
   */
  default String eventId() {
    return headers().getOrDefault(TopicSpec.ID_HEADER, "");
  }

  /** Returns the CloudEvents attributes, if the headers have all required ones. */
  default Optional<CloudEventAttributes> cloudEvent() {
    return CloudEventAttributes.from(headers());
  }

  /**
   * Returns whether the event came in its publisher's event stream. Events of other libp2p
   * implementations, of earlier Kaiku releases and of raw topics do not, and are delivered at best
   * effort.
   */
  boolean ordered();

  /**
   * Returns the epoch of the event's stream as 32 hexadecimal digits, or an empty string if it is
   * not numbered. A publisher has a new epoch for each topic each time it starts. On Kafka, each
   * partition has an epoch, which ends in its index.
   */
  String epoch();

  /** Returns the number of the event within its {@link #epoch}, from 1; 0 if it is not numbered. */
  long sequence();

  /**
   * Returns the position of a stored event in an {@linkplain DurableTopic ordered topic}, from 1.
   * Offsets rise in the topic's order, but can have gaps. It is 0 for a live event, and for one
   * that was stored while its topic had publisher order. On Kafka, it is Kafka's offset plus one if
   * the topic has one partition, and otherwise 0.
   *
   * @see Start#atOffset
   */
  default long offset() {
    return 0;
  }

  /**
   * Returns the version of a stored event in an {@linkplain DurableTopic ordered topic}. It is
   * empty for a live event, on Kafka, and for an event that was stored while its topic had
   * publisher order.
   */
  default Optional<Version> version() {
    return Optional.empty();
  }

  /**
   * Returns when the event was sent, if it is numbered. That is the publisher's time for a live
   * event, and its estimate of the keepers' time for a stored one. An event with an {@link #offset}
   * has the time at which the keepers accepted it. In a replicated topic, those are the keepers of
   * its {@link #site}. Clocks differ, so use the {@link #version} to find the later of two events.
   */
  Optional<Instant> publishedAt();

  /** Returns when this service received the event and all that precede it. */
  Instant receivedAt();

  /**
   * Returns the number of events that this consumer has missed since the previous message. It
   * counts the events of all publishers and subjects. A consumer that can repeat a message reports
   * the number again if the call of its handler fails.
   */
  long missed();

  /**
   * Returns which attempt this is, from 1. A named subscription keeps the count when the event
   * moves to another consumer. A crash or a failed batch can repeat an event without counting, so 1
   * does not prove that it is new.
   */
  default int attempt() {
    return 1;
  }

  /**
   * Returns the fencing token of a durable consumer, or else 0. For one key, it rises each time
   * that another member takes over. A resource that stores the highest token of each key can thus
   * refuse a member that has been replaced.
   */
  default long token() {
    return 0;
  }

  /**
   * Runs some work on this thread in the trace of this message, and returns its result. Publishes,
   * calls and spans that begin there become part of that trace. A handler's own thread is already
   * in it, so this is for the stages of a stream, for actors and for callbacks. Without an
   * {@linkplain EventBusBuilder#observer observer}, it only runs the work.
   */
  default <R> R inContext(Supplier<R> work) {
    return work.get();
  }
}
