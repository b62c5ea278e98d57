package io.kaiku.json;

import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.annotation.JsonTypeName;
import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.lang.reflect.Type;
import java.util.Arrays;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The convention for an application's sealed types: the property {@code @type} holds the simple
 * name of the subtype, as if the type had the annotation of this class.
 */
@JsonTypeInfo(use = JsonTypeInfo.Id.NAME)
public final class SealedTypes {
  public static final JsonTypeInfo.Value BY_NAME =
      JsonTypeInfo.Value.from(SealedTypes.class.getAnnotation(JsonTypeInfo.class));

  private static final JsonFactory PARSERS = new JsonFactory();

  private SealedTypes() {}

  /** Excludes the JDK's types, and enums, which are sealed if their constants have bodies. */
  public static boolean isSealed(Class<?> type) {
    return type.isSealed() && !type.isEnum() && !JavaTypes.isJdk(type);
  }

  /** Returns the outermost sealed type that permits a class, or else the class itself. */
  public static Class<?> rootOf(Class<?> type) {
    return JavaTypes.parentsOf(type)
        .filter(parent -> parent.isSealed() && !JavaTypes.isJdk(parent))
        .findFirst()
        .<Class<?>>map(SealedTypes::rootOf)
        .orElse(type);
  }

  /** Returns the subtypes that a type permits, directly or through other sealed types. */
  static Stream<Class<?>> subtypesOf(Class<?> type) {
    return type.isSealed() && !type.isEnum()
        ? Arrays.stream(type.getPermittedSubclasses())
            .flatMap(subtype -> Stream.concat(Stream.of(subtype), subtypesOf(subtype)))
            .distinct()
        : Stream.empty();
  }

  /**
   * Returns the permitted subtypes by their names in JSON.
   *
   * @throws IllegalArgumentException if two have the same name
   */
  public static Map<String, Class<?>> subtypesByName(Class<?> type) {
    Map<String, Class<?>> byName = new LinkedHashMap<>();
    for (Class<?> subtype : subtypesOf(type).toList()) {
      Class<?> other = byName.put(nameOf(subtype), subtype);
      if (other != null) {
        throw new IllegalArgumentException(
            other.getName()
                + " and "
                + subtype.getName()
                + " have the same name in JSON; rename one of them with @JsonTypeName");
      }
    }
    return byName;
  }

  public static String nameOf(Class<?> subtype) {
    JsonTypeName annotation = subtype.getAnnotation(JsonTypeName.class);
    return annotation == null ? subtype.getSimpleName() : annotation.value();
  }

  /** Returns the names of the types in a class's sealed hierarchy that are not its subtypes. */
  public static Set<String> siblingsOf(Class<?> type) {
    Class<?> root = rootOf(type);
    Set<String> siblings = new HashSet<>();
    if (root != type && !root.isAnnotationPresent(JsonSubTypes.class)) {
      subtypesOf(root).map(SealedTypes::nameOf).forEach(siblings::add);
      subtypesOf(root)
          .filter(type::isAssignableFrom)
          .map(SealedTypes::nameOf)
          .forEach(siblings::remove);
    }
    return siblings;
  }

  /**
   * Returns a reader that fails for another subtype, which Jackson would read with empty fields.
   */
  public static <T> JsonMapping.Reader<T> rejectingSiblings(
      Type type, JsonMapping.Reader<T> reader) {
    Class<?> raw = JavaTypes.resolve(type).getRawClass();
    Set<String> siblings = siblingsOf(raw);
    if (siblings.isEmpty()) {
      return reader;
    }
    return json -> {
      String name = nameIn(json);
      if (siblings.contains(name)) {
        throw new IOException(
            "its type is " + name + "; declare " + rootOf(raw).getName() + " to read all subtypes");
      }
      return reader.read(json);
    };
  }

  /** Returns the value of {@code @type} if that is the first property, or else an empty string. */
  public static String nameIn(Bytes json) {
    try (JsonParser parser = PARSERS.createParser(json.array(), json.offset(), json.size())) {
      return parser.nextToken() == JsonToken.START_OBJECT && "@type".equals(parser.nextFieldName())
          ? Objects.requireNonNullElse(parser.nextTextValue(), "")
          : "";
    } catch (IOException e) {
      return ""; // Decoding reports malformed input.
    }
  }

  /** Returns the only permitted enum that has a constant, or null if there are none or several. */
  public static @Nullable Class<?> enumWith(Class<?> sealed, String constant) {
    List<Class<?>> enums =
        subtypesOf(sealed)
            .filter(subtype -> subtype.isEnum() && constantsOf(subtype).anyMatch(constant::equals))
            .toList();
    return enums.size() == 1 ? enums.getFirst() : null;
  }

  static Stream<String> constantsOf(Class<?> type) {
    return Arrays.stream(type.getEnumConstants()).map(constant -> ((Enum<?>) constant).name());
  }
}
