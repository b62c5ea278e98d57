package io.kaiku.streams.bus;

import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.Headers;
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
 * signature covers them. Only subscribers that support ordered streams receive them; all others get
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
  }

  /** Returns metadata without a key, a subject or headers. */
  public static Meta none() {
    return NONE;
  }

  /**
   * Returns metadata with a key, which names the entity that the event is about. Keys do not affect
   * the order: each publisher's events are ordered as a whole.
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
    return headers(Map.of(name, value));
  }

  /** Returns a copy with several {@linkplain #header headers}. */
  public Meta headers(Map<String, String> headers) {
    Map<String, String> all = Headers.merge(attributes.headers(), headers);
    return new Meta(new EventAttributes(attributes.key(), attributes.subject(), all), traced);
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
