package io.kaiku.json;

import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.BeanProperty;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.cfg.CoercionAction;
import com.fasterxml.jackson.databind.cfg.CoercionInputShape;
import com.fasterxml.jackson.databind.deser.BeanDeserializerBase;
import com.fasterxml.jackson.databind.deser.BeanDeserializerModifier;
import com.fasterxml.jackson.databind.deser.CreatorProperty;
import com.fasterxml.jackson.databind.deser.SettableBeanProperty;
import com.fasterxml.jackson.databind.deser.impl.BeanAsArrayDeserializer;
import com.fasterxml.jackson.databind.deser.std.DelegatingDeserializer;
import com.fasterxml.jackson.databind.deser.std.EnumDeserializer;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.type.LogicalType;
import com.fasterxml.jackson.databind.util.NameTransformer;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** Applies {@link ExactScalars} and {@link ExpectedProperties} to one mapper of Jackson 2. */
final class Jackson2Checks extends BeanDeserializerModifier {
  private static final long serialVersionUID = 1;

  /** The properties that name a subtype, of which the application's classes have a fixed number. */
  private final transient Set<String> typeProperties = ConcurrentHashMap.newKeySet();

  private boolean writesOrdinals;

  /** Adds the checks to a mapper, and returns it. */
  ObjectMapper addTo(ObjectMapper mapper) {
    writesOrdinals = mapper.isEnabled(SerializationFeature.WRITE_ENUMS_USING_INDEX);
    for (LogicalType type :
        List.of(
            LogicalType.Boolean, LogicalType.Integer, LogicalType.Float, LogicalType.DateTime)) {
      mapper
          .coercionConfigFor(type)
          .setCoercion(CoercionInputShape.EmptyString, CoercionAction.Fail);
    }
    return mapper
        .enable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
        .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
        .registerModule(new SimpleModule(getClass().getName()).setDeserializerModifier(this));
  }

  /** Returns a parser with the checks. Jackson makes unchecked ones for the tokens it buffers. */
  Jackson2Parser wrap(JsonParser parser) throws IOException {
    return parser instanceof Jackson2Parser checked
        ? checked
        : new Jackson2Parser(parser, new ObjectNames(typeProperties));
  }

  /** Returns the deserialiser of a class without its check. */
  static JsonDeserializer<?> unwrap(JsonDeserializer<?> deserializer) {
    return deserializer instanceof ObjectCheck check ? check.getDelegatee() : deserializer;
  }

  @Override
  public JsonDeserializer<?> modifyDeserializer(
      DeserializationConfig config, BeanDescription bean, JsonDeserializer<?> deserializer) {
    Class<?> type = bean.getBeanClass();
    if (JavaTypes.isJdk(type)) {
      // Jackson describes some wrapper classes as their primitives.
      boolean primitive = type.isPrimitive() && type == deserializer.handledType();
      return primitive || ExactScalars.ruleFor(type, JsonFormat.Value.empty(), true) != null
          ? new ScalarCheck(deserializer, type, null)
          : deserializer;
    }
    JsonTypeInfo.Value types =
        config.getAnnotationIntrospector().findPolymorphicTypeInfo(config, bean.getClassInfo());
    if (types != null && types.getPropertyName() != null) {
      typeProperties.add(types.getPropertyName());
    }
    return deserializer instanceof BeanDeserializerBase
        ? new ObjectCheck(deserializer, false)
        : deserializer;
  }

  @Override
  public JsonDeserializer<?> modifyEnumDeserializer(
      DeserializationConfig config,
      JavaType type,
      BeanDescription bean,
      JsonDeserializer<?> deserializer) {
    return deserializer instanceof EnumDeserializer
            && !writesOrdinals
            && config.findMixInClassFor(type.getRawClass()) == null
            && !bean.findExpectedFormat().getShape().isNumeric()
        ? new ScalarCheck(deserializer, type.getRawClass(), null)
        : deserializer;
  }

  private static final class ScalarCheck extends DelegatingDeserializer {
    private static final long serialVersionUID = 1;

    private final Class<?> type;
    private final transient ExactScalars.@Nullable Rule rule;

    ScalarCheck(JsonDeserializer<?> delegate, Class<?> type, ExactScalars.@Nullable Rule rule) {
      super(delegate);
      this.type = type;
      this.rule = rule;
    }

    @Override
    protected JsonDeserializer<?> newDelegatingInstance(JsonDeserializer<?> delegate) {
      return new ScalarCheck(delegate, type, rule);
    }

    @Override
    public JsonDeserializer<?> createContextual(
        DeserializationContext context, @Nullable BeanProperty property)
        throws JsonMappingException {
      return new ScalarCheck(
          super.createContextual(context, property).getDelegatee(),
          type,
          ExactScalars.ruleFor(
              type,
              findFormatOverrides(context, property, type),
              context.isEnabled(DeserializationFeature.READ_DATE_TIMESTAMPS_AS_NANOSECONDS)));
    }

