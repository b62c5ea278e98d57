package io.kaiku.streams.codec;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.MessageLite;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.text.ContentTypes;
import io.kaiku.kernel.text.Surrogates;
import java.util.List;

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
    if (!event.isInitialized()) {
      throw new CodecException(type.getName() + " lacks a required field");
    }
    byte[] encoded = event.toByteArray();
    // Protobuf writes a question mark for an unpaired surrogate.
    if (hasQuestionMark(encoded)) {
      if (event instanceof Message) {
        checkStrings(event);
      } else if (!event.equals(decode(Bytes.wrap(encoded)))) {
        throw new CodecException(
            type.getName() + " would not arrive unchanged; " + Surrogates.REMEDY);
      }
    }
    return Bytes.wrap(encoded);
  }

  private static boolean hasQuestionMark(byte[] encoded) {
    for (byte each : encoded) {
      if (each == '?') {
        return true;
      }
    }
    return false;
  }

  private static void checkStrings(Object value) {
    switch (value) {
      case String text -> BytesOrTextCodec.requireWholeCharacters(text);
      case Message message -> message.getAllFields().values().forEach(ProtobufCodec::checkStrings);
      case List<?> repeated -> repeated.forEach(ProtobufCodec::checkStrings);
      default -> {}
    }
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
