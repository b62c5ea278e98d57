package io.kaiku.spring;

import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import io.kaiku.json.ExactScalars;
import io.kaiku.json.ExpectedProperties;
import io.kaiku.json.JavaTypes;
import io.kaiku.json.ObjectNames;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.BeanProperty;
import tools.jackson.databind.DeserializationConfig;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.cfg.CoercionAction;
import tools.jackson.databind.cfg.CoercionInputShape;
import tools.jackson.databind.cfg.DateTimeFeature;
import tools.jackson.databind.cfg.EnumFeature;
import tools.jackson.databind.deser.CreatorProperty;
import tools.jackson.databind.deser.SettableBeanProperty;
import tools.jackson.databind.deser.ValueDeserializerModifier;
import tools.jackson.databind.deser.bean.BeanAsArrayDeserializer;
import tools.jackson.databind.deser.bean.BeanDeserializerBase;
import tools.jackson.databind.deser.jdk.EnumDeserializer;
import tools.jackson.databind.deser.std.DelegatingDeserializer;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.type.LogicalType;
import tools.jackson.databind.util.NameTransformer;

/** Applies {@link ExactScalars} and {@link ExpectedProperties} to one mapper of Jackson 3. */
final class Jackson3Checks extends ValueDeserializerModifier {
  private static final long serialVersionUID = 1;

  /** The properties that name a subtype, of which the application's classes have a fixed number. */
  private final transient Set<String> typeProperties = ConcurrentHashMap.newKeySet();

  private boolean writesOrdinals;

  /** Adds the checks to the builder of a mapper, and returns it. */
  JsonMapper.Builder addTo(JsonMapper.Builder builder) {
    writesOrdinals = builder.isEnabled(EnumFeature.WRITE_ENUMS_USING_INDEX);
    for (LogicalType type :
        List.of(
            LogicalType.Boolean, LogicalType.Integer, LogicalType.Float, LogicalType.DateTime)) {
      builder.withCoercionConfig(
          type, config -> config.setCoercion(CoercionInputShape.EmptyString, CoercionAction.Fail));
    }
    return builder
        .enable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
        .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
        .addModule(new SimpleModule(getClass().getName()).setDeserializerModifier(this));
  }

  /** Returns a parser with the checks. Jackson makes unchecked ones for the tokens it buffers. */
  Jackson3Parser wrap(JsonParser parser) {
    return parser instanceof Jackson3Parser checked
        ? checked
        : new Jackson3Parser(parser, new ObjectNames(typeProperties));
  }

  @Override
  public ValueDeserializer<?> modifyDeserializer(
      DeserializationConfig config,
      BeanDescription.Supplier bean,
      ValueDeserializer<?> deserializer) {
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
  public ValueDeserializer<?> modifyEnumDeserializer(
      DeserializationConfig config,
      JavaType type,
      BeanDescription.Supplier bean,
      ValueDeserializer<?> deserializer) {
    return deserializer instanceof EnumDeserializer
            && !writesOrdinals
            && config.findMixInClassFor(type.getRawClass()) == null
            && !bean.findExpectedFormat(type.getRawClass()).getShape().isNumeric()
        ? new ScalarCheck(deserializer, type.getRawClass(), null)
        : deserializer;
  }

  private static final class ScalarCheck extends DelegatingDeserializer {
    private final Class<?> type;
    private final ExactScalars.@Nullable Rule rule;

    ScalarCheck(ValueDeserializer<?> delegate, Class<?> type, ExactScalars.@Nullable Rule rule) {
      super(delegate);
      this.type = type;
      this.rule = rule;
    }

    @Override
    protected ValueDeserializer<?> newDelegatingInstance(ValueDeserializer<?> delegate) {
      return new ScalarCheck(delegate, type, rule);
    }

    @Override
    public ValueDeserializer<?> createContextual(
        DeserializationContext context, @Nullable BeanProperty property) {
      return new ScalarCheck(
          super.createContextual(context, property).getDelegatee(),
          type,
          ExactScalars.ruleFor(
              type,
              findFormatOverrides(context, property, type),
              context.isEnabled(DateTimeFeature.READ_DATE_TIMESTAMPS_AS_NANOSECONDS)));
    }

    @Override
    public Object deserialize(JsonParser parser, DeserializationContext context) {
      JsonToken token = parser.currentToken();
      if (rule != null && token != null && (token == JsonToken.VALUE_STRING || token.isNumeric())) {
        rule.check(parser.getString(), token == JsonToken.VALUE_STRING);
      }
      return _delegatee.deserialize(parser, context);
    }

    /** Leaves a missing primitive to {@link ExpectedProperties}, which knows the exceptions. */
    @Override
    public Object getAbsentValue(DeserializationContext context) {
      return type.isPrimitive() && type == _delegatee.handledType()
          ? ExpectedProperties.zeroOf(type)
          : super.getAbsentValue(context);
    }
  }

  private final class ObjectCheck extends DelegatingDeserializer {
    private final boolean unwrapped;

    /** Computed at the first value, because the delegate has its properties only once resolved. */
    private volatile @Nullable ExpectedProperties expected;

    /** The names of the properties by their positions. It is set before {@link #expected}. */
    private volatile List<String> order = List.of();

    ObjectCheck(ValueDeserializer<?> delegate, boolean unwrapped) {
      super(delegate);
      this.unwrapped = unwrapped;
    }

    @Override
    protected ValueDeserializer<?> newDelegatingInstance(ValueDeserializer<?> delegate) {
      return new ObjectCheck(delegate, unwrapped);
    }

    @Override
    public ValueDeserializer<Object> unwrappingDeserializer(
        DeserializationContext context, NameTransformer names) {
      return new ObjectCheck(_delegatee.unwrappingDeserializer(context, names), true);
    }

    @Override
    public Object deserialize(JsonParser parser, DeserializationContext context) {
      Jackson3Parser checked = wrap(parser);
      var array =
          isArrayShaped() && checked.hasToken(JsonToken.START_ARRAY)
              ? checked.streamReadContext()
              : null;
      Object value = _delegatee.deserialize(checked, context);
      if (value != null && (array != null || checked.hasToken(JsonToken.END_OBJECT))) {
        ExpectedProperties properties = expected;
        if (properties == null) {
          properties = inspect(context, value);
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

    private ExpectedProperties inspect(DeserializationContext context, Object value) {
      DeserializationConfig config = context.getConfig();
      List<ExpectedProperties.Property> properties = new ArrayList<>();
      if (!(_delegatee instanceof BeanDeserializerBase bean)
          || bean.getValueInstantiator().canCreateUsingDelegate()) {
        return new ExpectedProperties(Object.class, properties, false, true, Set.of());
      }
      Class<?> raw = value.getClass();
      JavaType type = config.constructType(raw);
      BeanDescription description = context.introspectBeanDescription(type);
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
