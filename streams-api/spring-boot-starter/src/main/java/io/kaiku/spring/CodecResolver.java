package io.kaiku.spring;

import com.fasterxml.jackson.core.type.TypeReference;
import com.google.protobuf.MessageLite;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.codec.Codec;
import java.lang.reflect.Type;

/**
 * The bean that chooses the codec of each event, request and response type. Declare your own to
 * replace the default.
 */
@FunctionalInterface
public interface CodecResolver {
  /** Returns the codec of a type. */
  Codec<?> codecOf(Type type);

  /**
   * Returns the default: {@code Bytes} and {@code byte[]} as they are, strings as UTF-8, protobuf
   * messages as protobuf, and all else as JSON. If a resolver bean returns one of these codecs, the
   * starter gives it the application's JSON mapper.
   */
  static CodecResolver defaults() {
    return type -> {
      if (type.equals(Bytes.class)) {
        return Codec.bytes();
      }
      if (type.equals(String.class)) {
        return Codec.utf8();
      }
      if (type instanceof Class<?> plain && MessageLite.class.isAssignableFrom(plain)) {
        return Codec.protobuf(plain.asSubclass(MessageLite.class));
      }
      return new PayloadCodecs.DefaultJson(
          type,
          Codec.json(
              new TypeReference<Object>() {
                @Override
                public Type getType() {
                  return type;
                }
              }));
    };
  }
}
