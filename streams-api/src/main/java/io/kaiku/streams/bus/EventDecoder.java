package io.kaiku.streams.bus;

import io.kaiku.durable.core.rpc.KafkaPartition;
import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.core.rpc.DeviceEvents;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Saturating;
import io.kaiku.kernel.text.ContentTypes;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.swarm.Authorizers;
import io.kaiku.node.swarm.Swarm;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.codec.CodecException;
import io.kaiku.streams.internal.Element;
import io.kaiku.streams.internal.NumberedEvent;
import io.kaiku.streams.internal.flow.Blocking;
import io.kaiku.streams.internal.spi.KryoLayout;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Decodes the events of one subscription, and counts the gaps between them. It runs on the
 * subscription's virtual thread, so a slow codec cannot stall the router. Not thread-safe.
 */
final class EventDecoder<T> {
  private static final List<String> TYPE_HEADERS =
      List.of(ContentTypes.HEADER, KryoLayout.FIELDS_HEADER, KryoLayout.LAYOUT_HEADER);

  private final String topic;
  private final PayloadDecoder<T> payloads;
  private final Peer peer;
  private final Swarm swarm;
  private final PubSub pubSub;
  private final Counters counters;

  private long missedSinceLastEvent;
  private @Nullable PeerId lastAuthor;
  private String lastAuthorText = "";

  // The batch of the last numbered event, and what all its events share.
  private NumberedEvent.@Nullable Origin origin;
  private Publisher publisher = new Publisher("", "", Instant.EPOCH);

  // Consecutive events often have the same subject and headers.
  private Bytes encodedAttributes = Bytes.EMPTY;
  private EventAttributes lastAttributes = EventAttributes.NONE;

  // The last event whose service was looked up.
  private NumberedEvent.@Nullable Origin attributedOrigin;
  private EventAttributes attributedAttributes = EventAttributes.NONE;
  private String attributedFrom = "";
  private String attributedService = "";

  // The result of the last comparison, because it is slow.
  private @Nullable Map<String, String> comparedHeaders;
  private @Nullable String lastMismatch;

  private record Publisher(String id, String dataCentre, Instant receivedAt) {
    String name() {
      return id.isEmpty() ? "an unknown publisher" : id;
    }
  }

  EventDecoder(String topic, Codec<T> codec, Peer peer, Counters counters) {
    this.topic = topic;
    this.payloads = new PayloadDecoder<>(topic, codec);
    this.peer = peer;
    this.swarm = peer.runtime().handle().swarm();
    this.pubSub = peer.runtime().durable().pubSub();
    this.counters = counters;
  }

  /** Adds to {@link Event#missed} of the next event. */
  void onMissed(long count) {
    missedSinceLastEvent = Saturating.add(missedSinceLastEvent, count);
  }

  /** Forgets the gaps that no event has reported yet. */
  void clearMissed() {
    missedSinceLastEvent = 0;
  }

  /** Decodes an event, or records a gap. */
  Delivery<T> decode(Element element) {
    Delivery<T> decoded = tryDecode(element);
    if (decoded instanceof Delivery.Unreadable<T>) {
      counters.count("event.unreadable");
    }
    return decoded;
  }

  /** Decodes a tombstone, which is an event even if the codec has no value for it. */
  @SuppressWarnings("unchecked") // ReceivedMessage never returns the substitute.
  Delivery<T> decodeTombstone(NumberedEvent event) {
    Delivery<T> decoded = decodeNumbered(event);
    if (decoded instanceof Event<T>) {
      return decoded;
    }
    var cause =
        new KaikuException.CodecFailed(
            topic,
            publisher.name(),
            new CodecException("it is a tombstone"),
            "check Message.isTombstone before its value");
    return eventOf(publisher, (T) new ReceivedMessage.NoValue(cause));
  }

  /** Decodes like {@link #decode}, but does not count an unreadable event. */
  Delivery<T> tryDecode(Element element) {
    return switch (element) {
      case NumberedEvent event -> decodeNumbered(event);
      case Element.Plain message ->
          decodePayload(
              publisherOf(message.author(), message.receivedAtMs()), message.payload(), null);
      case Element.Gap(long count) -> {
        onMissed(count);
        yield new Delivery.Missed<>(count);
      }
    };
  }

  @SuppressWarnings("ReferenceEquality") // The events of a batch share one instance.
  private Delivery<T> decodeNumbered(NumberedEvent event) {
    if (event.origin() != origin) {
      origin = event.origin();
      publisher = publisherOf(origin.stream().author(), origin.receivedAtMs());
    }
    return decodePayload(authorOf(event), event.payload(), event.attributes());
  }

