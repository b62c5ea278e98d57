package io.kaiku.json;

import com.fasterxml.jackson.databind.JsonNode;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.math.BigDecimal;
import java.net.URL;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Calendar;
import java.util.Collection;
import java.util.Date;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Compares a value with the copy that was read from its encoding. The application's classes are
 * compared field by field, because {@code equals} may compare identities or only an ID. Numbers and
 * collections are compared by content, whatever their classes. An instance serves one value.
 */
final class ValueComparison {
  private static final int MAX_HASH_DEPTH = 4;
  private static final int MAX_HASHED_ITEMS = 16;
  private static final int HASH_FACTOR = 1_000_003;

  private static final ClassValue<Boolean> HAS_EQUALS =
      new ClassValue<>() {
        @Override
        protected Boolean computeValue(Class<?> type) {
          try {
            // The equals method of a URL resolves its host.
            return type != URL.class
                && type.getMethod("equals", Object.class).getDeclaringClass() != Object.class;
          } catch (NoSuchMethodException e) {
            return false;
          }
        }
      };

  /**
   * How the values of one of the application's classes are compared.
   *
   * @param members the fields and getters that the mapper writes. There are none if the class has a
   *     custom form; its fields may then be caches, so {@code equals} is trusted.
   */
  record Layout(List<Field> fields, List<String> members) {
    boolean mayBeWritten(Field field) {
      return members.isEmpty()
          || members.stream().anyMatch(member -> JavaTypes.isMemberOf(member, field));
    }
  }

  private final Function<Class<?>, Layout> layouts;

  /** The objects that are being compared or were found equal, with their copies; it ends cycles. */
  private final IdentityHashMap<Object, Object> pairs = new IdentityHashMap<>(2);

  private @Nullable Field holder;

  ValueComparison(Function<Class<?>, Layout> layouts) {
    this.layouts = layouts;
  }

  /** Returns the path of the first difference, a colon and its description, or null. */
  @SuppressWarnings("ReferenceEquality") // A shared instance needs no comparison.
  @Nullable String differenceOf(@Nullable Object value, @Nullable Object copy) {
    if (value == copy) {
      return null;
    }
    if (value == null || copy == null) {
      return copy != null && isAbsent(copy) ? null : changed(value, copy);
    }
    if (value instanceof String || value instanceof Enum || value instanceof Boolean) {
      return value.equals(copy) ? null : changed(value, copy);
    }
    return compare(value, copy);
  }

  /** Compares one field of two values. */
  @Nullable String differenceIn(Field field, Object value, Object copy) {
    Field outer = holder;
    if (outer != null && HiddenFields.excludes(outer, field)) {
      return null;
    }
    holder = field.getType().isPrimitive() ? null : field;
    String found = differenceOf(JavaTypes.read(field, value), JavaTypes.read(field, copy));
    holder = outer;
    return found == null ? null : "." + field.getName() + found;
  }

  private @Nullable String compare(Object value, Object copy) {
    Class<?> type = value.getClass();
    if (value instanceof Number number && copy instanceof Number other && JavaTypes.isJdk(type)) {
      return isSameNumber(number, other) ? null : changed(value, copy);
    }
    if (value instanceof Optional<?> optional && copy instanceof Optional<?> other) {
      return optional.isPresent() == other.isPresent()
          ? differenceOf(optional.orElse(null), other.orElse(null))
          : changed(value, copy);
    }
    if (value instanceof AtomicReference<?> held && copy instanceof AtomicReference<?> other) {
      return differenceOf(held.get(), other.get());
    }
    if (value instanceof Map<?, ?> map && copy instanceof Map<?, ?> other) {
      return withOwnFields(value, copy, compareMaps(map, other));
    }
    if (value instanceof Collection<?> items && copy instanceof Collection<?> other) {
      return withOwnFields(
          value,
          copy,
          copy instanceof Set && !(value instanceof SortedSet && copy instanceof SortedSet)
              ? compareUnordered(items, other)
              : compareInOrder(items, other));
    }
    if (value instanceof Map.Entry<?, ?> entry && copy instanceof Map.Entry<?, ?> other) {
      String found = differenceOf(entry.getKey(), other.getKey());
      return found != null ? found : differenceOf(entry.getValue(), other.getValue());
    }
    if (isTree(value)) {
      // The JSON is the value of a tree. Its nodes may have other classes.
      return isTree(copy) || JavaTypes.isJdk(copy.getClass()) ? null : changed(value, copy);
    }
    if (type.isArray() && type == copy.getClass()) {
      return type.getComponentType().isPrimitive()
          ? (Objects.deepEquals(value, copy) ? null : changed(value, copy))
          : compareInOrder(Arrays.asList((Object[]) value), Arrays.asList((Object[]) copy));
    }
    if (JavaTypes.isJdk(type) || type.isArray()) {
      return isSameJdkValue(value, copy) ? null : changed(value, copy);
    }
    Layout layout = layouts.apply(type);
    if (layout.members.isEmpty()
        && !type.isRecord()
        && HAS_EQUALS.get(type)
        && value.equals(copy)) {
      return null;
    }
    return type == copy.getClass() ? compareFields(layout, value, copy) : changed(value, copy);
  }

