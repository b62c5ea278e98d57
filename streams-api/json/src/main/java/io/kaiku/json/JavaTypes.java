package io.kaiku.json;

import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.type.ResolvedRecursiveType;
import com.fasterxml.jackson.databind.type.TypeFactory;
import com.fasterxml.jackson.databind.util.ClassUtil;
import java.lang.annotation.Annotation;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Field;
import java.lang.reflect.GenericArrayType;
import java.lang.reflect.Member;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.lang.reflect.TypeVariable;
import java.lang.reflect.WildcardType;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.charset.Charset;
import java.nio.file.Path;
import java.time.ZoneId;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TimeZone;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Inspects the Java types of events by reflection. */
public final class JavaTypes {
  private JavaTypes() {}

  /**
   * Returns whether a type leaves the types of its contents unknown, as the run-time class of a
   * list or of a generic record does.
   */
  public static boolean isErased(Type type) {
    return partsOf(resolve(type))
        .anyMatch(
            part ->
                part.isJavaLangObject()
                    || (part.getBindings().isEmpty() && isGeneric(part.getRawClass()))
                    || SealedTypes.subtypesOf(part.getRawClass()).anyMatch(JavaTypes::isGeneric));
  }

  /** Returns whether the type of a field or a getter contains a type variable. */
  public static boolean hasVariableType(@Nullable Member member) {
    return member instanceof Method getter
        ? hasVariable(getter.getGenericReturnType())
        : member instanceof Field field && hasVariable(field.getGenericType());
  }

  public static boolean hasVariable(Type type) {
    return switch (type) {
      case TypeVariable<?> variable -> true;
      case ParameterizedType generic ->
          Arrays.stream(generic.getActualTypeArguments()).anyMatch(JavaTypes::hasVariable);
      case GenericArrayType array -> hasVariable(array.getGenericComponentType());
      case WildcardType wildcard -> hasVariable(wildcard.getUpperBounds()[0]);
      default -> false;
    };
  }

  static JavaType resolve(Type type) {
    return Jackson2Mapping.DEFAULT_MAPPER.constructType(type);
  }

  static boolean isGeneric(Class<?> type) {
    return type.getTypeParameters().length > 0;
  }

  @SuppressWarnings("ReferenceEquality") // A class loader has no value.
  public static boolean isJdk(Class<?> type) {
    ClassLoader loader = type.getClassLoader();
    return loader == null || loader == ClassLoader.getPlatformClassLoader();
  }

  /** Returns a type with its type arguments and element types, at any depth. */
  static Stream<JavaType> partsOf(JavaType type) {
    Stream<JavaType> contained =
        Stream.concat(
            type.getBindings().getTypeParameters().stream(),
            Stream.ofNullable(type.getContentType()));
    return Stream.concat(
        Stream.of(type),
        contained
            .distinct()
            .filter(part -> !(part instanceof ResolvedRecursiveType))
            .flatMap(JavaTypes::partsOf));
  }

  static Stream<Class<?>> parentsOf(Class<?> type) {
    return Stream.concat(
        Stream.ofNullable(type.getSuperclass()), Arrays.stream(type.getInterfaces()));
  }

  /** Returns the declared and inherited fields that are neither static nor transient. */
  public static List<Field> fieldsOf(Class<?> type) {
    return Stream.<Class<?>>iterate(type, Objects::nonNull, Class::getSuperclass)
        .flatMap(declaring -> Arrays.stream(declaring.getDeclaredFields()))
        .filter(field -> (field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0)
        .filter(field -> !field.isSynthetic())
        .toList();
  }

  /** Makes a field accessible if its module is open to Kaiku or to Jackson. */
  static boolean open(Field field) {
    try {
      if (!field.trySetAccessible()) {
        ClassUtil.checkAndFixAccess(field, true);
      }
      return true;
    } catch (IllegalArgumentException closed) {
      return false;
    }
  }

  /** Returns the value of a field that has been made accessible. */
  static @Nullable Object read(Field field, Object owner) {
    try {
      return field.get(owner);
    } catch (IllegalAccessException e) {
      throw new IllegalStateException(field + " is not accessible", e);
    }
  }

  /** Returns whether a name is that of a field or of one of its accessors, in any case. */
  static boolean isMemberOf(String member, Field field) {
    String name = Shape.withoutCase(member);
    String own = Shape.withoutCase(field.getName());
    // The accessors of a flag isActive are isActive, getActive and setActive.
    String flag = own.startsWith("is") ? own.substring(2) : own;
    return Stream.of("", "get", "is", "set", "with")
        .anyMatch(prefix -> name.equals(prefix + own) || name.equals(prefix + flag));
  }

  /**
   * Returns the class as which a value is read. That is the enum of a constant with a body, and the
   * public type of a scalar that the JDK implements in a subclass.
   */
  static Class<?> classOf(Object value) {
    return switch (value) {
      case Enum<?> constant -> constant.getDeclaringClass();
      case InetAddress address -> InetAddress.class;
      case ZoneId zone -> ZoneId.class;
      case ByteBuffer buffer -> ByteBuffer.class;
      case Path path -> Path.class;
      case TimeZone zone -> TimeZone.class;
      case Charset charset -> Charset.class;
      default -> value.getClass();
    };
  }

  /** Returns the type of a map from keys like this one to strings. */
  static Type mapWithKeys(Object key) {
    return TypeFactory.defaultInstance().constructMapType(Map.class, classOf(key), String.class);
  }

  /** Returns whether a class, its fields or its methods have an annotation that matches. */
  static boolean hasAnnotation(Class<?> type, Predicate<Annotation> matches) {
    return Stream.of(List.of(type), fieldsOf(type), List.of(type.getMethods()))
        .<AnnotatedElement>flatMap(List::stream)
        .flatMap(element -> Arrays.stream(element.getAnnotations()))
        .anyMatch(matches);
  }

  /** Returns whether only one of the two Jackson versions applies an annotation. */
  static boolean isVersionSpecific(Annotation annotation) {
    return annotation.annotationType().getPackageName().endsWith(".jackson.databind.annotation");
  }
}
