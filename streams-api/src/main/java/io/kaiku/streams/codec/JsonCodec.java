package io.kaiku.streams.codec;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.kaiku.json.CheckedJson;
import io.kaiku.json.ForeignReader;
import io.kaiku.json.Jackson2Mapping;
import io.kaiku.json.JsonErrors;
import io.kaiku.json.JsonMapping;
import io.kaiku.json.JsonMapping.Reader;
import io.kaiku.json.JsonMapping.Writer;
import io.kaiku.json.ReadBackCheck;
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

  private JsonCodec(String type, Writer<T> writer, Reader<T> reader, Shaped shapes) {
    this.type = type;
    this.writer = writer;
    this.reader = reader;
    this.shapes = shapes;
  }

  /** Returns a codec that uses Kaiku's own mapper. */
  static <T> JsonCodec<T> of(Type type) {
    return new JsonCodec<>(
        type.getTypeName(),
        CheckedJson.DEFAULT.writer(type),
        CheckedJson.DEFAULT.reader(type),
        use -> ShapeIntrospector.of(type, use, null));
  }

  static <T> JsonCodec<T> of(ObjectMapper mapper, Type type) {
    JsonMapping mapping = Jackson2Mapping.withoutConventions(mapper);
    var json = new CheckedJson(mapping, mapping::reader);
    return new JsonCodec<>(
        type.getTypeName(),
        json.writer(type),
        json.reader(type),
        use -> ShapeIntrospector.of(mapper, mapper.constructType(type), use));
  }

  /** Returns a codec that uses another library. */
  static <T> JsonCodec<T> of(Class<T> type, Writer<T> writer, Reader<T> reader) {
    ReadBackCheck check = ReadBackCheck.ofJson(null);
    return new JsonCodec<>(
        type.getName(),
        value -> {
          byte[] json = writer.write(value);
          check.check(value, Bytes.wrap(json), reader);
          return json;
        },
        new ForeignReader<>(reader, writer),
        use -> Shape.ANY);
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
      throw new CodecException(JsonErrors.ofWriting(type, e), e);
    }
  }

  @Override
  public T decode(Bytes bytes) {
    T event;
    try {
      event = reader.read(bytes);
    } catch (IOException | RuntimeException e) {
      throw new CodecException(JsonErrors.ofReading(type, e), e);
    }
    if (event == null) {
      throw new CodecException("the event is JSON null, not a " + type);
    }
    return event;
  }
}