  @SuppressWarnings("ReferenceEquality") // A cycle leads to the same instances.
  private @Nullable String compareFields(Layout layout, Object value, Object copy) {
    if (!(value instanceof Record) && pairs.put(value, copy) == copy) {
      return null;
    }
    for (Field field : layout.fields) {
      String found = differenceIn(field, value, copy);
      if (found != null) {
        pairs.remove(value);
        return found;
      }
    }
    return null;
  }

  /** Also compares the fields that an application's class adds to a collection of the JDK. */
  private @Nullable String withOwnFields(Object value, Object copy, @Nullable String found) {
    Class<?> type = value.getClass();
    Class<?> parent = type.getSuperclass();
    return found == null
            && type == copy.getClass()
            && !JavaTypes.isJdk(type)
            && JavaTypes.isJdk(parent)
            && !Modifier.isAbstract(parent.getModifiers())
            && parent != Object.class
        ? compareFields(layouts.apply(type), value, copy)
        : found;
  }

  private @Nullable String compareMaps(Map<?, ?> map, Map<?, ?> copy) {
    if (map instanceof SortedMap && copy instanceof SortedMap) {
      return compareInOrder(map.entrySet(), copy.entrySet());
    }
    return compareUnordered(map.entrySet(), copy.entrySet());
  }

  private @Nullable String compareInOrder(Collection<?> items, Collection<?> copy) {
    if (items.size() != copy.size()) {
      return changedSize(items, copy);
    }
    Iterator<?> others = copy.iterator();
    int index = 0;
    for (Object item : items) {
      String found = differenceOf(item, others.next());
      if (found != null) {
        return "[" + index + "]" + found;
      }
      index++;
    }
    return null;
  }

  /** Pairs elements by equality, and entries by their keys. The rest is paired by content. */
  private @Nullable String compareUnordered(Collection<?> items, Collection<?> copy) {
    if (items.size() != copy.size()) {
      return changedSize(items, copy);
    }
    Map<@Nullable Object, @Nullable Object> byKey = HashMap.newHashMap(copy.size());
    copy.forEach(other -> byKey.put(keyOf(other), other));
    List<@Nullable Object> unpaired = new ArrayList<>();
    for (Object item : items) {
      if (byKey.containsKey(keyOf(item))) {
        String found = differenceOf(item, byKey.remove(keyOf(item)));
        if (found != null) {
          return "[]" + found;
        }
      } else {
        unpaired.add(item);
      }
    }
    return unpaired.isEmpty() ? null : pairByContent(unpaired, byKey.values());
  }

  private @Nullable String pairByContent(List<?> items, Collection<?> copies) {
    Map<Integer, List<@Nullable Object>> byHash = HashMap.newHashMap(copies.size());
    for (Object copy : copies) {
      byHash.computeIfAbsent(hashOf(copy, holder, 0), hash -> new ArrayList<>(1)).add(copy);
    }
    for (Object item : items) {
      List<?> likely = byHash.get(hashOf(item, holder, 0));
      String found = likely == null ? "" : removeMatch(item, likely);
      // The hash is only a hint, because a value may be read back in an equivalent form.
      Iterator<List<@Nullable Object>> others = byHash.values().iterator();
      while (found != null && others.hasNext()) {
        String next = removeMatch(item, others.next());
        found = next == null || found.isEmpty() ? next : found;
      }
      if (found != null) {
        return "[]" + (found.isEmpty() ? changed(item, null) : found);
      }
    }
    return null;
  }

  /** Returns null if a match was removed, or else the last difference, which may be empty. */
  private @Nullable String removeMatch(@Nullable Object item, List<?> candidates) {
    String found = "";
    for (int i = candidates.size() - 1; i >= 0 && found != null; i--) {
      found = differenceOf(item, candidates.get(i));
      if (found == null) {
        candidates.remove(i);
      }
    }
    return found;
  }

