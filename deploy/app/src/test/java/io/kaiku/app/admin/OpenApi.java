package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.testing.KaikuProcess;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.http.HttpResponse;
import java.util.Locale;

/** Checks responses against {@code openapi.json}. */
final class OpenApi {
  private static final JsonNode DESCRIPTION = load();

  private OpenApi() {}

  private static JsonNode load() {
    try (var in = AdminApi.class.getResourceAsStream("openapi.json")) {
      return KaikuProcess.json(new String(in.readAllBytes(), UTF_8));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Asserts that a response has the content type and the schema that are described for it. */
  static void check(HttpResponse<String> response) {
    var method = response.request().method().toLowerCase(Locale.ROOT);
    var path = response.uri().getRawPath();
    var responses =
        DESCRIPTION.path("paths").properties().stream()
            .filter(described -> path.matches(described.getKey().replaceAll("\\{\\w+}", "[^/]+")))
            .findFirst()
            .orElseThrow()
            .getValue()
            .path(method)
            .path("responses");
    var status = String.valueOf(response.statusCode());
    var content =
        resolved(responses.path(responses.has(status) ? status : "default")).path("content");

    assertThat(response.headers().firstValue("Content-Type").orElseThrow())
        .startsWith(content.fieldNames().next());
    var schema = content.elements().next().path("schema");
    if (!schema.isMissingNode()) {
      check(schema, KaikuProcess.json(response.body()), method + " " + path);
    }
  }

  /** Asserts that a route takes the parameters and the payload that are described for it. */
  static void check(HttpRoute route) {
    var operation =
        DESCRIPTION.path("paths").path(route.path()).path(route.method().toLowerCase(Locale.ROOT));

    assertThat(operation.path("parameters").valueStream().map(OpenApi::resolved))
        .as(route.path())
        .filteredOn(parameter -> parameter.path("in").asText().equals("query"))
        .extracting(parameter -> parameter.path("name").asText())
        .containsExactlyInAnyOrderElementsOf(route.parameters());
    assertThat(operation.has("requestBody"))
        .as(route.path())
        .isEqualTo(route.body() == HttpRoute.Body.PAYLOAD);
  }

  static void check(String schema, JsonNode value) {
    check(DESCRIPTION.path("components").path("schemas").path(schema), value, schema);
  }

  /**
   * Asserts that a value has the schema's required fields and no unknown one, with the right types.
   */
  private static void check(JsonNode given, JsonNode value, String where) {
    var schema = resolved(given);
    var type = schema.path("type");
    if (schema.has("anyOf")) {
      check(schema.path("anyOf").path(value.isNull() ? 1 : 0), value, where);
    } else if (schema.has("const")) {
      assertThat(value).as(where).isEqualTo(schema.path("const"));
    } else if (type.asText().equals("object")) {
      schema
          .path("required")
          .forEach(
              name -> assertThat(value.has(name.asText())).as("%s has %s", where, name).isTrue());
      for (var field : value.properties()) {
        var described = schema.path("properties").path(field.getKey());
        check(
            described.isMissingNode() ? schema.path("additionalProperties") : described,
            field.getValue(),
            where + "." + field.getKey());
      }
    } else if (type.asText().equals("array")) {
      assertThat(value.isArray()).as(where).isTrue();
      value.forEach(one -> check(schema.path("items"), one, where + "[]"));
    } else {
      var actual = value.isIntegralNumber() ? "integer" : value.getNodeType().toString();
      assertThat(type.toString()).as(where).containsIgnoringCase(actual);
    }
  }

  private static JsonNode resolved(JsonNode node) {
    var reference = node.path("$ref").asText();
    return reference.isEmpty() ? node : DESCRIPTION.at(reference.substring(1));
  }
}
