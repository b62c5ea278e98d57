package io.kaiku.streams.bus;

import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Saturating;
import io.kaiku.node.metrics.Counters;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.codec.CodecException;
import io.kaiku.streams.internal.ContentTypes;
import io.kaiku.streams.internal.OrderedEvent;
import io.kaiku.streams.internal.flow.Blocking;
import io.kaiku.streams.topic.TopicMessage;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Decodes the events of one subscription, and counts the gaps between them. It runs on the
 * subscription's virtual thread, so a slow codec cannot stall the router. Not thread-safe.
 */
final class EventDecoder<T> {

  private final String topic;
  private final Codec<T> codec;
  private final Peer peer;
  private final Counters counters;
  private final String contentType;

  /**
   * Whether the content type is compared before decoding, as for the built-in protobuf codec. Other
   * codecs are tried in any case, because services may give one format different names.
   */
  private final boolean checksFirst;

  private long missedSinceLastEvent;
  private @Nullable PeerId lastAuthor;
  private String lastAuthorText = "";

  // The batch of the last ordered event, and what all its events share.
  private OrderedEvent.@Nullable Origin origin;
  private Publisher publisher = new Publisher("", "", Instant.EPOCH);

  private record Publisher(String id, String dataCentre, Instant receivedAt) {}

  EventDecoder(String topic, Codec<T> codec, Peer peer, Counters counters) {
    this.topic = topic;
    this.codec = codec;
    this.peer = peer;
    this.counters = counters;
    this.contentType = Objects.requireNonNullElse(codec.contentType(), ContentTypes.BYTES);
    this.checksFirst =
        contentType.startsWith(ContentTypes.PROTOBUF)
            && codec.getClass().getPackageName().equals(Codec.class.getPackageName());
  }

  /** Adds to {@link Event#missed} of the next event. */
  void onMissed(long count) {
    missedSinceLastEvent = Saturating.add(missedSinceLastEvent, count);
  }

  /** Returns an {@link Event} or a {@link Delivery.Unreadable}. */
  Delivery<T> decode(TopicMessage message) {
    return decode(
        publisherOf(message.author().orElse(null), message.receivedAtMs()),
        message.data(),
        Bytes.EMPTY);
  }

  /** Returns an {@link Event} or a {@link Delivery.Unreadable}. */
  @SuppressWarnings("ReferenceEquality") // The events of a batch share one instance.
  Delivery<T> decode(OrderedEvent event) {
    if (event.origin() != origin) {
      origin = event.origin();
      publisher = publisherOf(origin.stream().author(), origin.receivedAtMs());
    }
    return decode(publisher, event.payload(), event.attributes());
  }

  private Delivery<T> decode(Publisher from, Bytes payload, Bytes attributes) {
    T value;
    try {
      if (checksFirst && mismatchOf(attributes) != null) {
        throw new CodecException("the event was not decoded");
      }
      value = codec.decode(payload);
    } catch (RuntimeException e) {
      // Not only CodecException: a remote payload must never end a subscription.
      counters.count("event.unreadable");
      String name = from.id.isEmpty() ? "an unknown publisher" : from.id;
      String mismatch = mismatchOf(attributes);
      return new Delivery.Unreadable<>(
          from.id,
          payload,
          new KaikuException.CodecFailed(
              topic, name, mismatch == null ? e : new CodecException(mismatch, e)));
    }
    long missed = missedSinceLastEvent;
    missedSinceLastEvent = 0;
    return new Event<>(topic, from.id, from.dataCentre, from.receivedAt, value, missed);
  }

  private @Nullable String mismatchOf(Bytes attributes) {
    return ContentTypes.mismatch(
        EventAttributes.decode(attributes).headers().get(ContentTypes.HEADER), contentType);
  }

  private Publisher publisherOf(@Nullable PeerId author, long receivedAtMs) {
    Instant receivedAt = Instant.ofEpochMilli(receivedAtMs);
    if (author == null) {
      return new Publisher("", "", receivedAt);
    }
    // Encoding a PeerId as text takes longer than delivering an event.
    String id = author.equals(lastAuthor) ? lastAuthorText : author.toString();
    lastAuthor = author;
    lastAuthorText = id;
    return new Publisher(id, awaitDataCentre(author), receivedAt);
  }

  /**
   * Returns the data centre of a publisher, or an empty string. For a newly connected publisher it
   * blocks once, up to the timeout of {@link Peer#dataCentres}, until its metadata arrives.
   */
  private String awaitDataCentre(PeerId author) {
    String known = peer.dataCentre(author);
    return known.isEmpty()
        ? String.join("", Blocking.join(peer.dataCentres(List.of(author))))
        : known;
  }
}
