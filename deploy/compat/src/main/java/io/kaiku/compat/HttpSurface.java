package io.kaiku.compat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;
import java.util.Locale;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * The routes of the admin server, with their query parameters and the fields of their JSON
 * responses. They are read from its OpenAPI description, which {@code AdminTest} compares with the
 * running server.
 */
final class HttpSurface implements Surface {
  static final String DESCRIPTION = "io/kaiku/app/admin/openapi.json";

  @Override
  public String name() {
    return "http";
  }

  @Override
  public List<String> describe(Build build) throws IOException {
    JsonNode api;
    try (var loader = build.newClassLoader();
        InputStream in = loader.getResourceAsStream(DESCRIPTION)) {
      if (in == null) {
        // The first release has no OpenAPI description, and serves only this route.
        return List.of("GET /metrics");
      }
      api = new ObjectMapper().readTree(in);
    }
    SortedSet<String> lines = new TreeSet<>();
    for (var path : api.path("paths").properties()) {
      for (var operation : path.getValue().properties()) {
        String route =
            operation.getKey().toUpperCase(Locale.ROOT)
                + " "
                + path.getKey().replaceAll("\\{\\w+}", "{}");
        lines.add(route);
        for (JsonNode parameter : operation.getValue().path("parameters")) {
          if (parameter.path("in").asText().equals("query")) {
            lines.add(route + " ?" + parameter.path("name").asText());
          }
        }
        for (var response : operation.getValue().path("responses").properties()) {
          JsonNode content = resolve(api, response.getValue()).path("content");
          JsonNode schema = content.path("application/json").path("schema");
          addFields(api, schema, route + " " + response.getKey() + " ", lines);
        }
      }
    }
    return List.copyOf(lines);
  }

  private static void addFields(
      JsonNode api, JsonNode reference, String prefix, SortedSet<String> lines) {
    JsonNode schema = resolve(api, reference);
    if (schema.has("items")) {
      addFields(api, schema.path("items"), prefix + "[]", lines);
    }
    for (var field : schema.path("properties").properties()) {
      String path = prefix + "." + field.getKey();
      lines.add((path + " " + resolve(api, field.getValue()).path("type").asText()).strip());
      addFields(api, field.getValue(), path, lines);
    }
  }

  private static JsonNode resolve(JsonNode api, JsonNode node) {
    return node.has("$ref") ? api.at(node.path("$ref").asText().substring(1)) : node;
  }
}
