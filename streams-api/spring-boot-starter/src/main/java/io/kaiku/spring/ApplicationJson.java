package io.kaiku.spring;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.kaiku.json.BestFitReader;
import io.kaiku.json.Jackson2Mapping;
import io.kaiku.json.JsonMapping;
import io.kaiku.json.PropertyComparison;
import io.kaiku.json.SealedTypes;
import io.kaiku.json.Shape;
import io.kaiku.json.ShapeIntrospector;
import io.kaiku.json.Shaped;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Type;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.core.ResolvableType;
import org.springframework.util.ClassUtils;

/**
 * Creates the JSON codecs of an application. A property selects whether the application's mapper or
 * Kaiku's writes the JSON. Both mappers are used for reading, so stored events stay readable, and
 * services can switch one at a time. Thread-safe.
 */
final class ApplicationJson {
  private static final String PROPERTY = "kaiku.bus.codecs.application-mapper";
  private static final Logger LOG = LoggerFactory.getLogger(ApplicationJson.class);

  private final boolean applicationWrites;
  private final @Nullable JsonMapping application;
  private final JsonMapping writing;
  private final AtomicBoolean warned = new AtomicBoolean();

  ApplicationJson(ListableBeanFactory beans, boolean applicationWrites) {
    this.applicationWrites = applicationWrites;
    this.application = find(beans, applicationWrites);
    if (application != null) {
      this.writing = applicationWrites ? application : Jackson2Mapping.checked(application);
    } else if (applicationWrites) {
      throw new KaikuException.Misconfigured(
          PROPERTY,
          "the application has no single or primary Jackson mapper for JSON that can be copied",
          "add spring-boot-starter-json, or declare one JsonMapper bean as @Primary");
    } else {
      this.writing = Jackson2Mapping.DEFAULT;
    }
  }

  @SuppressWarnings("unchecked") // The class only names the type in error messages.
  Codec<Object> codecOf(Type type) {
    JsonMapping.Writer<Object> writer = writing.writer(type);
    JsonMapping.Reader<Object> reader = SealedTypes.rejectingSiblings(type, readerOf(type));
    Codec<Object> codec =
        Codec.json(
            (Class<Object>) ResolvableType.forType(type).toClass(),
            value -> {
              try {
                return writer.write(value);
              } catch (IOException e) {
                throw new UncheckedIOException(e);
              }
            },
            (json, raw) -> {
              try {
                return reader.read(Bytes.wrap(json));
              } catch (IOException e) {
                throw new UncheckedIOException(e);
              }
            });
    return new ShapedCodec(
        codec,
        use ->
            ShapeIntrospector.of(
                type, use, use == Shape.Use.READ || applicationWrites ? application : null));
  }

  private record ShapedCodec(Codec<Object> delegate, Shaped shapes)
      implements Codec<Object>, Shaped {
    @Override
    public Shape shape(Shape.Use use) {
      return shapes.shape(use);
    }

    @Override
    public String contentType() {
      return delegate.contentType();
    }

    @Override
    public Bytes encode(Object event) {
      return delegate.encode(event);
    }

    @Override
    public Object decode(Bytes bytes) {
      return delegate.decode(bytes);
    }
  }

  private JsonMapping.Reader<Object> readerOf(Type type) {
    JsonMapping own = Jackson2Mapping.UNCHECKED;
    if (application == null) {
      return own.reader(type);
    }
    if (applicationWrites) {
      return new BestFitReader(type, application, own);
    }
    PropertyComparison.of(type, own, application).differentClass().ifPresent(this::warn);
    return new BestFitReader(type, own, application);
  }

  private void warn(Class<?> type) {
    if (!warned.getAndSet(true)) {
      LOG.warn(
          "the application's mapper gives {} other JSON properties than Kaiku's mapper, which"
              + " writes the events and calls; set {}=true once all their receivers can read the"
              + " application's JSON",
          type.getName(),
          PROPERTY);
    }
  }

  private static @Nullable JsonMapping find(ListableBeanFactory beans, boolean loadsClasses) {
    try {
      if (ClassUtils.isPresent(
          "tools.jackson.databind.json.JsonMapper", ApplicationJson.class.getClassLoader())) {
        JsonMapping jackson3 = Jackson3Mapping.find(beans, loadsClasses);
        if (jackson3 != null) {
          return jackson3;
        }
      }
      ObjectMapper bean = beans.getBeanProvider(ObjectMapper.class).getIfUnique();
      return bean != null && JsonFactory.FORMAT_NAME_JSON.equals(bean.getFactory().getFormatName())
          ? Jackson2Mapping.of(bean, loadsClasses)
          : null;
    } catch (IllegalStateException e) {
      LOG.warn(
          "the application's mapper cannot be copied, so Kaiku does not use it: {}",
          e.getMessage());
      return null;
    }
  }
}
