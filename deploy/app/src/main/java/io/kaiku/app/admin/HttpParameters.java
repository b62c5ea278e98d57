package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.StreamReadFeature;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.app.cli.OptionDefaults;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.streams.internal.TimeParser;
import java.io.IOException;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Function;
import org.eclipse.jetty.util.UrlEncoded;
import org.jspecify.annotations.Nullable;

/**
 * The parameters of a request, from its query and from a form or JSON object in its body. Invalid
 * input causes an {@link IllegalArgumentException}. Immutable.
 */
final class HttpParameters {
  static final HttpParameters NONE = new HttpParameters();

  private static final JsonMapper JSON =
      JsonMapper.builder()
          .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
          .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
          .build();

  private final Map<String, List<String>> values = new LinkedHashMap<>();

  /** The fields of a JSON object that are null or an empty array. */
  private final Set<String> blanks = new HashSet<>();

  private HttpParameters() {}

  static HttpParameters ofQuery(@Nullable String query) {
    var result = new HttpParameters();
    if (query != null) {
      result.addForm("the query", query);
    }
    return result;
  }

  /** Detects the format from the content, because {@code curl -d} labels JSON as a form. */
  static HttpParameters ofBody(byte[] body) {
    var result = new HttpParameters();
    try {
      String text = Bytes.wrap(body).strictUtf8().replaceFirst("^\uFEFF", "").strip();
      if (text.startsWith("{") || text.equals("null")) {
        JSON.readTree(text).forEachEntry(result::addJson);
      } else {
        result.addForm("the body", text);
      }
      return result;
    } catch (IOException | MalformedException e) {
      throw new IllegalArgumentException(
          "the body must be a form, or one JSON object without repeated fields, in UTF-8", e);
    }
  }

  private void addForm(String source, String text) {
    try {
      UrlEncoded.decodeTo(text, this::add, UTF_8);
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(source + " is not percent-encoded UTF-8", e);
    }
  }

  private void addJson(String name, JsonNode field) {
    for (JsonNode item : field.isArray() ? field : List.of(field)) {
      if (item.isContainerNode()) {
        throw new IllegalArgumentException(
            name + " must be a string, a number, a boolean or an array of these");
      }
      if (!item.isNull()) {
        add(name, item.asText());
      }
    }
    if (!values.containsKey(name)) {
      blanks.add(name);
    }
  }

  private void add(String name, String value) {
    values.computeIfAbsent(name, unused -> new ArrayList<>()).add(value);
  }

  /** Returns the parameters of both sources. */
  HttpParameters plus(HttpParameters other) {
    var result = new HttpParameters();
    for (var source : List.of(this, other)) {
      result.blanks.addAll(source.blanks);
      source.values.forEach((name, list) -> list.forEach(value -> result.add(name, value)));
    }
    return result;
  }

  /** Returns whether a JSON object has this field without a value. */
  boolean isBlank(String name) {
    return blanks.contains(name);
  }

  Set<String> names() {
    return values.keySet();
  }

  /** Returns the distinct values of a parameter. */
  List<String> all(String name) {
    return values.getOrDefault(name, List.of()).stream().distinct().toList();
  }

  /** Returns the value of a parameter that may have only one, or an empty string. */
  String single(String name) {
    var given = all(name);
    if (given.size() > 1) {
      throw repeated(name);
    }
    return given.isEmpty() ? "" : given.getFirst();
  }

  /** Returns the values of the parameter {@code header}, each as {@code NAME=VALUE}. */
  List<String> headers() {
    var seen = new HashSet<String>();
    for (String header : all("header")) {
      String name = header.split("=", 2)[0].toLowerCase(Locale.ROOT);
      if (!seen.add(name)) {
        throw repeated("header " + name);
      }
    }
    return all("header");
  }

  private static IllegalArgumentException repeated(String name) {
    return new IllegalArgumentException(
        "a request has only one " + name + "; give that parameter once");
  }

  /** Returns a boolean, which is true if the parameter is given without a value. */
  boolean flag(String name) {
    return switch (OptionDefaults.normalizeBoolean(single(name))) {
      case "" -> values.containsKey(name);
      case "true" -> true;
      case "false" -> false;
      default -> throw new IllegalArgumentException(name + " must be true or false");
    };
  }

  /** Returns a number within a range, if it is given. */
  OptionalLong number(String name, long min, long max) {
    if (!values.containsKey(name)) {
      return OptionalLong.empty();
    }
    String text = single(name);
    long value = text.matches("[0-9]{1,18}") ? Long.parseLong(text) : -1;
    if (value < min || value > max) {
      throw new IllegalArgumentException(name + " must be " + min + " to " + max);
    }
    return OptionalLong.of(value);
  }

  /** Returns a duration within a range, if it is given. A bare number is in milliseconds. */
  Optional<Duration> duration(String name, long minMs, long maxMs) {
    String range = minMs + " to " + maxMs + " ms";
    var value = parse(name, range, text -> TimeParser.duration(text, ChronoUnit.MILLIS));
    if (value.map(Duration::toMillis).filter(ms -> ms < minMs || ms > maxMs).isPresent()) {
      throw new IllegalArgumentException(name + " must be " + range);
    }
    return value;
  }

  /** Parses a parameter if it is given, and adds its name to the parser's error. */
  <T> Optional<T> parse(String name, String expected, Function<String, T> parser) {
    String text = single(name);
    try {
      return values.containsKey(name) ? Optional.of(parser.apply(text)) : Optional.empty();
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(name + " must be " + expected + ": " + e.getMessage(), e);
    }
  }
}
