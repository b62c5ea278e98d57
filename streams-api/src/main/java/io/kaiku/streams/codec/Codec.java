package io.kaiku.streams.codec;

import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.MessageLite;
import io.kaiku.kernel.bytes.Bytes;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Converts the events of a topic to and from bytes.
 *
 * <p>The encoded bytes are the payload of the gossipsub message, with no envelope, so peers written
 * in other languages can read and write the same topic. All members of a topic must use compatible
 * codecs.
 *
 * <p>Implementations must be thread-safe: {@link #encode} runs on the publishing thread, and {@link
 * #decode} on the virtual thread of each subscriber.
 *
 * <pre>{@code
 * record Order(String id, long cents) {}
 *
 * EventTopic<Order> orders = bus.topic("orders", Codec.json(Order.class));
 * }</pre>
 *
 * @param <T> the event type
 */
public interface Codec<T> {
  /**
   * Returns the MIME type of the encoded bytes, which is sent in the header {@code content-type}.
   */
  String contentType();

  /**
   * Encodes an event.
   *
   * @throws CodecException if the event cannot be encoded
   */
  Bytes encode(T event);

  /**
   * Decodes an event. The bytes are untrusted, because any member of the topic may have sent them.
   *
   * @throws CodecException if the bytes are not a valid event; implementations should throw no
   *     other exception, whatever the input
   */
  T decode(Bytes bytes);

  /** Returns a codec that passes bytes through unchanged. */
  static Codec<Bytes> bytes() {
    return BytesOrTextCodec.BYTES;
  }

  /** Returns a codec for UTF-8 text. It rejects invalid UTF-8, and unpaired surrogates. */
  static Codec<String> utf8() {
    return BytesOrTextCodec.UTF8;
  }

  /**
   * Returns a JSON codec that uses Jackson, with Jackson's default limits on nesting depth and on
   * the length of numbers and strings.
   *
   * <ul>
   *   <li>Records, enums, {@code Optional} and sealed types need no annotations.
   *   <li>Dates, times and durations are written in ISO 8601.
   *   <li>Unknown properties are ignored, so publishers can add properties before subscribers are
   *       upgraded.
   *   <li>The property {@code "@type"} identifies a subtype by its simple class name, unless {@code
   *       JsonTypeInfo}, {@code JsonSubTypes} or {@code JsonTypeName} specify otherwise. A class
   *       named in the data is never loaded.
   *   <li>Encoding fails for a value that would not be read back unchanged, apart from its fields
   *       with {@code JsonIgnore}.
   *   <li>Decoding fails if a number would lose digits, if a primitive is missing or null, or if a
   *       property that is not optional may have been renamed.
   * </ul>
   *
   * @throws IllegalArgumentException if two subtypes of a sealed type have the same name in JSON
   */
  static <T> Codec<T> json(Class<T> type) {
    return JsonCodec.of(type);
  }

  /**
   * Returns the codec of {@link #json(Class)} for a generic type, such as {@code new
   * TypeReference<List<Order>>() {}}.
   */
  static <T> Codec<T> json(TypeReference<T> type) {
    return JsonCodec.of(type.getType());
  }

  /**
   * Returns a JSON codec that uses a copy of the given Jackson 2 mapper. Like {@link #json(Class)},
   * it refuses values that would change. Copying is slow, so keep the codec.
   */
  static <T> Codec<T> json(Class<T> type, ObjectMapper mapper) {
    return JsonCodec.of(mapper, type);
  }

  /** Returns a JSON codec like {@link #json(Class, ObjectMapper)} for a generic type. */
  static <T> Codec<T> json(TypeReference<T> type, ObjectMapper mapper) {
    return JsonCodec.of(mapper, type.getType());
  }

  /**
   * Returns a JSON codec that uses any other library. It reads each value back before it is
   * published, and refuses an event in which the library has changed a number. The library decides
   * what a missing property means. For example, with Jackson 3:
   *
   * <pre>{@code
   * Codec.json(Order.class, mapper::writeValueAsBytes, mapper::readValue)
   * }</pre>
   */
  static <T> Codec<T> json(
      Class<T> type,
      Function<? super T, byte[]> writer,
      BiFunction<byte[], Class<T>, ? extends @Nullable T> reader) {
    return JsonCodec.of(type, writer::apply, bytes -> reader.apply(bytes.toArray(), type));
  }

  /**
   * Returns a codec for a message class that protoc has generated. Protobuf decodes most bytes as
   * something, so an event or a request with another content type or message name is refused
   * unread.
   *
   * @throws IllegalArgumentException if protoc has not generated the class
   */
  static <T extends MessageLite> Codec<T> protobuf(Class<T> type) {
    return new ProtobufCodec<>(type);
  }

  /**
   * Returns a builder for a {@link KryoCodec}. Use Kryo only between services that trust each
   * other.
   *
   * @throws IllegalStateException if the optional dependency {@code com.esotericsoftware:kryo} is
   *     missing
   */
  static <T> KryoCodec.Builder<T> kryo(Class<T> type) {
    return new KryoCodec.Builder<>(type);
  }
}
