package io.kaiku.spring;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.kaiku.json.BestFitReader;
import io.kaiku.json.CheckedJson;
import io.kaiku.json.Jackson2Mapping;
import io.kaiku.json.JsonErrors;
import io.kaiku.json.JsonMapping;
import io.kaiku.json.SealedTypes;
import io.kaiku.json.Shape;
import io.kaiku.json.ShapeIntrospector;
import io.kaiku.json.Shaped;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.text.ContentTypes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.codec.CodecException;
import java.io.IOException;
import java.lang.reflect.Type;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.util.ClassUtils;

/**
 * Creates the JSON codecs of an application. Its own mapper writes the JSON if it has one, and
 * otherwise Kaiku's does. Both mappers are used for reading, because Kaiku's has written the events
 * of programs without the starter, and many that are stored. Thread-safe.
 */
final class ApplicationJson {
  private final @Nullable JsonMapping application;
  private final CheckedJson json;

  ApplicationJson(ListableBeanFactory beans) {
    JsonMapping found = find(beans);
    this.application = found;
    this.json =
        found == null
            ? CheckedJson.DEFAULT
            : new CheckedJson(
                found,
                type ->
                    SealedTypes.rejectingSiblings(
                        type, new BestFitReader(type, found, Jackson2Mapping.DEFAULT)));
  }

  Codec<Object> codecOf(Type type) {
    return new MapperCodec(type, json.writer(type), json.reader(type), application);
  }

  private record MapperCodec(
      Type type,
      JsonMapping.Writer<Object> writer,
      JsonMapping.Reader<Object> reader,
      @Nullable JsonMapping application)
      implements Codec<Object>, Shaped {
    @Override
    public Shape shape(Shape.Use use) {
      return ShapeIntrospector.of(type, use, application);
    }

    @Override
    public String contentType() {
      return ContentTypes.JSON;
    }

    @Override
    public Bytes encode(Object event) {
      try {
        return Bytes.wrap(writer.write(event));
      } catch (IOException | RuntimeException e) {
        throw new CodecException(JsonErrors.ofWriting(type.getTypeName(), e), e);
      }
    }

    @Override
    public Object decode(Bytes bytes) {
      try {
        return Objects.requireNonNull(reader.read(bytes), "it is JSON null");
      } catch (IOException | RuntimeException e) {
        throw new CodecException(JsonErrors.ofReading(type.getTypeName(), e), e);
      }
    }
  }

  /**
   * Returns the only or primary mapper bean that writes JSON, or null if there is none. It fails if
   * there are several, because another mapper could publish what the right one hides.
   */
  static <M> @Nullable M mapperOf(ListableBeanFactory beans, Class<M> type, Predicate<M> isJson) {
    M primary = beans.getBeanProvider(type).getIfUnique();
    if (primary != null && isJson.test(primary)) {
      return primary;
    }
    List<M> all = beans.getBeanProvider(type).stream().filter(isJson).toList();
    if (all.size() > 1) {
      throw new KaikuException.Misconfigured(
          type.getSimpleName(),
          "the application has " + all.size() + " Jackson mappers for JSON, and none is primary",
          "declare the one that should write events and calls as @Primary");
    }
    return all.isEmpty() ? null : all.getFirst();
  }

  private static @Nullable JsonMapping find(ListableBeanFactory beans) {
    if (ClassUtils.isPresent(
        "tools.jackson.databind.json.JsonMapper", ApplicationJson.class.getClassLoader())) {
      JsonMapping jackson3 = Jackson3Mapping.find(beans);
      if (jackson3 != null) {
        return jackson3;
      }
    }
    ObjectMapper bean =
        mapperOf(
            beans,
            ObjectMapper.class,
            mapper -> JsonFactory.FORMAT_NAME_JSON.equals(mapper.getFactory().getFormatName()));
    return bean == null ? null : Jackson2Mapping.of(bean);
  }
}
