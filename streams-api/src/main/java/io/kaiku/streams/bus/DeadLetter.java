package io.kaiku.streams.bus;

import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.durable.core.rpc.KafkaPartition;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.text.ContentTypes;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.codec.CodecException;
import io.kaiku.streams.internal.jdbc.EventIdentity;
import java.time.Instant;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * An event that a subscription has given up, because its handler kept failing or its codec could
 * not decode it. Immutable. Any reader of a topic can write a dead letter; {@link Message#from}
 * tells which one has.
 *
 * @see DurableTopic#deadLetters()
 */
public final class DeadLetter {
  private final DeadLetterRecord letter;
  private final Batch.Entry event;
  private volatile @Nullable EventRef ownPlace;

  /** What has become of a dead letter; see {@link DurableTopic#retryDeadLetters}. */
  public enum State {
    /** It has been neither retried nor discarded. */
    OPEN,
    /** It waits for a consumer of its subscription, or that is handling it. */
    RETRYING,
    /** It is discarded, or its retry has ended. A retry that has failed makes a new dead letter. */
    RESOLVED,
    /**
     * It cannot be retried, because its event has expired or its subscription is deleted. Its
     * content can still be published again.
     */
    EXPIRED
  }

  private DeadLetter(DeadLetterRecord letter, Batch.Entry event) {
    this.letter = letter;
    this.event = event;
  }

  /**
   * Returns the codec of the dead letters of a topic, with a function that returns the event of
   * each.
   */
  static Codec<DeadLetter> codec(String topic, Function<DeadLetterRecord, Batch.Entry> eventOf) {
    return new Codec<>() {
      @Override
      public String contentType() {
        return ContentTypes.BYTES;
      }

      @Override
      public Bytes encode(DeadLetter value) {
        return value.letter.encode();
      }

      @Override
      public DeadLetter decode(Bytes bytes) {
        try {
          DeadLetterRecord letter = DeadLetterRecord.decode(topic, bytes);
          return new DeadLetter(letter, eventOf.apply(letter));
        } catch (MalformedException e) {
          throw new CodecException("it is not a dead letter: " + e.getMessage(), e);
        }
      }
    };
  }

  /**
   * Records where the dead letter itself is stored, which its codec cannot know, before it is
   * delivered.
   */
  void setOwnPlace(EventRef place) {
    ownPlace = place;
  }

  /** Returns the request to retry this dead letter. */
  FailureState.Retry retry() {
    String key = EventAttributes.decode(letter.event().attributes()).key();
    return new FailureState.Retry(
        Objects.requireNonNull(ownPlace),
        letter.place(),
        BucketOffsets.bucketOf(key, letter.place().number()),
        letter.timeMs());
  }

  /** Returns the name of the subscription. */
  public String subscription() {
    return letter.subscription();
  }

  /** Returns the last failure, in up to 1,000 characters. */
  public String reason() {
    return letter.reason();
  }

  /** Returns the number of failed attempts. */
  public int attempts() {
    return letter.attempts();
  }

  /** Returns the payload of the event, which the topic's codec may be able to decode. */
  public Bytes bytes() {
    return event.payload();
  }

  /**
   * Returns the key, the subject and the headers of the event, with which it can be published
   * again. If the event has no {@link JdbcPositions#ID_HEADER}, that is added unless the limits
   * leave no room, so that the subscriptions that have applied the event recognize the copy.
   *
   * <p>It also has the header {@code kaiku-republished}, with which an ordered topic does not skip
   * the copy as a duplicate. If an event of such a topic has no room for that header, it loses its
   * ID instead. It lacks {@code kaiku-acting-for}, because the copy's publisher would vouch for a
   * name that nobody may have verified.
   */
  public Meta meta() {
    Meta meta =
        Meta.of(EventAttributes.decode(event.attributes())).without(Authorizer.ACTING_FOR_HEADER);
    String mark = meta.headers().getOrDefault(TopicSpec.REPUBLISHED_HEADER, "true");
    if (meta.eventId().isEmpty()) {
      if (letter.stream().author().equals(KafkaPartition.AUTHOR)) {
        // After a truncation, only the time tells which event at this offset the copy stands for.
        mark = Long.toString(letter.timeMs());
      }
      meta =
          addIfRoom(
              meta,
              TopicSpec.ID_HEADER,
              EventIdentity.positionOf(letter.stream(), letter.number()));
    }
    meta = addIfRoom(meta, TopicSpec.REPUBLISHED_HEADER, mark);
    return offset() == 0 || meta.deduplicationId().isEmpty() ? meta : meta.eventId("");
  }

  /** Returns the headers that the event had. */
  Map<String, String> headers() {
    return EventAttributes.decode(event.attributes()).headers();
  }

  private Meta addIfRoom(Meta meta, String header, String value) {
    int size = meta.encoded().size() + Meta.none().header(header, value).encoded().size();
    boolean fits =
        meta.headers().size() < Meta.MAX_HEADERS
            && size <= EventAttributes.MAX_BYTES
            && size + event.payload().size() <= Manifest.MAX_EVENT_BYTES;
    return fits ? meta.header(header, value) : meta;
  }

  /** Returns the event's {@link Message#from}. */
  public String from() {
    return KafkaPartition.textOf(letter.stream().author());
  }

  /** Returns the event's {@link Message#epoch}. */
  public String epoch() {
    return letter.stream().epoch().hex();
  }

  /** Returns the event's {@link Message#sequence}. */
  public long sequence() {
    return letter.number();
  }

  /** Returns the event's {@link Message#offset}. */
  public long offset() {
    return letter.place().offset();
  }

  /** Returns the timestamp of the event. */
  public Instant publishedAt() {
    return Instant.ofEpochMilli(letter.timeMs());
  }

  @Override
  public String toString() {
    return "DeadLetter(subscription="
        + subscription()
        + ", from="
        + from()
        + ", sequence="
        + sequence()
        + ", attempts="
        + attempts()
        + ", reason="
        + reason()
        + ")";
  }
}
