package io.kaiku.json;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.exc.InvalidDefinitionException;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.jsontype.BasicPolymorphicTypeValidator;
import com.fasterxml.jackson.databind.jsontype.TypeSerializer;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import com.fasterxml.jackson.datatype.jsr310.JavaTimeModule;
import com.fasterxml.jackson.module.paramnames.ParameterNamesModule;
import io.kaiku.node.config.ApplicationClassLoader;
import java.io.IOException;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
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
              // This must precede the modules, which extend the introspector.
              .annotationIntrospector(new SealedTypeIntrospector(SealedTypes::isSealed))
              .addModules(new JavaTimeModule(), new Jdk8Module(), new ParameterNamesModule())
              .addModules(ObjectMapper.findModules(ApplicationClassLoader.get()))
              .addModule(SealedJdkTypes.module())
              .disable(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS)
              .disable(SerializationFeature.WRITE_DURATIONS_AS_TIMESTAMPS)
              .polymorphicTypeValidator(BasicPolymorphicTypeValidator.builder().build())
              .build());

  /** The mapping of the default JSON codec. */
  public static final JsonMapping DEFAULT = new Jackson2Mapping(DEFAULT_MAPPER.copy(), true);

  private final ObjectMapper mapper;
  private final ObjectMapper erasedMapper;
  private final Jackson2Checks checks = new Jackson2Checks();

  private Jackson2Mapping(ObjectMapper copy, boolean namesSubtypes) {
    this.mapper = checks.addTo(copy);
    this.erasedMapper = namesSubtypes ? copyOf(copy).registerModule(ErasedSubtypes.module()) : copy;
  }

  /** Returns the mapping of a mapper that keeps its own forms, and gains only the checks. */
  public static JsonMapping withoutConventions(ObjectMapper application) {
    return new Jackson2Mapping(copyOf(application), false);
  }

  /** Returns the mapping of an application's mapper, which is not modified. */
  public static JsonMapping of(ObjectMapper application) {
    ObjectMapper copy = withConventions(copyOf(application));
    var sealed =
        new SealedTypeIntrospector(
            type -> SealedTypes.isSealed(type) && !findsSubtypes(application, type));
    copy.setConfig(copy.getSerializationConfig().withAppendedAnnotationIntrospector(sealed));
    copy.setConfig(copy.getDeserializationConfig().withAppendedAnnotationIntrospector(sealed));
    return new Jackson2Mapping(copy, true);
  }

  /** Copies a mapper even if it is of a subclass that does not override {@code copy}. */
  private static ObjectMapper copyOf(ObjectMapper mapper) {
    return new ObjectMapper(mapper) {
      private static final long serialVersionUID = 1;
    };
  }

  private static ObjectMapper withConventions(ObjectMapper mapper) {
    return mapper
        .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
        .disable(DeserializationFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE)
        .disable(SerializationFeature.WRITE_DATES_WITH_CONTEXT_TIME_ZONE)
        .enable(SerializationFeature.WRITE_DATES_WITH_ZONE_ID)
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
    boolean isText = !mapper.getFactory().canHandleBinaryNatively();
    return json -> {
      if (isText) {
        ExactScalars.requireUtf8(json);
      }
      try (var parser =
          checks.wrap(reader.createParser(json.array(), json.offset(), json.size()))) {
        return reader.readValue(parser);
      }
    };
  }

  @Override
  public Map<String, String> properties(Class<?> type) throws IOException {
    Map<String, String> members = new TreeMap<>();
    SerializerProvider provider = mapper.getSerializerProviderInstance();
    TypeSerializer types = provider.findTypeSerializer(mapper.constructType(type));
    if (types != null) {
      members.put(Objects.requireNonNullElse(types.getPropertyName(), ""), "");
    }
    provider
        .findValueSerializer(type)
        .properties()
        .forEachRemaining(
            property ->
                members.put(
                    property.getName(),
                    property.getMember() == null ? "" : property.getMember().getName()));
    return members;
  }

  @Override
  public @Nullable Class<?> mixInOf(Class<?> type) {
    return mapper.findMixInClassFor(type);
  }
}