    @Override
    public Object deserialize(JsonParser parser, DeserializationContext context)
        throws IOException {
      JsonToken token = parser.currentToken();
      if (rule != null && token != null && (token == JsonToken.VALUE_STRING || token.isNumeric())) {
        rule.check(parser.getText(), token == JsonToken.VALUE_STRING);
      }
      return _delegatee.deserialize(parser, context);
    }

    /** Leaves a missing primitive to {@link ExpectedProperties}, which knows the exceptions. */
    @Override
    public Object getAbsentValue(DeserializationContext context) throws JsonMappingException {
      return type.isPrimitive() && type == _delegatee.handledType()
          ? ExpectedProperties.zeroOf(type)
          : super.getAbsentValue(context);
    }
  }

  private final class ObjectCheck extends DelegatingDeserializer {
    private static final long serialVersionUID = 1;

    private final boolean unwrapped;

    /** Computed at the first value, because the delegate has its properties only once resolved. */
    private transient volatile @Nullable ExpectedProperties expected;

    /** The names of the properties by their positions. It is set before {@link #expected}. */
    private transient volatile List<String> order = List.of();

    ObjectCheck(JsonDeserializer<?> delegate, boolean unwrapped) {
      super(delegate);
      this.unwrapped = unwrapped;
    }

    @Override
    protected JsonDeserializer<?> newDelegatingInstance(JsonDeserializer<?> delegate) {
      return new ObjectCheck(delegate, unwrapped);
    }

    @Override
    public JsonDeserializer<Object> unwrappingDeserializer(NameTransformer names) {
      return new ObjectCheck(_delegatee.unwrappingDeserializer(names), true);
    }

    @Override
    public Object deserialize(JsonParser parser, DeserializationContext context)
        throws IOException {
      Jackson2Parser checked = wrap(parser);
      var array =
          isArrayShaped() && checked.hasToken(JsonToken.START_ARRAY)
              ? checked.getParsingContext()
              : null;
      Object value = _delegatee.deserialize(checked, context);
      if (value != null && (array != null || checked.hasToken(JsonToken.END_OBJECT))) {
        ExpectedProperties properties = expected;
        if (properties == null) {
          properties = inspect(context.getConfig(), value);
          expected = properties;
        }
        if (array == null) {
          properties.check(checked.names, value);
        } else {
          properties.checkArray(order, array.getEntryCount(), value);
        }
      }
      return value;
    }

    private boolean isArrayShaped() {
      return _delegatee instanceof BeanAsArrayDeserializer;
    }

    private ExpectedProperties inspect(DeserializationConfig config, Object value) {
      List<ExpectedProperties.Property> properties = new ArrayList<>();
      if (!(_delegatee instanceof BeanDeserializerBase bean)
          || bean.getValueInstantiator().canCreateUsingDelegate()) {
        return new ExpectedProperties(Object.class, properties, false, true, Set.of());
      }
      Class<?> raw = value.getClass();
      JavaType type = config.constructType(raw);
      BeanDescription description = config.introspect(type);
      JsonInclude.Value inclusion =
          config
              .getDefaultPropertyInclusion(raw)
              .withOverrides(description.findPropertyInclusion(null));
      boolean hasDefaults = bean.getValueInstantiator().getClass().getName().contains("Kotlin");
      bean.properties()
          .forEachRemaining(
              property -> properties.add(describe(config, property, inclusion, hasDefaults)));
      order =
          description.findProperties().stream()
              .map(property -> property.getName())
              .filter(bean::hasProperty)
              .toList();
      Set<String> ignored = new HashSet<>(typeProperties);
      description.findProperties().stream()
          .filter(property -> !bean.hasProperty(property.getName()))
          .forEach(property -> ignored.add(property.getName()));
      ignored.addAll(description.getIgnoredPropertyNames());
      JsonIgnoreProperties.Value listed =
          config.getDefaultPropertyIgnorals(raw, description.getClassInfo());
      ignored.addAll(listed == null ? Set.of() : listed.getIgnored());
      return new ExpectedProperties(
          raw,
          properties,
          bean.isCaseInsensitive(),
          unwrapped || description.findAnySetterAccessor() != null,
          ignored);
    }
  }

  /**
   * Describes a property.
   *
   * @param hasDefaults whether the creator handles the missing parameters of a Kotlin class
   */
  private static ExpectedProperties.Property describe(
      DeserializationConfig config,
      SettableBeanProperty property,
      JsonInclude.Value inherited,
      boolean hasDefaults) {
    List<String> names = new ArrayList<>(List.of(property.getName()));
    property.findAliases(config).forEach(alias -> names.add(alias.getSimpleName()));
    JsonInclude own = property.getAnnotation(JsonInclude.class);
    boolean creator = property instanceof CreatorProperty;
    return new ExpectedProperties.Property(
        names,
        property.getMember() == null ? "" : property.getMember().getName(),
        property.getType().getRawClass(),
        inherited.withOverrides(JsonInclude.Value.from(own)).getValueInclusion(),
        creator,
        property.isIgnorable()
            || property.getInjectableValueId() != null
            || (hasDefaults && creator && !property.isRequired()));
  }
}
