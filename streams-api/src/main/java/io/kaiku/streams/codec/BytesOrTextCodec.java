package io.kaiku.streams.codec;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.text.Surrogates;
import java.util.function.Function;

/** The codecs for raw bytes and UTF-8 text. */
record BytesOrTextCodec<T>(
    String contentType, Function<T, Bytes> encoder, Function<Bytes, T> decoder)
    implements Codec<T> {
  static final Codec<Bytes> BYTES =
      new BytesOrTextCodec<>("application/octet-stream", bytes -> bytes, bytes -> bytes);
  static final Codec<String> UTF8 =
      new BytesOrTextCodec<>(
          "text/plain; charset=utf-8", BytesOrTextCodec::encodeUtf8, BytesOrTextCodec::decodeUtf8);

  @Override
  public Bytes encode(T event) {
    return encoder.apply(event);
  }

  @Override
  public T decode(Bytes bytes) {
    return decoder.apply(bytes);
  }

  private static Bytes encodeUtf8(String text) {
    requireWholeCharacters(text);
    return Bytes.utf8(text);
  }

  /** Fails if a text has an unpaired surrogate, which UTF-8 would replace with a question mark. */
  static void requireWholeCharacters(String text) {
    if (!Surrogates.arePaired(text)) {
      throw new CodecException("a text has half of a surrogate pair; " + Surrogates.REMEDY);
    }
  }

  private static String decodeUtf8(Bytes bytes) {
    try {
      return bytes.strictUtf8();
    } catch (MalformedException e) {
      throw new CodecException("the event is not UTF-8; use Codec.bytes() for binary events", e);
    }
  }
}
