package io.kaiku.streams.bus;

import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.text.Surrogates;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.Headers;
import io.kaiku.streams.internal.spi.RepeatHeaders;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The key, subject and headers that are published with an event. Immutable.
 *
 * <pre>{@code
 * orders.publish(order, Meta.key(order.id()).subject("eu.placed").header("tenant", "acme"));
 * orders.publish(order, Meta.none().subject("us.placed"));
 * }</pre>
 *
 * <p>Together they may have 16 KiB, which count towards the topic's size limit. The publisher's
 * signature covers them. Only subscribers that support event streams receive them; all others get
 * just the payload. Invalid arguments cause a {@link KaikuException.Misconfigured}.
 *
 * @see Message
 */
public final class Meta {

  /** The most headers of an event. */
  public static final int MAX_HEADERS = EventAttributes.MAX_HEADERS;

  private static final Meta NONE = new Meta(EventAttributes.NONE, false);

  private final EventAttributes attributes;
  private final Bytes encoded;
  private final boolean traced;

  private Meta(EventAttributes attributes, boolean traced) {
    this.attributes = attributes;
    this.encoded = attributes.encode();
    this.traced = traced;
    if (encoded.size() > EventAttributes.MAX_BYTES) {
      throw new KaikuException.Misconfigured(
          "header",
          "the key, subject and headers have "
              + encoded.size()
              + " bytes, but the limit is "
              + EventAttributes.MAX_BYTES,
          "put large values into the event");
    }
    requireWholeCharacters("key", attributes.key());
    requireWholeCharacters("subject", attributes.subject());
    attributes.headers().forEach((name, value) -> requireWholeCharacters("header", value));
  }

  private static void requireWholeCharacters(String part, String text) {
    if (!Surrogates.arePaired(text)) {
      throw new KaikuException.Misconfigured(
          part, "it has half of a surrogate pair", Surrogates.REMEDY);
    }
  }

  /** Returns metadata without a key, a subject or headers. */
  public static Meta none() {
    return NONE;
  }

  /**
   * Returns metadata with a key, which names the entity that the event is about. A consumer handles
   * the events of one key in order.
   *
   * @param key up to 1,024 bytes of UTF-8; empty for none
   */
  public static Meta key(String key) {
    int bytes = Bytes.utf8(key).size();
    if (bytes > EventAttributes.MAX_KEY_BYTES) {
      throw new KaikuException.Misconfigured(
          "key",
          "the key has " + bytes + " bytes, but the limit is " + EventAttributes.MAX_KEY_BYTES,
          "use a shorter key");
    }
    return new Meta(new EventAttributes(key, "", Map.of()), false);
  }

  /**
   * Returns a copy with a subject, by which consumers can {@linkplain ConsumerBuilder#subject
   * filter} the topic.
   *
   * @param subject tokens separated by dots, such as {@code eu.placed}, without white space or
   *     wildcards; up to 512 bytes of UTF-8
   */
  public Meta subject(String subject) {
    SubjectPattern.checkSubject(subject);
    return new Meta(new EventAttributes(attributes.key(), subject, attributes.headers()), traced);
  }

  /**
   * Returns a copy with a header, which replaces one of the same name. An event may have 64. W3C
   * trace context travels in the headers {@code traceparent} and {@code tracestate}.
   *
   * @param name an HTTP field name of up to 128 characters; it is converted to lower case
   */
  public Meta header(String name, String value) {
    return withHeaders(Headers.merge(headers(), Map.of(name, value)));
  }

  /**
   * Returns a copy with several {@linkplain #header headers}, such as those of a received message.
   * It leaves out those by which Kaiku recognizes that message, such as its {@linkplain
   * #eventId(String) ID}, because the new event would be dropped as a repeat. For a copy of the
   * message, call {@code eventId(message.eventId())} afterwards.
   */
  public Meta headers(Map<String, String> headers) {
    Map<String, String> added = new LinkedHashMap<>(headers);
    added.keySet().removeIf(RepeatHeaders::contains);
    return withHeaders(Headers.merge(headers(), added));
  }

  /**
   * Returns a copy with an ID for the event, in the header {@code kaiku-event-id}. Of the events
   * with one ID that an {@linkplain DurableTopic ordered topic} receives within its {@linkplain
   * TopicDefinition#withDeduplicationWindow deduplication window}, from any publishers, its
   * consumers and replays receive only the first. A publish whose outcome is unknown can thus be
   * repeated. In any durable topic, {@link JdbcPositions} applies only one of them.
   *
   * <p>This method also removes the {@linkplain DeadLetter#meta exemption of a dead letter}.
   *
   * @param id unique within the topic, such as {@code order-42-cancelled}; empty for none
   * @see Stored#duplicate
   */
  public Meta eventId(String id) {
    Map<String, String> others = new LinkedHashMap<>(headers());
    others.remove(TopicSpec.ID_HEADER);
    others.remove(TopicSpec.REPUBLISHED_HEADER);
    return withHeaders(
        Headers.merge(others, id.isEmpty() ? Map.of() : Map.of(TopicSpec.ID_HEADER, id)));
  }

  Meta without(String header) {
    Map<String, String> others = new LinkedHashMap<>(headers());
    return others.remove(header) == null ? this : withHeaders(Headers.merge(others, Map.of()));
  }

  private Meta withHeaders(Map<String, String> all) {
    return new Meta(new EventAttributes(key(), subject(), all), traced);
  }

  /** Returns a copy with the attributes of a CloudEvent, as headers. */
  public Meta cloudEvent(CloudEventAttributes event) {
    return headers(event.toHeaders());
  }

  /**
   * Returns a copy that requests a trace of the event's path, which appears in {@code
   * Overlay.events()} while the overlay is being watched. The events of one batch share a trace.
   */
  public Meta traced() {
    return new Meta(attributes, true);
  }

  /** Returns the key; empty if there is none. */
  public String key() {
    return attributes.key();
  }

  /** Returns the subject; empty if there is none. */
  public String subject() {
    return attributes.subject();
  }

  /** Returns the {@linkplain #eventId(String) ID of the event}; empty if there is none. */
  public String eventId() {
    return headers().getOrDefault(TopicSpec.ID_HEADER, "");
  }

  /** Returns the headers, whose names are in lower case. */
  public Map<String, String> headers() {
    return attributes.headers();
  }

  /** Returns the metadata of a received event. */
  static Meta of(EventAttributes attributes) {
    return new Meta(attributes, false);
  }

  Bytes encoded() {
    return encoded;
  }

  /** Returns the ID by which keepers recognize a duplicate, or an empty string. */
  String deduplicationId() {
    return headers().containsKey(TopicSpec.REPUBLISHED_HEADER) ? "" : eventId();
  }

  boolean isTraced() {
    return traced;
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof Meta that
        && attributes.equals(that.attributes)
        && traced == that.traced;
  }

  @Override
  public int hashCode() {
    return attributes.hashCode();
  }

  /** Returns the key, the subject and the names of the headers, whose values may be secret. */
  @Override
  public String toString() {
    return "Meta(key="
        + attributes.key()
        + ", subject="
        + attributes.subject()
        + ", headers="
        + attributes.headers().keySet()
        + ")";
  }
}
