package io.kaiku.json;

import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.lang.reflect.Field;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiPredicate;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Decodes a value again after it was encoded, and fails unless the result is the same. It serves
 * any format. Its cache has one entry for each of the application's classes. Thread-safe.
 */
public final class ReadBackCheck {
  private final BiPredicate<Field, Class<?>> isHidden;
  private final Function<Class<?>, List<String>> members;
  private final String remedy;
  private final Map<Class<?>, ValueComparison.Layout> layouts = new ConcurrentHashMap<>();

  private ReadBackCheck(
      BiPredicate<Field, Class<?>> isHidden,
      Function<Class<?>, List<String>> members,
      String remedy) {
    this.isHidden = isHidden;
    this.members = members;
    this.remedy = remedy;
  }

  /** Returns the check of a format that writes all fields that are not transient. */
  public static ReadBackCheck ofFields() {
    return new ReadBackCheck(
        (field, type) -> false,
        type -> List.of(),
        "use another class, or make the field transient");
  }

  /** Returns the check of a JSON mapper, or of an unknown library if the mapper is null. */
  public static ReadBackCheck ofJson(@Nullable JsonMapping mapping) {
    return new ReadBackCheck(
        (field, type) -> HiddenFields.isHidden(field, type, mapping),
        type -> HiddenFields.writtenMembers(type, mapping),
        "declare its exact type and give it a getter, or mark it with @JsonIgnore if it need not"
            + " arrive");
  }

  /**
   * Checks the encoding of a value.
   *
   * @throws ChangedValueException if the reader fails, or returns another value
   */
  public void check(Object value, Bytes encoded, JsonMapping.Reader<?> reader) {
    require(new ValueComparison(this::layoutOf).differenceOf(value, read(encoded, reader)));
  }

  /** Checks the encoding of a value, but compares only some of its fields. */
  void checkFields(Object value, Bytes encoded, JsonMapping.Reader<?> reader, List<Field> fields) {
    Object copy = read(encoded, reader);
    var comparison = new ValueComparison(this::layoutOf);
    if (copy == null || copy.getClass() != value.getClass()) {
      require(comparison.differenceOf(value, copy));
    } else {
      fields.forEach(field -> require(comparison.differenceIn(field, value, copy)));
    }
  }

  ValueComparison.Layout layoutOf(Class<?> type) {
    ValueComparison.Layout layout = layouts.get(type);
    if (layout == null) {
      // Compilers and proxies put a dollar sign into the names of their own fields.
      List<Field> fields =
          JavaTypes.fieldsOf(type).stream()
              .filter(field -> !field.getName().contains("$"))
              .filter(field -> !JavaTypes.isJdk(field.getDeclaringClass()))
              .filter(field -> !isHidden.test(field, type) && JavaTypes.open(field))
              .toList();
      layout = new ValueComparison.Layout(fields, members.apply(type));
      layouts.put(type, layout);
    }
    return layout;
  }

  private static @Nullable Object read(Bytes encoded, JsonMapping.Reader<?> reader) {
    try {
      return reader.read(encoded);
    } catch (IOException | RuntimeException e) {
      throw new ChangedValueException("it cannot be read back: " + JsonErrors.describe(e), e);
    }
  }

  private void require(@Nullable String difference) {
    if (difference != null) {
      throw new ChangedValueException(
          "it would not arrive unchanged: "
              + (difference.startsWith(":")
                  ? difference.substring(2) + "; use a codec for its own class"
                  : "field " + difference.replaceFirst("^\\.", "") + "; " + remedy));
    }
  }
}
