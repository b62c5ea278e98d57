package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonLocation;
import com.fasterxml.jackson.core.JsonParseException;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadFeature;
import io.kaiku.app.cli.OptionDefaults;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.node.config.NumberParser;
import io.kaiku.node.config.TimeParser;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.eclipse.jetty.util.UrlEncoded;
import org.jspecify.annotations.Nullable;

/**
 * The parameters of a request, from its query and from a form or JSON object in its body. Invalid
 * input causes an {@link IllegalArgumentException}. Immutable.
 */
final class HttpParameters {
  static final HttpParameters NONE = new HttpParameters();

  private static final JsonFactory JSON =
      JsonFactory.builder().enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION).build();

  private static final Pattern FORM = Pattern.compile("[\\p{L}\\p{N}_%&]");

  /** The ends of Jackson's messages that concern its own settings. */
  private static final Pattern PARSER_DETAILS =
      Pattern.compile("( \\((start marker|for \\w+ starting|not recognized)|: enable `).*");

  private final Map<String, List<String>> values = new LinkedHashMap<>();

  /** The fields of a JSON object that are null or an empty array. */
  private final Set<String> blanks = new LinkedHashSet<>();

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
    String text = textOf(body);
    String content = text.strip();
    if (content.startsWith("{")) {
      result.addJson(text);
    } else if (!content.isEmpty() && !FORM.matcher(content).lookingAt()) {
      throw new IllegalArgumentException(
          "the body is neither a form nor a JSON object, and begins with "
              + (content.startsWith("```")
                  ? "a code fence"
                  : Character.toString(content.codePointAt(0))));
    } else if (!content.equals("null")) {
      result.addForm("the body", content);
    }
    return result;
  }

  /** Decodes a body that must be text, and removes its byte order mark. */
  static String textOf(byte[] body) {
    try {
      String text = Bytes.wrap(body).strictUtf8();
      if (text.contains("\0")) {
        throw new IllegalArgumentException(
            "the body has zero bytes, as UTF-16 has; send it in UTF-8");
      }
      return text.replaceFirst("^\uFEFF", "");
    } catch (MalformedException e) {
      throw new IllegalArgumentException("the body is not UTF-8; convert it to UTF-8", e);
    }
  }

  private void addForm(String source, String text) {
    try {
      UrlEncoded.decodeTo(text, this::add, UTF_8);
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(source + " is not percent-encoded UTF-8", e);
    }
  }

  /** Reads tokens instead of a tree, which would round the numbers. */
  private void addJson(String object) {
    try (JsonParser parser = JSON.createParser(object)) {
      parser.nextToken();
      for (String name = parser.nextFieldName(); name != null; name = parser.nextFieldName()) {
        addField(name, parser);
      }
      if (parser.nextToken() != null) {
        throw new JsonParseException(parser, "another value follows the object");
      }
    } catch (JsonProcessingException e) {
      JsonLocation at = e.getLocation();
      throw new IllegalArgumentException(
          "the body is not valid JSON"
              + (at == null ? "" : " at line " + at.getLineNr() + ", column " + at.getColumnNr())
              + ": "
              + PARSER_DETAILS.matcher(e.getOriginalMessage()).replaceFirst(""),
          e);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void addField(String name, JsonParser parser) throws IOException {
    if (parser.nextToken() == JsonToken.START_ARRAY) {
      while (parser.nextToken() != JsonToken.END_ARRAY) {
        addValue(name, parser);
      }
    } else {
      addValue(name, parser);
    }
    if (!values.containsKey(name)) {
      blanks.add(name);
    }
  }

  private void addValue(String name, JsonParser parser) throws IOException {
    if (!parser.currentToken().isScalarValue()) {
      throw new IllegalArgumentException(
          name + " must be a string, a number, a boolean or an array of these");
    } else if (!parser.hasToken(JsonToken.VALUE_NULL)) {
      add(name, parser.getText());
    }
  }

  void add(String name, String value) {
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

  /** Returns the fields of a JSON object that have no value. */
  Set<String> blanks() {
    return blanks;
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
    long value = parse(name, min + " to " + max, NumberParser::wholeNumber).orElseThrow();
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