  /**
   * Returns the device whose event an uplink server has carried, and otherwise the author of the
   * batch.
   */
  private Publisher authorOf(NumberedEvent event) {
    PeerId device =
        DeviceEvents.mayBeCarried(event.attributes())
            ? DeviceEvents.authorOf(topic, attributesOf(event), event.payload())
            : null;
    return device == null
        ? publisher
        : new Publisher(device.toString(), peer.dataCentre(device), publisher.receivedAt);
  }

  /** Decodes an event. A plain one has null as its attributes. */
  private Delivery<T> decodePayload(Publisher from, Bytes payload, @Nullable Bytes attributes) {
    T value;
    try {
      value =
          payloads.decode(
              payload,
              payloads.needsHeaders && attributes != null
                  ? attributesOf(attributes).headers()
                  : null,
              payloads.checksFirst ? mismatchOf(attributes) : null);
    } catch (RuntimeException e) {
      // Not only CodecException: a remote payload must never end a subscription.
      return new Delivery.Unreadable<>(
          from.id, payload, payloads.failureOf(from.name(), mismatchOf(attributes), e));
    }
    return eventOf(from, value);
  }

  private Event<T> eventOf(Publisher from, T value) {
    long missed = missedSinceLastEvent;
    missedSinceLastEvent = 0;
    return new Event<>(topic, from.id, from.dataCentre, from.receivedAt, value, missed);
  }

  /** Returns the {@link Message#service} of a live event. */
  String serviceOf(@Nullable PeerId author, String from, EventAttributes attributes) {
    Authorizer authorizer = Authorizers.of(swarm);
    return author == null || !authorizer.needsPolicy() || !isSigned()
        ? ""
        : attribute(authorizer, authorizer.serviceOf(author), from, attributes);
  }

  /**
   * Returns the service of a numbered event, which those in its batch with the same attributes
   * share.
   */
  @SuppressWarnings("ReferenceEquality") // The events of a batch share one instance.
  String serviceOf(NumberedEvent event, String from, EventAttributes attributes) {
    if (event.origin() != attributedOrigin
        || attributes != attributedAttributes
        || !from.equals(attributedFrom)) {
      attributedOrigin = event.origin();
      attributedAttributes = attributes;
      attributedFrom = from;
      attributedService = serviceOf(event.origin().stream().author(), from, attributes);
    }
    return attributedService;
  }

  /** Any member can name another as the author of an unsigned event. */
  private boolean isSigned() {
    return pubSub.publishConfig(topic).policy() == SignaturePolicy.STRICT_SIGN;
  }

  /** Returns that of a stored event. Only keepers with certificates verify the name in a batch. */
  String serviceOfStored(String claimed, String from, EventAttributes attributes) {
    Authorizer authorizer = Authorizers.of(swarm);
    return authorizer.needsPolicy() && !authorizer.admitsAnyone() && !claimed.isEmpty()
        ? attribute(authorizer, claimed, from, attributes)
        : "";
  }

  private String attribute(
      Authorizer authorizer, @Nullable String publisher, String from, EventAttributes attributes) {
    String actingFor = attributes.headers().get(Authorizer.ACTING_FOR_HEADER);
    String service =
        authorizer.attribute(publisher, actingFor, new Permission(Right.PUBLISH, topic));
    // The event of a device must not pass for one of its uplink server.
    boolean isServer =
        from.equals(attributes.headers().get(DeviceEvents.DEVICE_HEADER))
            && !Objects.equals(service, actingFor);
    return service == null || isServer ? "" : service;
  }

  EventAttributes attributesOf(Element element) {
    return attributesOf(element.attributes());
  }

  private EventAttributes attributesOf(Bytes encoded) {
    if (!encoded.equals(encodedAttributes)) {
      encodedAttributes = encoded.compact();
      lastAttributes = EventAttributes.decode(encoded);
    }
    return lastAttributes;
  }

  /** Returns why the codec cannot read an event with these attributes, or null if it may. */
  private @Nullable String mismatchOf(@Nullable Bytes attributes) {
    if (attributes == null) {
      return null;
    }
    Map<String, String> headers = attributesOf(attributes).headers();
    if (!hasComparedType(headers)) {
      lastMismatch = payloads.mismatchOf(headers);
      comparedHeaders = headers;
    }
    return lastMismatch;
  }

  private boolean hasComparedType(Map<String, String> headers) {
    if (comparedHeaders == null) {
      return false;
    }
    for (String name : TYPE_HEADERS) {
      if (!Objects.equals(headers.get(name), comparedHeaders.get(name))) {
        return false;
      }
    }
    return true;
  }

  private Publisher publisherOf(@Nullable PeerId author, long receivedAtMs) {
    Instant receivedAt = Instant.ofEpochMilli(receivedAtMs);
    if (author == null || author.equals(KafkaPartition.AUTHOR)) {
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
