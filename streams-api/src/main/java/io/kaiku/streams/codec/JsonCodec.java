package io.kaiku.streams.codec;

import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectReader;
import io.kaiku.json.Jackson2Mapping;
import io.kaiku.json.JsonErrors;
import io.kaiku.json.JsonMapping.Reader;
import io.kaiku.json.JsonMapping.Writer;
import io.kaiku.json.SealedTypes;
import io.kaiku.json.Shape;
import io.kaiku.json.ShapeIntrospector;
import io.kaiku.json.Shaped;
import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.lang.reflect.Type;

/** A JSON codec that delegates to a mapper and wraps its failures in {@link CodecException}. */
final class JsonCodec<T> implements Codec<T>, Shaped {

  private final String type;
  private final Writer<T> writer;
  private final Reader<T> reader;
  private final Shaped shapes;

  JsonCodec(String type, Writer<T> writer, Reader<T> reader, Shaped shapes) {
    this.type = type;
    this.writer = writer;
    this.reader = reader;
    this.shapes = shapes;
  }

  /** Returns a codec that uses Kaiku's own mapper. */
  static <T> JsonCodec<T> of(Type type) {
    return new JsonCodec<>(
        type.getTypeName(),
        Jackson2Mapping.DEFAULT.writer(type),
        SealedTypes.rejectingSiblings(type, Jackson2Mapping.UNCHECKED.reader(type)),
        use -> ShapeIntrospector.of(type, use, null));
  }

  static <T> JsonCodec<T> of(ObjectMapper mapper, JavaType type) {
    ObjectReader reader = mapper.readerFor(type);
    return new JsonCodec<>(
        type.toCanonical(),
        mapper.writerFor(type)::writeValueAsBytes,
        bytes -> reader.readValue(bytes.array(), bytes.offset(), bytes.size()),
        use -> ShapeIntrospector.of(mapper, type, use));
  }

  @Override
  public Shape shape(Shape.Use use) {
    return shapes.shape(use);
  }

  @Override
  public String contentType() {
    return "application/json";
  }

  @Override
  public Bytes encode(T event) {
    try {
      return Bytes.wrap(writer.write(event));
    } catch (IOException | RuntimeException e) {
      throw new CodecException(type + " cannot be written as JSON: " + JsonErrors.describe(e), e);
    }
  }

  @Override
  public T decode(Bytes bytes) {
    T event;
    try {
      event = reader.read(bytes);
    } catch (IOException | RuntimeException e) {
      throw new CodecException(
          "the event is not valid JSON for " + type + ": " + JsonErrors.describe(e), e);
    }
    if (event == null) {
      throw new CodecException("the event is JSON null, not a " + type);
    }
    return event;
  }
}
