package io.kaiku.spring;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.text.ContentTypes;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.codec.CodecException;
import io.kaiku.streams.internal.spi.ContentTypeDecoder;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Writes a byte array either unchanged or as a JSON string in Base64, and reads both forms. */
final class ByteArrayCodec implements Codec<byte[]>, ContentTypeDecoder<byte[]> {
  private static final Logger LOG = LoggerFactory.getLogger(ByteArrayCodec.class);

  private final Codec<byte[]> json = Codec.json(byte[].class);
  private final boolean raw;
  private final boolean escapes;
  private final AtomicBoolean warned;

  ByteArrayCodec(boolean raw) {
    this(raw, false, new AtomicBoolean());
  }

  private ByteArrayCodec(boolean raw, boolean escapes, AtomicBoolean warned) {
    this.raw = raw;
    this.escapes = escapes;
    this.warned = warned;
  }

  /**
   * Returns the variant of a codec for calls and plain events, which are decoded without a content
   * type. Raw bytes that the receiver would mistake for the JSON form are sent in Base64 instead.
   */
  @SuppressWarnings("unchecked") // The variant has the same type.
  static <T> Codec<T> selfDescribing(Codec<T> codec) {
    return codec instanceof ByteArrayCodec bytes
        ? (Codec<T>) new ByteArrayCodec(bytes.raw, true, bytes.warned)
        : codec;
  }

  @Override
  public String contentType() {
    return raw ? ContentTypes.BYTES : json.contentType();
  }

  @Override
  public Bytes encode(byte[] event) {
    if (raw) {
      Bytes bytes = Bytes.copyOf(event);
      return escapes && fromJson(bytes) != null ? json.encode(event) : bytes;
    }
    if (!warned.getAndSet(true)) {
      LOG.warn(
          "a byte[] is sent as a JSON string in Base64; set kaiku.bus.codecs.raw-bytes=true to send"
              + " it unchanged, once no receiver expects Base64");
    }
    return json.encode(event);
  }

  @Override
  public byte[] decode(Bytes bytes) {
    byte[] decoded = fromJson(bytes);
    return decoded == null ? bytes.toArray() : decoded;
  }

  @Override
  public byte[] decode(Bytes bytes, @Nullable String contentType) {
    boolean mayBeBase64 = json.contentType().equals(contentType) && startsWith(bytes, '"');
    return !raw || mayBeBase64 ? decode(bytes) : bytes.toArray();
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
