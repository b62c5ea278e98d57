package io.kaiku.nats.server;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.kernel.bytes.Bytes;

/** Reads and creates the JSON of the NATS protocol. Thread-safe. */
final class Json {
  /** The time that nats-server sends for an unknown one. */
  static final String NO_TIME = "0001-01-01T00:00:00Z";

  private static final int MAX_BYTES = 64 << 10;
  private static final JsonMapper MAPPER = new JsonMapper();

  private Json() {}

  static ObjectNode object() {
    return MAPPER.createObjectNode();
  }

  /** Parses an object, or throws {@link ApiError}. Empty input stands for an empty object. */
  static ObjectNode parse(Bytes text) {
    if (text.size() > MAX_BYTES) {
      throw ApiError.invalid("the request exceeds " + MAX_BYTES + " bytes");
    }
    try {
      JsonNode value = MAPPER.readTree(text.utf8());
      if (value.isMissingNode() || value.isNull()) {
        return object();
      } else if (value instanceof ObjectNode given) {
        return given;
      }
      throw ApiError.invalid("the request is not a JSON object");
    } catch (JsonProcessingException e) {
      throw ApiError.invalid("the request is not JSON: " + e.getOriginalMessage(), e);
    }
  }

  static Bytes encode(JsonNode value) {
    return Bytes.utf8(value.toString());
  }

  /** Returns a whole number, which is 0 if it is absent or negative, as both mean the default. */
  static long positive(JsonNode object, String field) {
    return Math.max(0, number(object, field));
  }

  /** Returns a whole number, which is 0 if it is absent, or throws {@link ApiError}. */
  static long number(JsonNode object, String field) {
    JsonNode value = object.path(field);
    if (object.hasNonNull(field) && !(value.isNumber() && value.canConvertToLong())) {
      throw ApiError.invalid(field + " is not a whole number");
    }
    if (value.asLong() == 0 && value.decimalValue().signum() != 0) {
      throw ApiError.invalid(
          field + " is " + value + ", which would be rounded to 0; use a whole number");
    }
    return value.asLong();
  }

  /** Returns a duration that is given in nanoseconds, rounded up to milliseconds. */
  static long millis(JsonNode object, String field) {
    return Math.ceilDiv(positive(object, field), 1_000_000);
  }

  /** Returns whether a field has a value other than its default. */
  static boolean isSet(JsonNode object, String field) {
    JsonNode value = object.path(field);
    return value.asDouble() > 0
        || !value.isEmpty()
        || (value.isTextual() && !value.asText().isEmpty() && !value.asText().equals(NO_TIME));
  }
}
