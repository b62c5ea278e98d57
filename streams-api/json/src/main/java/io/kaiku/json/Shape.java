package io.kaiku.json;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import io.kaiku.json.Difference.Degree;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The structure of a JSON value, by which peers compare their types. Names of classes and packages
 * do not make two shapes differ, nor do properties that only one side adds. What is unknown matches
 * everything, including the forms that a later release may add.
 *
 * @param json the form on the wire, which deploy/docs/reference/protocols.md specifies; it is never
 *     modified
 */
public record Shape(JsonNode json) {
  /** The shape of a value whose structure is unknown. */
  public static final Shape ANY = new Shape(TextNode.valueOf(""));

  /** The most levels of objects and containers in a shape. */
  public static final int MAX_DEPTH = 4;

  static final Shape STRING = new Shape(TextNode.valueOf("string"));
  static final Shape NUMBER = new Shape(TextNode.valueOf("number"));
  static final Shape BOOLEAN = new Shape(TextNode.valueOf("boolean"));

  private static final String PROPERTIES = "properties";
  private static final String ITEMS = "items";
  private static final String VALUES = "values";
  private static final String DERIVED = "derived";
  private static final String CLASS = "class";
  private static final String SIMPLE_NAME = "name";
  private static final String ANY_CASE = "anyCase";
  private static final int MAX_NAMES_CHARS = 80;

  /** The direction of a codec. A class can write other properties than it reads. */
  public enum Use {
    WRITE,
    READ
  }

  static Shape array(Shape items) {
    return new Shape(newNode().set(ITEMS, items.json));
  }

  static Shape map(Shape values) {
    return new Shape(newNode().set(VALUES, values.json));
  }

  /**
   * Returns the shape of an object.
   *
   * @param derived the properties that a class writes but does not read, such as computed ones
   * @param anyCase whether the names may also have another naming convention
   */
  static Shape object(
      @Nullable Class<?> type,
      Map<String, Shape> properties,
      Set<String> derived,
      boolean anyCase) {
    ObjectNode node = newNode();
    if (type != null) {
      node.put(CLASS, type.getName().hashCode()).put(SIMPLE_NAME, type.getSimpleName().hashCode());
    }
    if (anyCase) {
      node.put(ANY_CASE, true);
    }
    derived.forEach(name -> node.withObjectProperty(DERIVED).put(withoutCase(name), true));
    ObjectNode members = node.putObject(PROPERTIES);
    properties.forEach((name, shape) -> members.set(name, shape.json));
    return new Shape(node);
  }

  /** Returns a copy with at most this many levels. */
  public Shape limit(int depth) {
    if (!json.isObject()) {
      return this;
    }
    if (depth == 0) {
      return ANY;
    }
    if (!json.has(PROPERTIES)) {
      return json.has(ITEMS)
          ? array(part(ITEMS).limit(depth - 1))
          : map(part(VALUES).limit(depth - 1));
    }
    ObjectNode copy = newNode().setAll((ObjectNode) json);
    ObjectNode members = copy.putObject(PROPERTIES);
    json.path(PROPERTIES)
        .fieldNames()
        .forEachRemaining(name -> members.set(name, property(name).limit(depth - 1).json));
    return new Shape(copy);
  }

  /** Returns how a reader disagrees with this shape of a writer, or null if it does not. */
  public @Nullable Difference readAs(Shape reader) {
    String written = kind();
    String read = reader.kind();
    if (written.isEmpty() || read.isEmpty()) {
      return null;
    }
    if (!written.equals(read)) {
      // Jackson converts between strings, numbers and booleans where it can.
      return new Difference(
          written + " is read as " + read,
          json.isObject() || reader.json.isObject() ? Degree.UNRELATED : Degree.VERSIONS);
    }
    if (json.has(PROPERTIES) && reader.json.has(PROPERTIES)) {
      return compareProperties(reader);
    }
    String content = json.has(ITEMS) ? ITEMS : VALUES;
    return part(content).readAs(reader.part(content));
  }

