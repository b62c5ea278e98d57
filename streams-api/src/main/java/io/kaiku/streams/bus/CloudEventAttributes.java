package io.kaiku.streams.bus;

import io.kaiku.streams.KaikuException;
import java.net.URI;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The context attributes of a CloudEvent (CloudEvents 1.0). They travel in binary mode, as in its
 * NATS binding: each is a header with the prefix {@code ce-}, and the payload is the event's data.
 * Immutable.
 *
 * <pre>{@code
 * var placed = CloudEventAttributes.of(order.id(), URI.create("/shop"), "com.example.order.placed");
 * orders.publish(order, Meta.key(order.id()).cloudEvent(placed));
 * orders.consumer().start(message -> message.cloudEvent().ifPresent(event -> audit(event.type())));
 * }</pre>
 */
public final class CloudEventAttributes {
  private static final String PREFIX = "ce-";
  private static final Pattern NAME = Pattern.compile("[a-z0-9]{1,64}");
  private static final List<String> REQUIRED = List.of("specversion", "id", "source", "type");

  private final SortedMap<String, String> attributes;

  private CloudEventAttributes(SortedMap<String, String> attributes) {
    this.attributes = Collections.unmodifiableSortedMap(attributes);
  }

  /** Returns the required attributes, none of which may be empty. */
  public static CloudEventAttributes of(String id, URI source, String type) {
    return new CloudEventAttributes(new TreeMap<>())
        .with("specversion", "1.0")
        .with("id", id)
        .with("source", source.toString())
        .with("type", type);
  }

  /** Returns the attributes in some headers, if all required ones are there. */
  static Optional<CloudEventAttributes> from(Map<String, String> headers) {
    SortedMap<String, String> found = new TreeMap<>();
    headers.forEach(
        (name, value) -> {
          if (name.startsWith(PREFIX) && !value.isEmpty()) {
            found.put(name.substring(PREFIX.length()), value);
          }
        });
    return found.keySet().containsAll(REQUIRED)
        ? Optional.of(new CloudEventAttributes(found))
        : Optional.empty();
  }

  /**
   * Returns a copy with an optional attribute, such as {@code subject} or {@code dataschema}, or an
   * extension.
   *
   * @throws KaikuException.Misconfigured if the name has other than lower-case letters and digits,
   *     or the value is empty
   */
  public CloudEventAttributes with(String name, String value) {
    if (!NAME.matcher(name).matches() || value.isEmpty() || name.equals("datacontenttype")) {
      throw new KaikuException.Misconfigured(
          "cloudEvent",
          "the CloudEvents attribute \"" + name + "\" is invalid or empty",
          "use lower-case letters and digits, and a value; the codec sets the content type");
    }
    SortedMap<String, String> changed = new TreeMap<>(attributes);
    changed.put(name, value);
    return new CloudEventAttributes(changed);
  }

  /** Returns a copy with the time of the occurrence. */
  public CloudEventAttributes withTime(Instant time) {
    return with("time", time.toString());
  }

  /** Returns the ID, which is unique within the source. */
  public String id() {
    return required("id");
  }

  /** Returns the source as its publisher has written it, which should be a URI reference. */
  public String source() {
    return required("source");
  }

  /** Returns the type of the occurrence. */
  public String type() {
    return required("type");
  }

  /** Returns the time of the occurrence, if there is a valid one. */
  public Optional<Instant> time() {
    try {
      return get("time").map(text -> OffsetDateTime.parse(text).toInstant());
    } catch (DateTimeParseException e) {
      return Optional.empty();
    }
  }

  /** Returns any attribute. */
  public Optional<String> get(String name) {
    return Optional.ofNullable(attributes.get(name));
  }

  Map<String, String> toHeaders() {
    Map<String, String> headers = new LinkedHashMap<>();
    attributes.forEach((name, value) -> headers.put(PREFIX + name, value));
    return headers;
  }

  private String required(String name) {
    return get(name).orElseThrow();
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof CloudEventAttributes that && attributes.equals(that.attributes);
  }

  @Override
  public int hashCode() {
    return attributes.hashCode();
  }

  @Override
  public String toString() {
    return "CloudEvent" + attributes;
  }
}
