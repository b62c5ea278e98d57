package io.kaiku.json;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Reads JSON with a library that Kaiku cannot configure. It writes each result again, and refuses
 * it if a number of the input has changed, or if a null has become a number or a boolean.
 */
public record ForeignReader<T>(JsonMapping.Reader<T> reader, JsonMapping.Writer<T> writer)
    implements JsonMapping.Reader<T> {
  private static final JsonMapping.Reader<JsonNode> TREES =
      Jackson2Mapping.DEFAULT.reader(JsonNode.class);
  private static final int MAX_PATH_CHARS = 200;

  @Override
  public @Nullable T read(Bytes json) throws IOException {
    T value = reader.read(json);
    Bytes rewritten = value == null ? json : Bytes.wrap(writer.write(value));
    if (!rewritten.equals(json)) {
      Map<String, Set<Object>> input = scalarsOf(json);
      scalarsOf(rewritten)
          .forEach(
              (path, output) -> {
                if (!input.getOrDefault(path, output).containsAll(output)) {
                  throw new ChangedValueException(
                      "the value at "
                          + (path.isEmpty() ? "/" : path)
                          + " changes when it is read; declare it with the sender's type");
                }
              });
    }
    return value;
  }

  private static Map<String, Set<Object>> scalarsOf(Bytes json) {
    Map<String, Set<Object>> found = new HashMap<>();
    try {
      collect("", Objects.requireNonNull(TREES.read(json)), found);
    } catch (IOException otherSyntax) {
      return Map.of(); // A library can accept more than standard JSON.
    }
    return found;
  }

  /**
   * Collects the numbers, booleans and nulls by their paths. The items of an array share one path,
   * because a set can be written in another order.
   */
  private static void collect(String path, JsonNode node, Map<String, Set<Object>> found) {
    if (node.isArray()) {
      node.forEach(item -> collect(path, item, found));
    } else if (node.isObject()) {
      node.properties()
          .forEach(
              property ->
                  collect(
                      JsonErrors.shorten(path + "/" + property.getKey(), MAX_PATH_CHARS),
                      property.getValue(),
                      found));
    } else if (!node.isTextual()) {
      found
          .computeIfAbsent(path, unused -> new HashSet<>())
          .add(node.isNumber() ? node.decimalValue().stripTrailingZeros() : node);
    }
  }
}