  /**
   * Returns whether two sets of names are too different for two versions: they share at most half
   * of the smaller one. One common name, such as {@code id}, is usual for unrelated types.
   */
  public static boolean areUnrelated(Set<String> first, Set<String> second) {
    int smaller = Math.min(first.size(), second.size());
    return smaller > 0 && 2 * first.stream().filter(second::contains).count() <= smaller;
  }

  /** Returns a name without what distinguishes camel, snake and kebab case. */
  static String withoutCase(String name) {
    return name.replace("_", "").replace("-", "").toLowerCase(Locale.ROOT);
  }

  private @Nullable Difference compareProperties(Shape reader) {
    boolean anyCase = json.has(ANY_CASE) || reader.json.has(ANY_CASE);
    Map<String, String> written = names(anyCase);
    Map<String, String> read = reader.names(anyCase);
    List<String> ignored =
        onlyIn(written, read).stream()
            .filter(name -> !reader.json.path(DERIVED).has(withoutCase(name)))
            .toList();
    List<String> missing = onlyIn(read, written);
    if (!ignored.isEmpty() && !missing.isEmpty()) {
      return new Difference(
          "the receiver expects the properties "
              + JsonErrors.shorten(missing.toString(), MAX_NAMES_CHARS)
              + ", but gets "
              + JsonErrors.shorten(ignored.toString(), MAX_NAMES_CHARS),
          degreeFor(reader, ignored, missing));
    }
    for (var name : read.entrySet()) {
      String source = written.get(name.getKey());
      Difference nested =
          source == null
              ? null
              : Difference.in(
                  name.getValue(), property(source).readAs(reader.property(name.getValue())));
      if (nested != null) {
        return nested.asRelated();
      }
    }
    return null;
  }

  /**
   * Few common properties do not make two objects unrelated, because a reader may use only those,
   * and leave its others null. A number that is missing looks like a real zero.
   */
  private Degree degreeFor(Shape reader, List<String> ignored, List<String> missing) {
    Set<String> written = names(true).keySet();
    Set<String> read = reader.names(true).keySet();
    if (hasSame(CLASS, reader) || !areUnrelated(written, read)) {
      return Degree.VERSIONS;
    }
    boolean mayBeRenamed = hasSame(SIMPLE_NAME, reader) && hasNumberAmong(ignored);
    return Collections.disjoint(written, read) || (reader.hasNumberAmong(missing) && !mayBeRenamed)
        ? Degree.UNRELATED
        : Degree.DISTANT;
  }

  private boolean hasSame(String key, Shape other) {
    return json.has(key) && json.get(key).equals(other.json.get(key));
  }

  private boolean hasNumberAmong(List<String> properties) {
    return properties.stream().map(this::property).anyMatch(NUMBER::equals);
  }

  /** Returns the names of the properties, by the form in which they are compared. */
  private Map<String, String> names(boolean anyCase) {
    Map<String, String> names = new TreeMap<>();
    json.path(PROPERTIES)
        .fieldNames()
        .forEachRemaining(name -> names.put(anyCase ? withoutCase(name) : name, name));
    return names;
  }

  private static List<String> onlyIn(Map<String, String> names, Map<String, String> others) {
    return names.entrySet().stream()
        .filter(name -> !others.containsKey(name.getKey()))
        .map(Map.Entry::getValue)
        .toList();
  }

  /** Returns the kind of value as it appears in a message, or an empty string if it is unknown. */
  private String kind() {
    if (json.has(PROPERTIES) || json.has(VALUES)) {
      return "an object";
    }
    if (json.has(ITEMS)) {
      return "an array";
    }
    return equals(STRING) || equals(NUMBER) || equals(BOOLEAN) ? "a " + json.asText() : "";
  }

  private Shape part(String name) {
    return new Shape(json.path(name));
  }

  private Shape property(String name) {
    return part(PROPERTIES).part(name);
  }

  private static ObjectNode newNode() {
    return JsonNodeFactory.instance.objectNode();
  }
}
