package io.kaiku.spring;

import io.kaiku.json.Jackson2Mapping;
import io.kaiku.json.JavaTypes;
import io.kaiku.json.JsonMapping;
import io.kaiku.json.RoundingLog;
import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Type;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ListableBeanFactory;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.util.JsonParserDelegate;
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
import tools.jackson.databind.jsontype.BasicPolymorphicTypeValidator;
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

  private Jackson3Mapping(JsonMapper application, boolean loadsClasses) {
    JsonMapper.Builder builder =
        application
            .rebuild()
            // Publishers and subscribers add properties at different times.
            .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
            .disable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
            .disable(DateTimeFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE)
            .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
            .disable(SerializationFeature.INDENT_OUTPUT)
            .addModule(new Jackson3SealedTypes(application))
            .addModule(jackson2Trees());
    if (!loadsClasses) {
      builder
          .deactivateDefaultTyping()
          .polymorphicTypeValidator(BasicPolymorphicTypeValidator.builder().build());
    }
    this.mapper = builder.build();
    this.erasedMapper = mapper.rebuild().addModule(Jackson3ErasedSubtypes.module()).build();
  }

  /** Returns the mapping of the only or primary mapper bean, or null if there is none. */
  static @Nullable JsonMapping find(ListableBeanFactory beans, boolean loadsClasses) {
    JsonMapper bean = beans.getBeanProvider(JsonMapper.class).getIfUnique();
    return bean == null ? null : new Jackson3Mapping(bean, loadsClasses);
  }

  @Override
  public <T> Writer<T> writer(Type type) {
    JsonMapper chosen = JavaTypes.isErased(type) ? erasedMapper : mapper;
    return chosen.writerFor(chosen.constructType(type))::writeValueAsBytes;
  }

  @Override
  public <T> Reader<T> reader(Type type) {
    ObjectReader reader = mapper.readerFor(mapper.constructType(type));
    var log = new RoundingLog(type);
    return json -> {
      try (var parser =
          new RoundingParser(reader.createParser(json.array(), json.offset(), json.size()), log)) {
        return reader.readValue(parser);
      }
    };
  }

  @Override
  public Set<String> propertyNames(Class<?> type) {
    Set<String> names = new TreeSet<>();
    mapper.acceptJsonFormatVisitor(
        type,
        new JsonFormatVisitorWrapper.Base() {
          @Override
          public @Nullable JsonObjectFormatVisitor expectObjectFormat(JavaType visited) {
            getContext()
                .findValueSerializer(type)
                .properties()
                .forEachRemaining(property -> names.add(property.getName()));
            TypeSerializer types = getContext().findTypeSerializer(visited);
            if (types != null) {
              names.add(Objects.requireNonNullElse(types.getPropertyName(), ""));
            }
            return null;
          }
        });
    return names;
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
      this.reader = Jackson2Mapping.UNCHECKED.reader(type);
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

  /** Passes the numbers that may be rounded to a {@link RoundingLog}. */
  private static final class RoundingParser extends JsonParserDelegate {
    private final RoundingLog log;

    RoundingParser(JsonParser parser, RoundingLog log) {
      super(parser);
      this.log = log;
    }

    @Override
    public int getValueAsInt() {
      checkInteger();
      return super.getValueAsInt();
    }

    @Override
    public long getValueAsLong() {
      checkInteger();
      return super.getValueAsLong();
    }

    @Override
    public short getShortValue() {
      checkInteger();
      return super.getShortValue();
    }

    @Override
    public byte getByteValue() {
      checkInteger();
      return super.getByteValue();
    }

    @Override
    public double getDoubleValue() {
      checkDouble();
      return super.getDoubleValue();
    }

    @Override
    public Number getNumberValue() {
      Number value = super.getNumberValue();
      if (value instanceof Double) {
        checkDouble();
      }
      return value;
    }

    private void checkInteger() {
      if (hasToken(JsonToken.VALUE_NUMBER_FLOAT)) {
        log.onInteger(getString(), currentName());
      }
    }

    private void checkDouble() {
      if (getStringLength() > RoundingLog.DOUBLE_DIGITS) {
        log.onDouble(getString(), currentName());
      }
    }
  }
}
