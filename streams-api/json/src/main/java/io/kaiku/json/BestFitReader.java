package io.kaiku.json;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.lang.reflect.Type;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Reads JSON that either of two mappers has written. Thread-safe.
 *
 * <p>The wrong mapper need not fail: it ignores {@code order_id}, and leaves {@code orderId} null.
 * So a result is written again and compared with the input, and the mapper that preserves more of
 * the input wins. If both mappers give a type the same properties, this happens only after the
 * preferred one has failed.
 */
public final class BestFitReader implements JsonMapping.Reader<Object> {
  private final Side preferred;
  private final Side other;
  private final boolean sameProperties;
  private final PropertyComparison properties;

  public BestFitReader(Type type, JsonMapping preferred, JsonMapping other) {
    this.preferred = Side.of(preferred, type);
    this.other = Side.of(other, type);
    this.properties = PropertyComparison.of(type, preferred, other);
    this.sameProperties = properties.isSame();
  }

  @Override
  public @Nullable Object read(Bytes json) throws IOException {
    Object first;
    try {
      first = preferred.reader.read(json);
    } catch (IOException | RuntimeException failure) {
      Object second = other.tryRead(json);
      if (second == null || !replacesFailure(json, second)) {
        throw failure;
      }
      return second;
    }
    if (sameProperties || first == null) {
      return first;
    }
    Bytes rewritten = preferred.tryWrite(first);
    if (rewritten.isEmpty() || rewritten.equals(json)) {
      return first;
    }
    Object second;
    try {
      second = other.reader.read(json);
    } catch (IOException | RuntimeException failure) {
      if (hasNamesOfOther(json) && new Fit(parse(json), rewritten).dropped > 0) {
        throw failure;
      }
      return first;
    }
    if (second == null || (first instanceof Record && first.equals(second))) {
      return first;
    }
    JsonNode input = parse(json);
    return new Fit(input, other.tryWrite(second)).isBetterThan(new Fit(input, rewritten))
        ? second
        : first;
  }

  /** Rejects a result that the other mapper has reached by ignoring the invalid field. */
  private boolean replacesFailure(Bytes json, Object value) throws IOException {
    JsonNode input = parse(json);
    var fit = new Fit(input, other.tryWrite(value));
    return fit.nulled == 0
        && (sameProperties
            || fit.dropped == 0
            || fit.kept > new Fit(input, preferred.tryWrite(value)).kept);
  }

  /** Returns whether the input has more of the names that only the other mapper uses. */
  private boolean hasNamesOfOther(Bytes json) throws IOException {
    int balance = 0;
    try (JsonParser parser =
        Jackson2Mapping.DEFAULT_MAPPER.createParser(json.array(), json.offset(), json.size())) {
      while (parser.nextToken() != null) {
        if (parser.hasToken(JsonToken.FIELD_NAME)) {
          balance += properties.vote(parser.currentName());
        }
      }
    }
    return balance < 0;
  }

  private static JsonNode parse(Bytes json) throws IOException {
    return Jackson2Mapping.DEFAULT_MAPPER.readTree(json.array(), json.offset(), json.size());
  }

  /** The reader and the writer of one mapper, which may not support the type. */
  private record Side(JsonMapping.Reader<Object> reader, JsonMapping.Writer<Object> writer) {
    static Side of(JsonMapping mapping, Type type) {
      try {
        return new Side(mapping.reader(type), mapping.writer(type));
      } catch (RuntimeException unsupported) {
        return new Side(
            json -> mapping.reader(type).read(json), value -> mapping.writer(type).write(value));
      }
    }

    @Nullable Object tryRead(Bytes json) {
      try {
        return reader.read(json);
      } catch (IOException | RuntimeException e) {
        return null;
      }
    }

    Bytes tryWrite(Object value) {
      try {
        return Bytes.wrap(writer.write(value));
      } catch (IOException | RuntimeException e) {
        return Bytes.EMPTY;
      }
    }
  }

  /** Counts what has become of the names and values of the input after reading and writing it. */
  private static final class Fit {
    int kept;
    int dropped;
    int nulled;
    int added;

    Fit(JsonNode input, Bytes output) throws IOException {
      compare(input, parse(output));
    }

    /**
     * Prefers the result that keeps more of the input, and then the one that adds less. The tie
     * occurs with a class that collects unknown properties: neither mapper drops any, but the wrong
     * one adds its own names.
     */
    boolean isBetterThan(Fit rival) {
      return kept > rival.kept || (kept == rival.kept && dropped == 0 && added < rival.added);
    }

    private void compare(JsonNode input, JsonNode output) {
      if (output.isMissingNode()) {
        dropped++;
      } else if (output.isNull() && !input.isNull()) {
        nulled++;
      } else if (input.isObject() && output.isObject()) {
        added += output.size();
        for (Map.Entry<String, JsonNode> property : input.properties()) {
          if (output.has(property.getKey())) {
            kept++;
            added--;
          }
          compare(property.getValue(), output.path(property.getKey()));
        }
      } else if (input.isArray() && output.isArray()) {
        for (int i = 0; i < input.size(); i++) {
          compare(input.get(i), output.path(i));
        }
      } else if (input.equals(output)) {
        kept++;
      }
    }
  }
}
