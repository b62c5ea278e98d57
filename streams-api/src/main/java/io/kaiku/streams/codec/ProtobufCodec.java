package io.kaiku.streams.codec;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.MessageLite;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.text.ContentTypes;

/** The codec of {@link Codec#protobuf}. */
final class ProtobufCodec<T extends MessageLite> implements Codec<T> {
  private final Class<T> type;
  private final MessageLite prototype;
  private final String contentType;

  ProtobufCodec(Class<T> type) {
    this.type = type;
    try {
      this.prototype = (MessageLite) type.getMethod("getDefaultInstance").invoke(null);
    } catch (ReflectiveOperationException e) {
      throw new IllegalArgumentException(
          type.getName() + " is not a class that protoc has generated", e);
    }
    this.contentType =
        prototype instanceof Message message
            ? ContentTypes.PROTOBUF + "; proto=" + message.getDescriptorForType().getFullName()
            : ContentTypes.PROTOBUF;
  }

  @Override
  public String contentType() {
    return contentType;
  }

  @Override
  public Bytes encode(T event) {
    return Bytes.wrap(event.toByteArray());
  }

  @Override
  public T decode(Bytes bytes) {
    try {
      return type.cast(
          prototype.getParserForType().parseFrom(bytes.array(), bytes.offset(), bytes.size()));
    } catch (InvalidProtocolBufferException e) {
      throw new CodecException(
          "the event is not a valid " + type.getName() + ": " + e.getMessage(), e);
    }
  }
}
