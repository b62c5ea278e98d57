package io.kaiku.streams.bus;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.text.ContentTypes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.codec.CodecException;
import io.kaiku.streams.internal.spi.ContentTypeDecoder;
import io.kaiku.streams.internal.spi.KryoLayout;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Applies a codec to the payloads of a topic, and explains its failures. Thread-safe. */
final class PayloadDecoder<T> {

  /**
   * Whether the content type is compared before decoding, as for Kryo and protobuf. Other codecs
   * are tried in any case, because services may give one format different names.
   */
  final boolean checksFirst;

  final boolean needsHeaders;

  private final String topic;
  private final Codec<T> codec;
  private final String contentType;
  private final KryoLayout kryo;

  PayloadDecoder(String topic, Codec<T> codec) {
    this.topic = topic;
    this.codec = codec;
    this.contentType = Objects.requireNonNullElse(codec.contentType(), ContentTypes.BYTES);
    this.kryo = KryoLayout.of(codec);
    this.needsHeaders = codec instanceof ContentTypeDecoder;
    this.checksFirst =
        kryo.isKryo()
            || (contentType.startsWith(ContentTypes.PROTOBUF)
                && codec.getClass().getPackageName().equals(Codec.class.getPackageName()));
  }

  /**
   * Returns why the codec cannot read an event with these headers, or null if it may. It is slow.
   */
  @Nullable String mismatchOf(Map<String, String> headers) {
    String format = ContentTypes.mismatch(headers.get(ContentTypes.HEADER), contentType);
    return format != null ? format : KryoLayout.ofHeaders(headers).readAs(kryo);
  }

  /**
   * Decodes a payload, or throws any exception.
   *
   * @param headers null for a plain event; they may be omitted unless {@link #needsHeaders}
   * @param mismatch it may be omitted unless {@link #checksFirst}
   */
  @SuppressWarnings("unchecked") // A codec decodes the same type through both interfaces.
  T decode(Bytes payload, @Nullable Map<String, String> headers, @Nullable String mismatch) {
    if (checksFirst && mismatch != null) {
      throw new CodecException("the event was not decoded");
    }
    return needsHeaders && headers != null
        ? ((ContentTypeDecoder<T>) codec).decode(payload, headers)
        : codec.decode(payload);
  }

  KaikuException.CodecFailed failureOf(
      String publisher, @Nullable String mismatch, RuntimeException cause) {
    return new KaikuException.CodecFailed(
        topic,
        publisher,
        mismatch == null
            ? cause
            : new CodecException(mismatch + ": " + Causes.describe(cause), cause));
  }
}
