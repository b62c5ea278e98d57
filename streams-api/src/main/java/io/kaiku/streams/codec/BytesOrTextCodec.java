package io.kaiku.streams.codec;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.node.metrics.LogThrottle;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The codecs for raw bytes and UTF-8 text. */
record BytesOrTextCodec<T>(
    String contentType, Function<T, Bytes> encoder, Function<Bytes, T> decoder)
    implements Codec<T> {
  private static final Logger LOG = LoggerFactory.getLogger(BytesOrTextCodec.class);
  private static final LogThrottle SURROGATE_LOG = new LogThrottle();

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
    if (hasLoneSurrogate(text) && SURROGATE_LOG.record(1, System.nanoTime() / 1_000_000) > 0) {
      LOG.warn(
          "a text has half of a surrogate pair, which UTF-8 replaces with a question mark; cut"
              + " strings only between code points");
    }
    return Bytes.utf8(text);
  }

  private static boolean hasLoneSurrogate(String text) {
    for (int i = 0; i < text.length(); i++) {
      if (Character.isSurrogate(text.charAt(i))
          && Character.isBmpCodePoint(text.codePointAt(i))
          && Character.isBmpCodePoint(text.codePointBefore(i + 1))) {
        return true;
      }
    }
    return false;
  }

  private static String decodeUtf8(Bytes bytes) {
    try {
      return bytes.strictUtf8();
    } catch (MalformedException e) {
      throw new CodecException("the event is not UTF-8; use Codec.bytes() for binary events", e);
    }
  }
}
