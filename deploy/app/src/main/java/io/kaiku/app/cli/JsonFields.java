package io.kaiku.app.cli;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Builds a JSON object whose fields keep their insertion order. */
public final class JsonFields {
  private static final JsonMapper JSON = new JsonMapper();

  private final Map<String, @Nullable Object> values = new LinkedHashMap<>();

  private JsonFields() {}

  /** Returns an empty object, without an {@code event} field. */
  public static JsonFields document() {
    return new JsonFields();
  }

  public static JsonFields event(String name) {
    return new JsonFields().put("event", name);
  }

  /** Adds all fields of a JSON object. */
  public JsonFields putAll(JsonNode object) {
    object.forEachEntry(values::put);
    return this;
  }

  /** Adds a number, string, boolean, list, nested object or null. */
  public JsonFields put(String name, @Nullable Object value) {
    values.put(name, plain(value));
    return this;
  }

  private static @Nullable Object plain(@Nullable Object value) {
    return switch (value) {
      case JsonFields fields -> fields.values;
      case List<?> list -> list.stream().map(JsonFields::plain).toList();
      case null, default -> value;
    };
  }

  /** Serialises the object on a single line. */
  public String json() {
    try {
      return JSON.writeValueAsString(values);
    } catch (JsonProcessingException e) {
      throw new IllegalStateException("cannot serialise as JSON: " + values, e);
    }
  }
}
