package io.kaiku.json;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import java.lang.annotation.Annotation;
import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Refuses an object that lacks a property for which the receiver would get an invented value.
 *
 * <p>A missing primitive would look like a real zero. Any other missing property is null, which is
 * true of a sender that does not have it yet. But if the object also has an unknown property, the
 * sender may have renamed it, so the receiver must have declared it as optional. Thread-safe.
 */
public final class ExpectedProperties {
  private static final int MAX_NAME_CHARS = 100;
  private static final Set<Class<?>> OPTIONALS =
      Set.of(Optional.class, OptionalInt.class, OptionalLong.class, OptionalDouble.class);

  /**
   * A property that a mapper reads.
   *
   * @param names its name, and then its aliases
   * @param member the name of its field, setter or parameter, or an empty string
   * @param inclusion the values that the mapper writes
   * @param creator whether it is a parameter of a constructor or a factory
   * @param supplied whether the mapper has another source of its value, such as a Kotlin default
   */
  public record Property(
      List<String> names,
      String member,
      Class<?> type,
      JsonInclude.Include inclusion,
      boolean creator,
      boolean supplied) {}

  private record Needed(Property property, @Nullable Field field) {}

  private final Class<?> type;
  private final boolean anyCase;
  private final boolean readsAllNames;
  private final List<Needed> needed = new ArrayList<>();
  private final String[] usualNames;

  /** The index in {@link #needed} of each name that the class reads, or -1 if it is optional. */
  private final Map<String, Integer> indexes = new HashMap<>();

  /** The other names that the class accounts for. */
  private final Set<String> ignoredNames;

  /**
   * Creates the expectations of a class.
   *
   * @param anyCase whether the mapper matches names in any case
   * @param readsAllNames whether unknown names belong to an any-setter or to an enclosing object
   * @param ignored the names that the class ignores explicitly or only writes, and that of its type
   */
  public ExpectedProperties(
      Class<?> type,
      List<Property> properties,
      boolean anyCase,
      boolean readsAllNames,
      Set<String> ignored) {
    this.type = type;
    this.anyCase = anyCase;
    this.ignoredNames = Set.copyOf(ignored);
    this.readsAllNames =
        readsAllNames || JavaTypes.hasAnnotation(type, JsonUnwrapped.class::isInstance);
    for (Property property : properties) {
      Field field = fieldOf(property);
      boolean optional = isOptional(property, field);
      property.names.forEach(name -> indexes.put(key(name), optional ? -1 : needed.size()));
      if (!optional) {
        needed.add(new Needed(property, field));
      }
    }
    this.usualNames =
        needed.stream().map(each -> each.property.names.getFirst()).toArray(String[]::new);
  }

  /** Checks the object that has just ended, from which a value was read. */
  public void check(ObjectNames names, Object value) {
    if (names.closedEndsWith(usualNames)) {
      return;
    }
    boolean[] found = new boolean[needed.size()];
    for (String name : names.closed()) {
      int index = indexes.getOrDefault(key(name), -1);
      if (index >= 0) {
        found[index] = true;
      }
    }
    for (int i = 0; i < found.length; i++) {
      if (!found[i]) {
        checkMissing(needed.get(i), names.closed(), value);
      }
    }
  }

  /**
   * Checks an array from which a value was read, because its class has the shape of an array.
   *
   * @param order the names of the properties by their positions
   */
  public void checkArray(List<String> order, int length, Object value) {
    for (int i = length; i < order.size(); i++) {
      int index = indexes.getOrDefault(key(order.get(i)), -1);
      if (index >= 0) {
        checkMissing(needed.get(index), List.of(), value);
      }
    }
  }

  private void checkMissing(Needed missing, List<String> names, Object value) {
    String name = missing.property.names.getFirst();
    String unknown =
        readsAllNames ? null : names.stream().filter(this::isUnknown).findFirst().orElse(null);
    if (unknown != null) {
      throw new ChangedValueException(
          "the property "
              + name
              + " is missing, and the sender may have renamed it to "
              + JsonErrors.shorten(unknown, MAX_NAME_CHARS)
              + "; add a @JsonAlias if so, and otherwise declare it as Optional or @Nullable");
    }
    if (missing.property.type.isPrimitive() && !hasInitialValue(missing, value)) {
      throw new ChangedValueException(
          "the property "
              + name
              + " is missing, which the type "
              + missing.property.type
              + " cannot show; declare it as Optional, or with a wrapper class such as Long");
    }
  }

  /** Names that start with {@code @} identify types and objects. */
  private boolean isUnknown(String name) {
    return !indexes.containsKey(key(name)) && !name.startsWith("@") && !ignoredNames.contains(name);
  }

  private static boolean hasInitialValue(Needed missing, Object value) {
    Field field = missing.field;
    return !missing.property.creator
        && field != null
        && field.getType().isPrimitive()
        && field.getDeclaringClass().isInstance(value)
        && JavaTypes.open(field)
        && !zeroOf(field.getType()).equals(JavaTypes.read(field, value));
  }

  /** Returns the default value of a primitive type. */
  public static Object zeroOf(Class<?> primitive) {
    return Array.get(Array.newInstance(primitive, 1), 0);
  }

  private boolean isOptional(Property property, @Nullable Field field) {
    if (property.supplied
        || property.inclusion == JsonInclude.Include.NON_DEFAULT
        || property.inclusion == JsonInclude.Include.CUSTOM
        || (field == null ? isOnlySetter(property) : HiddenFields.isAnnotated(field, type, null))) {
      return true;
    }
    // Kotlin's constructors refuse null themselves, unless the type is nullable.
    return !property.type.isPrimitive()
        && (OPTIONALS.contains(property.type)
            || KotlinDefaults.isKotlin(type)
            || (field != null && isNullable(field))
            || (property.inclusion != JsonInclude.Include.ALWAYS
                && property.inclusion != JsonInclude.Include.USE_DEFAULTS));
  }

  /** Returns whether a property without a field is never written, as one for an old name is. */
  private boolean isOnlySetter(Property property) {
    String name = property.member.replaceFirst("^set", "");
    return !property.creator
        && Arrays.stream(type.getMethods())
            .map(Method::getName)
            .noneMatch(getter -> getter.equals("get" + name) || getter.equals("is" + name));
  }

  private static boolean isNullable(Field field) {
    return Stream.of(field.getAnnotations(), field.getAnnotatedType().getAnnotations())
        .flatMap(Arrays::stream)
        .map(Annotation::annotationType)
        .anyMatch(annotation -> annotation.getSimpleName().equals("Nullable"));
  }

  /** Returns the field of a property, or null if none has its name. */
  private @Nullable Field fieldOf(Property property) {
    List<Field> fields = JavaTypes.fieldsOf(type);
    return fields.stream()
        .filter(field -> JavaTypes.isMemberOf(property.member, field))
        .findFirst()
        .or(
            () ->
                fields.stream()
                    .filter(
                        field ->
                            JavaTypes.isMemberOf(
                                Shape.withoutCase(property.names.getFirst()), field))
                    .findFirst())
        .orElse(null);
  }

  private String key(String name) {
    return anyCase ? name.toLowerCase(Locale.ROOT) : name;
  }
}
