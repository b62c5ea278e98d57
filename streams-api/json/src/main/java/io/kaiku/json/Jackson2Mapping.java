package io.kaiku.json;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.util.JsonParserDelegate;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.exc.InvalidDefinitionException;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.jsontype.BasicPolymorphicTypeValidator;
import com.fasterxml.jackson.databind.jsontype.TypeSerializer;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import com.fasterxml.jackson.datatype.jsr310.JavaTimeModule;
import com.fasterxml.jackson.module.paramnames.ParameterNamesModule;
import io.kaiku.node.config.ApplicationClassLoader;
import java.io.IOException;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.util.EnumSet;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * A Jackson 2 mapper with Kaiku's conventions: either Kaiku's own, or a copy of an application's.
 */
public final class Jackson2Mapping implements JsonMapping {
  /**
   * Kaiku's mapper. It rejects class names in the data even if a type is annotated to use them, so
   * it instantiates only the event type, its properties and their declared subtypes.
   */
  static final ObjectMapper DEFAULT_MAPPER =
      withConventions(
          JsonMapper.builder()
              // This must precede the modules, which extend the introspector. Kaiku 1.0 reads an
              // EnumSet only with the name of its class.
              .annotationIntrospector(
                  new SealedTypeIntrospector(
                      type -> SealedTypes.isSealed(type) || type == EnumSet.class))
              .addModules(new JavaTimeModule(), new Jdk8Module(), new ParameterNamesModule())
              .addModules(ObjectMapper.findModules(ApplicationClassLoader.get()))
              .addModule(SealedJdkTypes.module())
              .disable(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS)
              .disable(SerializationFeature.WRITE_DURATIONS_AS_TIMESTAMPS)
              .polymorphicTypeValidator(BasicPolymorphicTypeValidator.builder().build())
              .build());

  /** Kaiku's mapping, without the checks of {@link #checked}. */
  public static final JsonMapping UNCHECKED = new Jackson2Mapping(DEFAULT_MAPPER);

  /** The mapping of the default JSON codec. */
  public static final JsonMapping DEFAULT = checked(null);

  private final ObjectMapper mapper;
  private final ObjectMapper erasedMapper;

  private Jackson2Mapping(ObjectMapper mapper) {
    this.mapper = mapper;
    this.erasedMapper = mapper.copy().registerModule(ErasedSubtypes.module());
  }

  /** Returns Kaiku's mapping with a {@link ReadBackCheck}. */
  public static JsonMapping checked(@Nullable JsonMapping application) {
    return new Jackson2Mapping(
        DEFAULT_MAPPER
            .copy()
            .registerModule(
                new SimpleModule(ReadBackCheck.class.getName())
                    .setSerializerModifier(new ReadBackCheck(application))));
  }

  /**
   * Returns the mapping of an application's mapper, which is not modified.
   *
   * @param loadsClasses whether the mapper may load the classes that the data names
   */
  public static JsonMapping of(ObjectMapper application, boolean loadsClasses) {
    ObjectMapper copy = withConventions(application.copy());
    var sealed =
        new SealedTypeIntrospector(
            type -> SealedTypes.isSealed(type) && !findsSubtypes(application, type));
    copy.setConfig(copy.getSerializationConfig().withAppendedAnnotationIntrospector(sealed));
    copy.setConfig(copy.getDeserializationConfig().withAppendedAnnotationIntrospector(sealed));
    if (!loadsClasses) {
      copy.deactivateDefaultTyping()
          .setPolymorphicTypeValidator(DEFAULT_MAPPER.getPolymorphicTypeValidator());
    }
    return new Jackson2Mapping(copy);
  }

  private static ObjectMapper withConventions(ObjectMapper mapper) {
    return mapper
        .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
        .disable(DeserializationFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE)
        .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
        .disable(SerializationFeature.INDENT_OUTPUT)
        .registerModule(new Jackson3Trees())
        .registerModule(KotlinDefaults.module())
        .addHandler(new ErasedSubtypes.Resolver());
  }

  /** Returns whether a mapper has its own way to read a sealed type, such as a deserialiser. */
  private static boolean findsSubtypes(ObjectMapper mapper, Class<?> sealed) {
    try {
      mapper.readValue("{}", sealed);
    } catch (IOException | RuntimeException e) {
      if (e instanceof InvalidDefinitionException) {
        return false;
      }
    }
    return Modifier.isAbstract(sealed.getModifiers());
  }

  @Override
  public <T> Writer<T> writer(Type type) {
    ObjectMapper chosen = JavaTypes.isErased(type) ? erasedMapper : mapper;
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
  public Set<String> propertyNames(Class<?> type) throws IOException {
    Set<String> names = new TreeSet<>();
    SerializerProvider provider = mapper.getSerializerProviderInstance();
    provider
        .findValueSerializer(type)
        .properties()
        .forEachRemaining(property -> names.add(property.getName()));
    TypeSerializer types = provider.findTypeSerializer(mapper.constructType(type));
    if (types != null) {
      names.add(Objects.requireNonNullElse(types.getPropertyName(), ""));
    }
    return names;
  }

  /** Passes the numbers that may be rounded to a {@link RoundingLog}. */
  private static final class RoundingParser extends JsonParserDelegate {
    private final RoundingLog log;

    RoundingParser(JsonParser parser, RoundingLog log) {
      super(parser);
      this.log = log;
    }

    @Override
    public int getValueAsInt() throws IOException {
      checkInteger();
      return super.getValueAsInt();
    }

    @Override
    public long getValueAsLong() throws IOException {
      checkInteger();
      return super.getValueAsLong();
    }

    @Override
    public short getShortValue() throws IOException {
      checkInteger();
      return super.getShortValue();
    }

    @Override
    public byte getByteValue() throws IOException {
      checkInteger();
      return super.getByteValue();
    }

    @Override
    public double getDoubleValue() throws IOException {
      checkDouble();
      return super.getDoubleValue();
    }

    @Override
    public Number getNumberValue() throws IOException {
      Number value = super.getNumberValue();
      if (value instanceof Double) {
        checkDouble();
      }
      return value;
    }

    private void checkInteger() throws IOException {
      if (hasToken(JsonToken.VALUE_NUMBER_FLOAT)) {
        log.onInteger(getText(), currentName());
      }
    }

    private void checkDouble() throws IOException {
      if (getTextLength() > RoundingLog.DOUBLE_DIGITS) {
        log.onDouble(getText(), currentName());
      }
    }
  }
}
