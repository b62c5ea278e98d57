package io.kaiku.compat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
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
      api = new ObjectMapper().readTree(Objects.requireNonNull(in, DESCRIPTION));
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

  /**
   * A route is shown if each fixed segment of its path is, because tables omit a common prefix. Its
   * parameters and fields are shown if their names are.
   */
  @Override
  public List<String> shown(List<String> released, UserDocs docs) {
    Set<String> words = docs.words("[\\w-]+");
    return released.stream()
        .filter(line -> words.containsAll(List.of(routeOf(line).split("[ /.{}]+"))))
        .filter(line -> line.equals(routeOf(line)) || words.contains(nameOf(line)))
        .toList();
  }

  @Override
  public List<Break> breaks(List<String> released, Build current) throws IOException {
    Set<String> offered = Set.copyOf(describe(current));
    return released.stream()
        .filter(line -> !offered.contains(line))
        .filter(line -> line.equals(routeOf(line)) || offered.contains(routeOf(line)))
        .map(line -> Break.removed(line, nameOf(line)))
        .toList();
  }

  private static String routeOf(String line) {
    return line.replaceFirst("(\\S+ \\S+).*", "$1");
  }

  /** Returns the name of the parameter or field in a line, or else its route. */
  private static String nameOf(String line) {
    return line.equals(routeOf(line)) ? line : line.replaceFirst(".*[?.](\\w+).*", "$1");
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
