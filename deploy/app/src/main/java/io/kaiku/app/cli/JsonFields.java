package io.kaiku.app.cli;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The fields of one JSON object, in the order in which they were put. */
public final class JsonFields {
  private static final JsonMapper JSON = new JsonMapper();

  private final Map<String, @Nullable Object> values = new LinkedHashMap<>();

  private JsonFields() {}

  /** An object with no event name. */
  public static JsonFields document() {
    return new JsonFields();
  }

  public static JsonFields event(String name) {
    return new JsonFields().put("event", name);
  }

  /** Puts a number, a text, a flag, a list, other fields, or null. */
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

  /** The object on one line. */
  public String json() {
    try {
      return JSON.writeValueAsString(values);
    } catch (JsonProcessingException e) {
      throw new IllegalStateException("the output is not JSON: " + values, e);
    }
  }
}
