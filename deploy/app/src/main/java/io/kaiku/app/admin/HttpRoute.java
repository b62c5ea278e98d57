package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLDecoder;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * What answers one method at one path.
 *
 * @param path in which one segment may be a name in braces, which stands for any
 */
record HttpRoute(String method, String path, Scope scope, Consumer<HttpCall> endpoint) {

  /** What a route exposes, from which {@link AccessPolicy} derives the token that it needs. */
  enum Scope {
    /** Nothing about the network: health probes and the API description. */
    PUBLIC,
    /** Counters, with the names of topics and data centres. */
    METRICS,
    /** Peers, addresses and topics. */
    READ,
    /** Changes to the node, and its settings and logs. */
    ADMIN
  }

  /** Creates a route that has the scope READ for GET, and ADMIN for other methods. */
  HttpRoute(String method, String path, Consumer<HttpCall> endpoint) {
    this(method, path, method.equals("GET") ? Scope.READ : Scope.ADMIN, endpoint);
  }

  /** The segment that the name in braces stands for, or nothing; empty if the path is another. */
  Optional<String> match(String asked) {
    var mine = path.split("/", -1);
    var theirs = asked.split("/", -1);
    if (mine.length != theirs.length) {
      return Optional.empty();
    }
    var variable = "";
    for (int i = 0; i < mine.length; i++) {
      if (mine[i].startsWith("{") && !theirs[i].isEmpty()) {
        variable = URLDecoder.decode(theirs[i].replace("+", "%2B"), UTF_8);
      } else if (!mine[i].equals(theirs[i])) {
        return Optional.empty();
      }
    }
    return Optional.of(variable);
  }
}
