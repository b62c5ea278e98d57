package io.kaiku.spring;

import io.kaiku.json.ExactScalars;
import io.kaiku.json.Jackson2Mapping;
import io.kaiku.json.JavaTypes;
import io.kaiku.json.JsonMapping;
import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Type;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ListableBeanFactory;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.DeserializationConfig;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.ObjectReader;
import tools.jackson.databind.SerializationFeature;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.cfg.DateTimeFeature;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.jsonFormatVisitors.JsonFormatVisitorWrapper;
import tools.jackson.databind.jsonFormatVisitors.JsonObjectFormatVisitor;
import tools.jackson.databind.jsontype.TypeSerializer;
import tools.jackson.databind.module.SimpleDeserializers;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.ser.jackson.RawSerializer;

/**
 * A copy of an application's Jackson 3 mapper, with the conventions that {@link
 * io.kaiku.json.Jackson2Mapping} adds to one of Jackson 2.
 */
final class Jackson3Mapping implements JsonMapping {
  private final JsonMapper mapper;
  private final JsonMapper erasedMapper;
  private final Jackson3Checks checks = new Jackson3Checks();

  private Jackson3Mapping(JsonMapper application) {
    this.mapper =
        checks
            .addTo(application.rebuild())
            // Publishers and subscribers add properties at different times.
            .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
            .disable(DateTimeFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE)
            .disable(DateTimeFeature.WRITE_DATES_WITH_CONTEXT_TIME_ZONE)
            .enable(DateTimeFeature.WRITE_DATES_WITH_ZONE_ID)
            .disable(SerializationFeature.INDENT_OUTPUT)
            .addModule(new Jackson3SealedTypes(application))
            .addModule(jackson2Trees())
            .build();
    this.erasedMapper = mapper.rebuild().addModule(Jackson3ErasedSubtypes.module()).build();
  }

  /** Returns the mapping of the only or primary mapper bean, or null if there is no such bean. */
  static @Nullable JsonMapping find(ListableBeanFactory beans) {
    JsonMapper bean = ApplicationJson.mapperOf(beans, JsonMapper.class, mapper -> true);
    return bean == null ? null : new Jackson3Mapping(bean);
  }

  @Override
  public <T> Writer<T> writer(Type type) {
    JsonMapper chosen = JavaTypes.isErased(type) ? erasedMapper : mapper;
    return chosen.writerFor(chosen.constructType(type))::writeValueAsBytes;
  }

  @Override
  public <T> Reader<T> reader(Type type) {
    ObjectReader reader = mapper.readerFor(mapper.constructType(type));
    return json -> {
      ExactScalars.requireUtf8(json);
      try (var parser =
          checks.wrap(reader.createParser(json.array(), json.offset(), json.size()))) {
        return reader.readValue(parser);
      }
    };
  }

  @Override
  public Map<String, String> properties(Class<?> type) {
    Map<String, String> members = new TreeMap<>();
    mapper.acceptJsonFormatVisitor(
        type,
        new JsonFormatVisitorWrapper.Base() {
          @Override
          public @Nullable JsonObjectFormatVisitor expectObjectFormat(JavaType visited) {
            TypeSerializer types = getContext().findTypeSerializer(visited);
            if (types != null) {
              members.put(Objects.requireNonNullElse(types.getPropertyName(), ""), "");
            }
            getContext()
                .findValueSerializer(type)
                .properties()
                .forEachRemaining(
                    property ->
                        members.put(
                            property.getName(),
                            property.getMember() == null ? "" : property.getMember().getName()));
            return null;
          }
        });
    return members;
  }

  @Override
  public @Nullable Class<?> mixInOf(Class<?> type) {
    return mapper.serializationConfig().findMixInClassFor(type);
  }

  /** Supports the tree of Jackson 2, which Jackson 3 would treat as a bean without content. */
  private static SimpleModule jackson2Trees() {
    Class<?> tree = com.fasterxml.jackson.databind.JsonNode.class;
    return new SimpleModule(Jackson2TreeReader.class.getName())
        .addSerializer(new RawSerializer<>(tree))
        .setDeserializers(
            new SimpleDeserializers() {
              @Override
              public @Nullable ValueDeserializer<?> findBeanDeserializer(
                  JavaType type, DeserializationConfig config, BeanDescription.Supplier bean) {
                return type.isTypeOrSubTypeOf(tree)
                    ? new Jackson2TreeReader(type.getRawClass())
                    : null;
              }
            });
  }

  private static final class Jackson2TreeReader extends ValueDeserializer<Object> {
    private final JsonMapping.Reader<Object> reader;

    Jackson2TreeReader(Class<?> type) {
      this.reader = Jackson2Mapping.DEFAULT.reader(type);
    }

    @Override
    public @Nullable Object deserialize(JsonParser parser, DeserializationContext context) {
      return parse(context.readTree(parser).toString());
    }

    @Override
    public @Nullable Object getNullValue(DeserializationContext context) {
      return parse("null");
    }

    @Override
    public @Nullable Object getAbsentValue(DeserializationContext context) {
      return null;
    }

    private @Nullable Object parse(String json) {
      try {
        return reader.read(Bytes.utf8(json));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }
}
