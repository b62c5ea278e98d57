package io.kaiku.json;

import com.fasterxml.jackson.annotation.JsonAnyGetter;
import com.fasterxml.jackson.annotation.JsonAnySetter;
import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonIdentityInfo;
import com.fasterxml.jackson.annotation.JsonRawValue;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.BeanProperty;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.MapperFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.annotation.JsonDeserialize;
import com.fasterxml.jackson.databind.annotation.JsonNaming;
import com.fasterxml.jackson.databind.deser.BeanDeserializer;
import com.fasterxml.jackson.databind.deser.BeanDeserializerBase;
import com.fasterxml.jackson.databind.deser.BuilderBasedDeserializer;
import com.fasterxml.jackson.databind.deser.DefaultDeserializationContext;
import com.fasterxml.jackson.databind.deser.SettableBeanProperty;
import com.fasterxml.jackson.databind.deser.ValueInstantiator;
import com.fasterxml.jackson.databind.ser.BeanSerializer;
import com.fasterxml.jackson.databind.util.ClassUtil;
import java.io.IOException;
import java.lang.annotation.Annotation;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Derives the {@link Shape} of a type from a Jackson 2 mapper. A wrong shape would refuse calls
 * that work, so a type with a custom form has {@link Shape#ANY}.
 */
public final class ShapeIntrospector {
  /** The annotations with which the JSON can have other names than the class's properties. */
  private static final Set<Class<?>> OTHER_NAMES =
      Set.of(
          JsonAnyGetter.class,
          JsonAnySetter.class,
          JsonUnwrapped.class,
          JsonTypeInfo.class,
          JsonIdentityInfo.class);

  /** Bounds the work for classes that refer to many others, as entities do. */
  private static final int MAX_OBJECTS = 64;

  /** The shapes under Kaiku's mapper, because a program may create its codecs for each call. */
  private static final ClassValue<Map<Shape.Use, Shape>> OF_CLASSES =
      new ClassValue<>() {
        @Override
        protected Map<Shape.Use, Shape> computeValue(Class<?> type) {
          return Map.of(
              Shape.Use.WRITE,
              examine(type, Shape.Use.WRITE, null),
              Shape.Use.READ,
              examine(type, Shape.Use.READ, null));
        }
      };

  private final ObjectMapper mapper;
  private final @Nullable JsonMapping application;
  private final Shape.Use use;
  private int objects;

  private ShapeIntrospector(ObjectMapper mapper, @Nullable JsonMapping application, Shape.Use use) {
    this.mapper = mapper;
    this.application = application;
    this.use = use;
  }

  /**
   * Returns the shape that Kaiku's mapper gives a type.
   *
   * @param application another mapper that may write or read the values, or null
   */
  public static Shape of(Type type, Shape.Use use, @Nullable JsonMapping application) {
    return application == null && type instanceof Class<?> raw && !JavaTypes.isJdk(raw)
        ? Objects.requireNonNull(OF_CLASSES.get(raw).get(use))
        : examine(type, use, application);
  }

  /** Returns the shape that an application's mapper gives a type. */
  public static Shape of(ObjectMapper mapper, JavaType type, Shape.Use use) {
    boolean changesNesting =
        mapper.getSerializationConfig().useRootWrapping()
            || mapper.getDeserializationConfig().useRootWrapping()
            || mapper.getSerializationConfig().getDefaultTyper(type) != null
            || mapper.isEnabled(SerializationFeature.WRITE_SINGLE_ELEM_ARRAYS_UNWRAPPED)
            || mapper.isEnabled(DeserializationFeature.ACCEPT_SINGLE_VALUE_AS_ARRAY)
            || mapper.isEnabled(DeserializationFeature.UNWRAP_SINGLE_VALUE_ARRAYS);
    return changesNesting
        ? Shape.ANY
        : new ShapeIntrospector(mapper, null, use).shapeOf(type, Shape.MAX_DEPTH);
  }

  private static Shape examine(Type type, Shape.Use use, @Nullable JsonMapping application) {
    return new ShapeIntrospector(Jackson2Mapping.DEFAULT_MAPPER, application, use)
        .shapeOf(JavaTypes.resolve(type), Shape.MAX_DEPTH);
  }

  private Shape shapeOf(JavaType type, int depth) {
    Class<?> raw =
        type.isPrimitive() ? ClassUtil.wrapperType(type.getRawClass()) : type.getRawClass();
    if (raw == String.class) {
      return Shape.STRING;
    }
    if (raw == Boolean.class) {
      return Shape.BOOLEAN;
    }
    if (JavaTypes.isJdk(raw) && Number.class.isAssignableFrom(raw)) {
      return Shape.NUMBER;
    }
    if (depth == 0 || raw == byte[].class || raw == char[].class || raw == EnumSet.class) {
      return Shape.ANY;
    }
    if (raw.isArray() || JavaTypes.isJdk(raw)) {
      if (type.isReferenceType()) {
        return shapeOf(type.getContentType(), depth);
      }
      if (!type.isContainerType()) {
        return Shape.ANY;
      }
      Shape content = shapeOf(type.getContentType(), depth - 1);
      return type.isMapLikeType() ? Shape.map(content) : Shape.array(content);
    }
    try {
      return ++objects > MAX_OBJECTS ? Shape.ANY : objectOf(type, depth);
    } catch (IOException | RuntimeException unsupported) {
      return Shape.ANY; // The codec reports the cause when it gets a value.
    }
  }

  /** Returns the shape of a class. A sealed type has the properties of all its subtypes. */
  private Shape objectOf(JavaType type, int depth) throws IOException {
    List<JavaType> variants =
        Stream.concat(
                Stream.of(type),
                SealedTypes.subtypesOf(type.getRawClass()).map(mapper::constructType))
            .toList();
    Map<String, Shape> shapes = new TreeMap<>();
    Set<String> derived = new TreeSet<>();
    boolean anyCase = mapper.isEnabled(MapperFeature.ACCEPT_CASE_INSENSITIVE_PROPERTIES);
    for (JavaType variant : variants) {
      Class<?> raw = variant.getRawClass();
      if (hasCustomForm(variant)) {
        return Shape.ANY;
      }
      if (variant.isAbstract() && raw.isSealed()) {
        continue;
      }
      Iterator<? extends BeanProperty> properties = propertiesOf(variant);
      if (properties == null) {
        return Shape.ANY;
      }
      if (application != null) {
        Set<String> own = Jackson2Mapping.DEFAULT.properties(raw).keySet();
        Set<String> other = application.properties(raw).keySet();
        if (!withoutCase(own).equals(withoutCase(other))) {
          return Shape.ANY;
        }
        anyCase |= !own.equals(other);
      }
      mapper
          .getSerializerProviderInstance()
          .findValueSerializer(variant, null)
          .properties()
          .forEachRemaining(written -> derived.add(written.getName()));
      while (properties.hasNext()) {
        BeanProperty property = properties.next();
        if (use == Shape.Use.READ
            && !property.findAliases(mapper.getDeserializationConfig()).isEmpty()) {
          return Shape.ANY;
        }
        boolean formatted =
            property.getAnnotation(JsonFormat.class) != null
                || property.getAnnotation(JsonRawValue.class) != null;
        shapes.merge(
            property.getName(),
            formatted ? Shape.ANY : shapeOf(property.getType(), depth - 1),
            (first, second) -> first.equals(second) ? first : Shape.ANY);
      }
    }
    derived.removeAll(shapes.keySet());
    return Shape.object(type.getRawClass(), shapes, derived, anyCase);
  }

  private boolean hasCustomForm(JavaType type) {
    Class<?> raw = type.getRawClass();
    return mapper.findMixInClassFor(raw) != null
        || mapper
            .getSerializationConfig()
            .introspectClassAnnotations(type)
            .getClassAnnotations()
            .has(JsonTypeInfo.class)
        || JavaTypes.hasAnnotation(
            raw,
            annotation ->
                OTHER_NAMES.contains(annotation.annotationType())
                    || (JavaTypes.isVersionSpecific(annotation)
                        && !isVisibleInProperties(annotation, raw)));
  }

  /** Returns whether the mapper's properties show all effects of an annotation, as of a builder. */
  private static boolean isVisibleInProperties(Annotation annotation, Class<?> type) {
    return annotation instanceof JsonNaming
        || annotation.equals(type.getAnnotation(JsonDeserialize.class));
  }

  /** Returns the properties of a class, or null if its values are not always objects with them. */
  private @Nullable Iterator<? extends BeanProperty> propertiesOf(JavaType type)
      throws IOException {
    if (use == Shape.Use.WRITE) {
      return !type.isAbstract()
              && mapper.getSerializerProviderInstance().findValueSerializer(type, null)
                  instanceof BeanSerializer bean
          ? bean.properties()
          : null;
    }
    var context =
        ((DefaultDeserializationContext) mapper.getDeserializationContext())
            .createDummyInstance(mapper.getDeserializationConfig());
    if (!(Jackson2Checks.unwrap(context.findContextualValueDeserializer(type, null))
            instanceof BeanDeserializerBase bean)
        || !(bean instanceof BeanDeserializer || bean instanceof BuilderBasedDeserializer)) {
      return null;
    }
    ValueInstantiator creator = bean.getValueInstantiator();
    boolean readsOtherForms =
        creator.canCreateUsingDelegate()
            || creator.canCreateUsingArrayDelegate()
            || creator.canCreateFromString()
            || creator.canCreateFromInt()
            || creator.canCreateFromLong()
            || creator.canCreateFromDouble()
            || creator.canCreateFromBigDecimal()
            || creator.canCreateFromBigInteger()
            || creator.canCreateFromBoolean();
    return readsOtherForms ? null : readProperties(bean);
  }

  /** Omits the parameters of a constructor whose values the JSON need not supply. */
  private static Iterator<SettableBeanProperty> readProperties(BeanDeserializerBase bean) {
    List<SettableBeanProperty> properties = new ArrayList<>();
    bean.properties().forEachRemaining(properties::add);
    properties.removeIf(
        property -> property.isIgnorable() || property.getInjectableValueId() != null);
    return properties.iterator();
  }

  private static List<String> withoutCase(Set<String> names) {
    return names.stream().map(Shape::withoutCase).sorted().toList();
  }
}
