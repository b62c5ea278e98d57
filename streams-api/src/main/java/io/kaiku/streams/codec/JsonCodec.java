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
import io.kaiku.node.config.ApplicationLoader;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** JSON by a mapper. */
final class JsonCodec<T> implements Codec<T> {

  /**
   * The mapper of those who bring none. Names of classes in the data are refused even where {@code
   * T} is annotated to have them, so nothing but {@code T}, its properties and the subtypes that
   * they list is ever made.
   */
  static final ObjectMapper MAPPER =
      JsonMapper.builder()
          .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
          .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
          .annotationIntrospector(new SealedTypes()) // before modules, which add their own to it
          .addModules(new JavaTimeModule(), new Jdk8Module(), new ParameterNamesModule())
          .addModules(ObjectMapper.findModules(ApplicationLoader.get()))
          .disable(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS)
          .disable(SerializationFeature.WRITE_DURATIONS_AS_TIMESTAMPS)
          .disable(DeserializationFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE)
          .polymorphicTypeValidator(BasicPolymorphicTypeValidator.builder().build())
          .build();

  /** Writes an event, or throws what its mapper throws. */
  interface Writer<T> {
    byte[] write(T event) throws IOException;
  }

  /** Reads an event, or throws what its mapper throws; null when the event is JSON null. */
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
      throw new CodecException("the event is no JSON of " + type, e);
    }
    if (event == null) {
      throw new CodecException("the event is JSON null, not a " + type);
    }
    return event;
  }

  /**
   * Tells the subtypes of a sealed type apart by their simple names in the property {@code @type},
   * as if it were annotated so. What is annotated comes first.
   */
  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME)
  private static final class SealedTypes extends JacksonAnnotationIntrospector {
    private static final long serialVersionUID = 1;

    private static final JsonTypeInfo.Value BY_NAME =
        JsonTypeInfo.Value.from(SealedTypes.class.getAnnotation(JsonTypeInfo.class));

    @Override
    public JsonTypeInfo.@Nullable Value findPolymorphicTypeInfo(
        MapperConfig<?> config, Annotated annotated) {
      JsonTypeInfo.Value said = super.findPolymorphicTypeInfo(config, annotated);
      return said == null && annotated instanceof AnnotatedClass && isSealed(annotated.getRawType())
          ? BY_NAME
          : said;
    }

    @Override
    public @Nullable List<NamedType> findSubtypes(Annotated annotated) {
      List<NamedType> said = super.findSubtypes(annotated);
      if (said != null || !isSealed(annotated.getRawType())) {
        return said;
      }
      Map<String, Class<?>> named = new LinkedHashMap<>();
      name(annotated.getRawType(), named);
      return named.entrySet().stream()
          .map(entry -> new NamedType(entry.getValue(), entry.getKey()))
          .toList();
    }

    private static void name(Class<?> type, Map<String, Class<?>> named) {
      for (Class<?> subtype : type.getPermittedSubclasses()) {
        JsonTypeName given = subtype.getAnnotation(JsonTypeName.class);
        String name = given == null ? subtype.getSimpleName() : given.value();
        Class<?> other = named.putIfAbsent(name, subtype);
        if (other != null && other != subtype) {
          throw new IllegalArgumentException(
              other.getName()
                  + " and "
                  + subtype.getName()
                  + " have the same name in JSON; give one of them another by @JsonTypeName");
        }
        if (isSealed(subtype)) {
          name(subtype, named);
        }
      }
    }

    /** An enum whose constants have bodies is sealed, too, but no such type. */
    private static boolean isSealed(Class<?> type) {
      return type.isSealed() && !type.isEnum();
    }
  }
}
