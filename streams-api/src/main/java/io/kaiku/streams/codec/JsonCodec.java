package io.kaiku.streams.codec;

import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.annotation.JsonTypeName;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.cfg.MapperConfig;
import com.fasterxml.jackson.databind.introspect.Annotated;
import com.fasterxml.jackson.databind.introspect.AnnotatedClass;
import com.fasterxml.jackson.databind.introspect.JacksonAnnotationIntrospector;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.jsontype.BasicPolymorphicTypeValidator;
import com.fasterxml.jackson.databind.jsontype.NamedType;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import com.fasterxml.jackson.datatype.jsr310.JavaTimeModule;
import com.fasterxml.jackson.module.paramnames.ParameterNamesModule;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.config.ApplicationClassLoader;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A JSON codec that delegates to a mapper and wraps its failures in {@link CodecException}. */
final class JsonCodec<T> implements Codec<T> {

  /**
   * The default mapper. It rejects class names in the data even if {@code T} is annotated to use
   * them, so it instantiates only {@code T}, its properties and their declared subtypes.
   */
  static final ObjectMapper MAPPER =
      JsonMapper.builder()
          .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
          .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
          .annotationIntrospector(
              new SealedTypes()) // Must precede the modules, which extend the introspector.
          .addModules(new JavaTimeModule(), new Jdk8Module(), new ParameterNamesModule())
          .addModules(ObjectMapper.findModules(ApplicationClassLoader.get()))
          .disable(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS)
          .disable(SerializationFeature.WRITE_DURATIONS_AS_TIMESTAMPS)
          .disable(DeserializationFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE)
          .polymorphicTypeValidator(BasicPolymorphicTypeValidator.builder().build())
          .build();

  /** Serialises an event, and propagates the mapper's exceptions. */
  interface Writer<T> {
    byte[] write(T event) throws IOException;
  }

  /** Deserialises an event, and propagates the mapper's exceptions. Returns null for JSON null. */
  interface Reader<T> {
    @Nullable T read(Bytes bytes) throws IOException;
  }

  private final String type;
  private final Writer<T> writer;
  private final Reader<T> reader;

  JsonCodec(String type, Writer<T> writer, Reader<T> reader) {
    this.type = type;
    this.writer = writer;
    this.reader = reader;
  }

  static <T> JsonCodec<T> of(ObjectMapper mapper, JavaType type) {
    ObjectReader reader = mapper.readerFor(type);
    return new JsonCodec<>(
        type.toCanonical(),
        mapper.writerFor(type)::writeValueAsBytes,
        bytes -> reader.readValue(bytes.array(), bytes.offset(), bytes.size()));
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
      throw new CodecException(type + " cannot be written as JSON: " + e.getMessage(), e);
    }
  }

  @Override
  public T decode(Bytes bytes) {
    T event;
    try {
      event = reader.read(bytes);
    } catch (IOException | RuntimeException e) {
      throw new CodecException("the event is not valid JSON for " + type, e);
    }
    if (event == null) {
      throw new CodecException("the event is JSON null, not a " + type);
    }
    return event;
  }

  /**
   * Treats sealed types as if they were annotated to identify their subtypes by simple name in the
   * property {@code @type}. Explicit annotations take precedence.
   */
  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME)
  private static final class SealedTypes extends JacksonAnnotationIntrospector {
    private static final long serialVersionUID = 1;

    private static final JsonTypeInfo.Value BY_NAME =
        JsonTypeInfo.Value.from(SealedTypes.class.getAnnotation(JsonTypeInfo.class));

    @Override
    public JsonTypeInfo.@Nullable Value findPolymorphicTypeInfo(
        MapperConfig<?> config, Annotated annotated) {
      JsonTypeInfo.Value annotatedValue = super.findPolymorphicTypeInfo(config, annotated);
      return annotatedValue == null
              && annotated instanceof AnnotatedClass
              && isSealed(annotated.getRawType())
          ? BY_NAME
          : annotatedValue;
    }

    @Override
    public @Nullable List<NamedType> findSubtypes(Annotated annotated) {
      List<NamedType> annotatedValue = super.findSubtypes(annotated);
      if (annotatedValue != null || !isSealed(annotated.getRawType())) {
        return annotatedValue;
      }
      Map<String, Class<?>> subtypesByName = new LinkedHashMap<>();
      collectSubtypes(annotated.getRawType(), subtypesByName);
      return subtypesByName.entrySet().stream()
          .map(entry -> new NamedType(entry.getValue(), entry.getKey()))
          .toList();
    }

    private static void collectSubtypes(Class<?> type, Map<String, Class<?>> subtypesByName) {
      for (Class<?> subtype : type.getPermittedSubclasses()) {
        JsonTypeName annotation = subtype.getAnnotation(JsonTypeName.class);
        String name = annotation == null ? subtype.getSimpleName() : annotation.value();
        Class<?> other = subtypesByName.putIfAbsent(name, subtype);
        if (other != null && other != subtype) {
          throw new IllegalArgumentException(
              other.getName()
                  + " and "
                  + subtype.getName()
                  + " have the same name in JSON; rename one of them with @JsonTypeName");
        }
        if (isSealed(subtype)) {
          collectSubtypes(subtype, subtypesByName);
        }
      }
    }

    /** Excludes enums, which the JVM reports as sealed if their constants have bodies. */
    private static boolean isSealed(Class<?> type) {
      return type.isSealed() && !type.isEnum();
    }
  }
}
