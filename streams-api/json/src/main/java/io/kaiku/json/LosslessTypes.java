package io.kaiku.json;

import com.fasterxml.jackson.databind.JavaType;
import java.lang.annotation.Annotation;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * Recognises the types of which every value reads back, so that none needs a {@link ReadBackCheck}:
 * records without a custom form whose components have such types too.
 */
public final class LosslessTypes {
  private static final Set<Class<?>> SCALARS =
      Set.of(
          String.class,
          Boolean.class,
          Integer.class,
          Long.class,
          Double.class,
          byte[].class,
          UUID.class,
          Instant.class,
          Duration.class,
          LocalDate.class);

  /** Caches the result for classes, because a program may create its codecs for each call. */
  private static final ClassValue<Boolean> IN_JSON =
      new ClassValue<>() {
        @Override
        protected Boolean computeValue(Class<?> type) {
          return new LosslessTypes(true).includes(JavaTypes.resolve(type));
        }
      };

  /** Whether lists, optionals and sealed types count, whose run-time classes JSON ignores. */
  private final boolean json;

  private final Set<JavaType> enclosing = new HashSet<>();

  private LosslessTypes(boolean json) {
    this.json = json;
  }

  /** Returns whether Kaiku's mapper preserves every value of a type. */
  static boolean inJson(Type type) {
    return type instanceof Class<?> raw
        ? IN_JSON.get(raw)
        : new LosslessTypes(true).includes(JavaTypes.resolve(type));
  }

  /** Returns whether Kryo preserves every value of a class. */
  public static boolean inKryo(Class<?> type) {
    return new LosslessTypes(false).includes(JavaTypes.resolve(type));
  }

  private boolean includes(JavaType type) {
    Class<?> raw = type.getRawClass();
    if (raw.isPrimitive() || SCALARS.contains(raw)) {
      return raw != char.class;
    }
    if (raw == List.class || raw == Optional.class) {
      JavaType content = type.containedTypeOrUnknown(0);
      return json && !content.hasRawClass(Optional.class) && includes(content);
    }
    // A recursive type can exceed the parser's limit on nesting.
    if (JavaTypes.isGeneric(raw) || hasCustomForm(raw) || !enclosing.add(type)) {
      return false;
    }
    boolean lossless =
        raw.isEnum()
            || (raw.isRecord()
                ? Arrays.stream(raw.getRecordComponents())
                    .allMatch(part -> includes(JavaTypes.resolve(part.getGenericType())))
                : json
                    && raw.isInterface()
                    && SealedTypes.isSealed(raw)
                    && Arrays.stream(raw.getPermittedSubclasses())
                        .allMatch(subtype -> includes(JavaTypes.resolve(subtype))));
    enclosing.remove(type);
    return lossless;
  }

  /** A further getter may replace a component, and an annotation may change anything. */
  private static boolean hasCustomForm(Class<?> type) {
    return (type.isRecord()
            && Arrays.stream(type.getMethods())
                .filter(method -> !Modifier.isStatic(method.getModifiers()))
                .filter(method -> method.getDeclaringClass() != Object.class)
                .map(method -> method.getName())
                .anyMatch(name -> name.startsWith("get") || name.startsWith("is")))
        || hasAnnotations(type);
  }

  private static boolean hasAnnotations(Class<?> type) {
    return !JavaTypes.isJdk(type)
        && (Stream.<AnnotatedElement[]>of(
                    new Class<?>[] {type},
                    type.getDeclaredFields(),
                    type.getDeclaredMethods(),
                    type.getDeclaredConstructors())
                .flatMap(Arrays::stream)
                .flatMap(element -> Arrays.stream(element.getAnnotations()))
                .map(Annotation::annotationType)
                .anyMatch(annotation -> !JavaTypes.isJdk(annotation))
            || JavaTypes.parentsOf(type).anyMatch(LosslessTypes::hasAnnotations));
  }
}
