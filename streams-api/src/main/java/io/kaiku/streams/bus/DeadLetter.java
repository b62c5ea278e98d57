package io.kaiku.streams.bus;

import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.codec.CodecException;
import io.kaiku.streams.internal.ContentTypes;
import io.kaiku.streams.internal.jdbc.EventIdentity;
import java.time.Instant;
import java.util.function.Function;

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

  /** What has become of a dead letter; see {@link DurableTopic#retryDeadLetters}. */
  public enum State {
    /** It has not been retried. */
    OPEN,
    /** It waits for a consumer of its subscription, or that is handling it. */
    RETRYING,
    /** Its retry has ended. If that has failed too, the event has a new dead letter. */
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

  /** Returns the request to retry this dead letter, which is stored at some place. */
  FailureState.Retry retryAt(EventRef place) {
    return new FailureState.Retry(
        place,
        new EventRef(letter.stream(), letter.number()),
        BucketOffsets.bucketOf(
            EventAttributes.decode(letter.event().attributes()).key(), letter.number()),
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
   */
  public Meta meta() {
    Meta given = Meta.of(EventAttributes.decode(event.attributes()));
    String id = EventIdentity.positionOf(letter.stream(), letter.number());
    int added = Meta.none().header(EventIdentity.HEADER, id).encoded().size();
    boolean fits =
        given.headers().size() < Meta.MAX_HEADERS
            && given.encoded().size() + added <= EventAttributes.MAX_BYTES
            && event.size() + added <= Manifest.MAX_EVENT_BYTES;
    boolean hasId = !given.headers().getOrDefault(EventIdentity.HEADER, "").isEmpty();
    return hasId || !fits ? given : given.header(EventIdentity.HEADER, id);
  }

  /** Returns the peer ID of the event's publisher. */
  public String from() {
    return letter.stream().author().toString();
  }

  /** Returns the event's {@link Message#epoch}. */
  public String epoch() {
    return letter.stream().epoch().hex();
  }

  /** Returns the event's {@link Message#sequence}. */
  public long sequence() {
    return letter.number();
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