  /** Hashes the upper levels of the content. The limits end cycles, and bound the work. */
  private int hashOf(@Nullable Object value, @Nullable Field outer, int depth) {
    if (value == null || depth > MAX_HASH_DEPTH || isTree(value)) {
      return 0;
    }
    return switch (value) {
      case Enum<?> constant -> constant.name().hashCode();
      case Number number -> Double.hashCode(number.doubleValue());
      case Optional<?> optional -> hashOf(optional.orElse(null), outer, depth);
      case Map.Entry<?, ?> entry ->
          31 * hashOf(entry.getKey(), outer, depth) + hashOf(entry.getValue(), outer, depth + 1);
      case Map<?, ?> map -> hashOf(map.entrySet(), outer, depth);
      case Object[] array -> hashOf(Arrays.asList(array), outer, depth);
      case Collection<?> items ->
          items.size() > MAX_HASHED_ITEMS
              ? items.size()
              : items.stream().mapToInt(item -> hashOf(item, outer, depth + 1)).sum();
      default -> hashOfObject(value, outer, depth);
    };
  }

  private int hashOfObject(Object value, @Nullable Field outer, int depth) {
    Class<?> type = value.getClass();
    if (type.isArray()) {
      return Arrays.deepHashCode(new Object[] {value});
    }
    if (JavaTypes.isJdk(type)) {
      return HAS_EQUALS.get(type) ? value.hashCode() : 0;
    }
    Layout layout = layouts.apply(type);
    if (layout.members.isEmpty() && !type.isRecord() && HAS_EQUALS.get(type)) {
      return value.hashCode();
    }
    int hash = 0;
    for (Field field : layout.fields) {
      if (layout.mayBeWritten(field) && (outer == null || !HiddenFields.excludes(outer, field))) {
        hash = HASH_FACTOR * hash + hashOf(JavaTypes.read(field, value), field, depth + 1);
      }
    }
    return hash;
  }

  private static @Nullable Object keyOf(@Nullable Object item) {
    return item instanceof Map.Entry<?, ?> entry ? entry.getKey() : item;
  }

  private static boolean isSameNumber(Number value, Number copy) {
    if (value.equals(copy)) {
      return true;
    }
    try {
      return new BigDecimal(value.toString()).compareTo(new BigDecimal(copy.toString())) == 0
          && !(value instanceof BigDecimal && copy instanceof BigDecimal);
    } catch (NumberFormatException notFinite) {
      return false;
    }
  }

  /** A JDK class without {@code equals}, such as {@code Pattern}, shows its state as text. */
  @SuppressWarnings("JavaUtilDate") // Applications have fields of this type.
  private static boolean isSameJdkValue(Object value, Object copy) {
    if (value instanceof Calendar time && copy instanceof Calendar other) {
      return time.getTimeInMillis() == other.getTimeInMillis()
          && time.get(Calendar.ZONE_OFFSET) == other.get(Calendar.ZONE_OFFSET);
    }
    if (value instanceof Date time && copy.getClass() == Date.class) {
      // A Timestamp from a database may be in a field of type Date.
      return ((Date) copy).getTime() == time.getTime() && !time.toString().matches(".*\\.\\d{4,}");
    }
    return HAS_EQUALS.get(value.getClass())
        ? value.equals(copy)
        : (value instanceof CharSequence || value.getClass() == copy.getClass())
            && value.toString().equals(copy.toString());
  }

  private static boolean isTree(Object value) {
    return value instanceof JsonNode || Jackson3Trees.isTree(value.getClass());
  }

  /** Jackson reads null as an empty optional, or as the node for null. */
  private static boolean isAbsent(Object copy) {
    return copy.equals(Optional.empty())
        || copy.equals(OptionalInt.empty())
        || copy.equals(OptionalLong.empty())
        || copy.equals(OptionalDouble.empty())
        || (isTree(copy) && copy.toString().equals("null"));
  }

  private static String changedSize(Collection<?> items, Collection<?> copy) {
    return ": " + items.size() + " elements are read back as " + copy.size();
  }

  /** Names only classes, because the values may be secret. */
  private static String changed(@Nullable Object value, @Nullable Object copy) {
    String written = value == null ? "null" : value.getClass().getName();
    String read = copy == null ? "null" : copy.getClass().getName();
    return ": "
        + written
        + " is read back "
        + (written.equals(read) ? "with another value" : "as " + read);
  }
}
