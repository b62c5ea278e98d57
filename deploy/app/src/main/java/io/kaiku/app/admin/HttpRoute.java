package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import java.net.URLDecoder;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Maps an HTTP method and a path to an endpoint.
 *
 * @param path the path; a segment may be a parameter in braces, such as {@code {topic}}
 * @param parameters the names that the endpoint reads; {@link RequestReader} handles all others
 * @param permissions what a service needs for a call, or null if no service's token may make it
 */
record HttpRoute(
    String method,
    String path,
    Scope scope,
    List<String> parameters,
    Body body,
    @Nullable Function<HttpCall, List<Permission>> permissions,
    Consumer<HttpCall> endpoint) {

  /** What the body of a request means. */
  enum Body {
    /** A form or a JSON object, which is equivalent to the query. */
    PARAMETERS,
    /** Content that the endpoint reads. */
    PAYLOAD,
    /** Nothing, and a rejection would do more harm than ignoring it. */
    IGNORED
  }

  /** What a route exposes, from which {@link AdminAccess} derives the token that it needs. */
  enum Scope {
    /** Routes that reveal nothing about the network: health probes and the API description. */
    PUBLIC,
    /** Routes that expose counters, with the names of topics and data centres. */
    METRICS,
    /** Routes that expose peers, addresses and topics. */
    READ,
    /** Routes that change the node, or expose its events, settings and logs. */
    ADMIN
  }

  /** Creates a route that has the scope READ for GET, and ADMIN for other methods. */
  HttpRoute(String method, String path, Consumer<HttpCall> endpoint) {
    this(method, path, method.equals("GET") ? Scope.READ : Scope.ADMIN, endpoint);
  }

  /** Creates a route that takes neither parameters nor a payload. */
  HttpRoute(String method, String path, Scope scope, Consumer<HttpCall> endpoint) {
    this(method, path, scope, List.of(), Body.PARAMETERS, null, endpoint);
  }

  HttpRoute withParameters(String... names) {
    return new HttpRoute(method, path, scope, List.of(names), body, permissions, endpoint);
  }

  HttpRoute withBody(Body meaning) {
    return new HttpRoute(method, path, scope, parameters, meaning, permissions, endpoint);
  }

  /** Opens the route to the services that have a right for its first path parameter. */
  HttpRoute forServicesThatMay(Right right) {
    return forServices(call -> List.of(new Permission(right, call.variable())));
  }

  HttpRoute forServices(Function<HttpCall, List<Permission>> needed) {
    return new HttpRoute(method, path, scope, parameters, body, needed, endpoint);
  }

  boolean isGet() {
    return method.equals("GET");
  }

  /** Returns the names of the path parameters. */
  List<String> variables() {
    return Stream.of(path.split("/", -1))
        .filter(segment -> segment.startsWith("{"))
        .map(segment -> segment.substring(1, segment.length() - 1))
        .toList();
  }

  /**
   * Matches a request path. Returns the decoded path parameters, or empty if the path does not
   * match.
   */
  Optional<List<String>> match(String requestPath) {
    var expected = path.split("/", -1);
    var actual = requestPath.split("/", -1);
    if (expected.length != actual.length) {
      return Optional.empty();
    }
    var variables = new ArrayList<String>();
    for (int i = 0; i < expected.length; i++) {
      if (expected[i].startsWith("{") && !actual[i].isEmpty()) {
        variables.add(URLDecoder.decode(actual[i].replace("+", "%2B"), UTF_8));
      } else if (!expected[i].equals(actual[i])) {
        return Optional.empty();
      }
    }
    return Optional.of(variables);
  }
}
