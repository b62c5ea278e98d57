package io.kaiku.spring;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.text.ContentTypes;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.codec.CodecException;
import io.kaiku.streams.internal.spi.ContentTypeDecoder;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Writes a byte array unchanged. It also reads a JSON string in Base64, which is how the starter
 * stored byte arrays before release 2.0, and how {@code Codec.json} writes them.
 */
final class ByteArrayCodec implements Codec<byte[]>, ContentTypeDecoder<byte[]> {
  static final ByteArrayCodec INSTANCE = new ByteArrayCodec(false);

  private final Codec<byte[]> json = Codec.json(byte[].class);
  private final boolean escapes;

  private ByteArrayCodec(boolean escapes) {
    this.escapes = escapes;
  }

  /**
   * Returns the variant of a codec for calls and plain events, which are decoded without a content
   * type. Raw bytes that the receiver would mistake for the JSON form are sent in Base64 instead.
   */
  @SuppressWarnings("unchecked") // The variant has the same type.
  static <T> Codec<T> selfDescribing(Codec<T> codec) {
    return codec instanceof ByteArrayCodec ? (Codec<T>) new ByteArrayCodec(true) : codec;
  }

  @Override
  public String contentType() {
    return ContentTypes.BYTES;
  }

  @Override
  public Bytes encode(byte[] event) {
    Bytes bytes = Bytes.copyOf(event);
    return escapes && fromJson(bytes) != null ? json.encode(event) : bytes;
  }

  @Override
  public byte[] decode(Bytes bytes) {
    byte[] decoded = fromJson(bytes);
    return decoded == null ? bytes.toArray() : decoded;
  }

  @Override
  public byte[] decode(Bytes bytes, Map<String, String> headers) {
    return mayBeBase64(bytes, headers) ? decode(bytes) : bytes.toArray();
  }

  @Override
  public Map<String, String> headersFor(Bytes payload, Map<String, String> headers) {
    return mayBeBase64(payload, headers) && fromJson(payload) != null
        ? Map.of(VERBATIM_HEADER, Integer.toString(payload.size()))
        : Map.of();
  }

  /** Base64 has a content type, but that may be any which the application has set. */
  private static boolean mayBeBase64(Bytes bytes, Map<String, String> headers) {
    return startsWith(bytes, '"')
        && headers.containsKey(ContentTypes.HEADER)
        && !Integer.toString(bytes.size()).equals(headers.get(VERBATIM_HEADER));
  }

  /** Returns the bytes that a string in Base64 or an array of numbers stands for, or else null. */
  private byte @Nullable [] fromJson(Bytes bytes) {
    try {
      return startsWith(bytes, '"') || startsWith(bytes, '[') ? json.decode(bytes) : null;
    } catch (CodecException e) {
      return null;
    }
  }

  private static boolean startsWith(Bytes bytes, char first) {
    return !bytes.isEmpty() && bytes.array()[bytes.offset()] == first;
  }
}
