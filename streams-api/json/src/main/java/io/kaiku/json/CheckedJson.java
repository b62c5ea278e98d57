package io.kaiku.json;

import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Creates the readers of a mapper, and writers that refuse a value which those readers would not
 * return unchanged. Its caches have one entry for each of the application's classes. Thread-safe.
 *
 * <p>The run-time class of a list or a generic record does not give the types of its contents,
 * which the receiver will declare. Each part of such a value is checked as its own class.
 */
public final class CheckedJson {
  /** Kaiku's own mapper, whose {@link LosslessTypes} need no check. */
  public static final CheckedJson DEFAULT =
      new CheckedJson(
          Jackson2Mapping.DEFAULT,
          type -> SealedTypes.rejectingSiblings(type, Jackson2Mapping.DEFAULT.reader(type)),
          LosslessTypes::inJson);

  private final JsonMapping mapping;
  private final Function<Type, JsonMapping.Reader<Object>> readers;
  private final Predicate<Type> isLossless;
  private final ReadBackCheck check;
  private final Map<Type, JsonMapping.Writer<Object>> partWriters = new ConcurrentHashMap<>();
  private final Map<Type, JsonMapping.Reader<Object>> partReaders = new ConcurrentHashMap<>();

  /** Creates the readers and writers of an application's mapper, which checks every value. */
  public CheckedJson(JsonMapping mapping, Function<Type, JsonMapping.Reader<Object>> readers) {
    this(mapping, readers, type -> false);
  }

  private CheckedJson(
      JsonMapping mapping,
      Function<Type, JsonMapping.Reader<Object>> readers,
      Predicate<Type> isLossless) {
    this.mapping = mapping;
    this.readers = readers;
    this.isLossless = isLossless;
    this.check = ReadBackCheck.ofJson(mapping);
  }

  @SuppressWarnings("unchecked") // The reader returns values of the type.
  public <T> JsonMapping.Reader<T> reader(Type type) {
    return (JsonMapping.Reader<T>) readers.apply(type);
  }

  /** Returns a writer that throws {@link ChangedValueException} for a value that would change. */
  public <T> JsonMapping.Writer<T> writer(Type type) {
    JsonMapping.Writer<T> writer = mapping.writer(type);
    if (isLossless.test(type)) {
      return writer;
    }
    JsonMapping.Reader<Object> reader = isErased(type) ? null : reader(type);
    return value -> {
      byte[] json = writer.write(value);
      // The codec of a sealed type does not know the type arguments of a generic subtype either.
      if (reader == null
          || (type instanceof Class<?> raw && raw.isSealed() && isErased(value.getClass()))) {
        checkParts(value, Bytes.wrap(json), type);
      } else {
        check.check(value, Bytes.wrap(json), reader);
      }
      return json;
    };
  }

  private static boolean isErased(Type type) {
    return type instanceof Class<?> raw
        && JavaTypes.isGeneric(raw)
        && !Modifier.isAbstract(raw.getModifiers());
  }

  private void checkParts(Object value, Bytes json, Type type) throws IOException {
    switch (value) {
      case Collection<?> items -> {
        for (Object item : items) {
          checkPart(item);
        }
      }
      case Map<?, ?> map -> {
        for (Map.Entry<?, ?> entry : map.entrySet()) {
          if (!(entry.getKey() instanceof String)) {
            partWriter(JavaTypes.mapWithKeys(entry.getKey()))
                .write(Collections.singletonMap(entry.getKey(), ""));
          }
          checkPart(entry.getValue());
        }
      }
      case Optional<?> optional -> checkPart(optional.orElse(null));
      default -> checkFields(value, json, type);
    }
  }

  private void checkFields(Object value, Bytes json, Type type) throws IOException {
    List<Field> declared = new ArrayList<>();
    boolean readable = hasReadableBounds(value.getClass());
    ValueComparison.Layout layout = check.layoutOf(value.getClass());
    for (Field field : layout.fields()) {
      if (!JavaTypes.hasVariable(field.getGenericType()) && readable) {
        declared.add(field);
      } else if (layout.mayBeWritten(field)) {
        checkPart(JavaTypes.read(field, value));
      } else if (JavaTypes.read(field, value) != null) {
        throw new ChangedValueException(
            "the field " + field.getName() + " is not written; give it a getter");
      }
    }
    if (readable) {
      check.checkFields(value, json, partReaders.computeIfAbsent(type, this::reader), declared);
    }
  }

  /** Returns whether a generic class can be read without its type arguments. */
  private static boolean hasReadableBounds(Class<?> type) {
    return Arrays.stream(type.getTypeParameters())
        .allMatch(variable -> variable.getBounds()[0] == Object.class);
  }

  private void checkPart(@Nullable Object part) throws IOException {
    if (part != null && !(part instanceof String)) {
      partWriter(SealedTypes.rootOf(JavaTypes.classOf(part))).write(part);
    }
  }

  private JsonMapping.Writer<Object> partWriter(Type type) {
    return partWriters.computeIfAbsent(type, this::writer);
  }
}
