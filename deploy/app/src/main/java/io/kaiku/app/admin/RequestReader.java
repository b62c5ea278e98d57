package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.app.admin.HttpRoute.Scope;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.net.URLEncoder;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.eclipse.jetty.http.HttpField;
import org.eclipse.jetty.http.HttpHeader;
import org.slf4j.LoggerFactory;

/**
 * Compares a request with what its route declares, before the endpoint runs. An unknown parameter
 * is rejected, and so is a header that asks for another meaning. Other standard headers that have
 * no effect are reported in a response header. Thread-safe.
 */
final class RequestReader {
  private static final String IGNORED_HEADER = "Kaiku-Ignored";
  private static final int MAX_IGNORED_CHARS = 500;

  /**
   * The size limit of a body with parameters. It has room for the IDs of all deliveries that one
   * consumer can have pending.
   */
  private static final int MAX_FORM_BYTES = 256 << 10;

  /** The query parameters that tools add: cache busters, request IDs and tracking tags. */
  private static final Pattern EXTRA =
      Pattern.compile(
          "(?i)[\\d.]*|_(?!method$).*|utm_.*|.*(cache|bust).*|cb|r|v|rnd|rand(om)?|nonce|pretty"
              + "|(request|trace|correlation)[_-]?id");

  /**
   * The headers that ask for something that no route does. They are not rejected, because the
   * receiver of a webhook cannot turn them off.
   */
  private static final Pattern UNAPPLIED_HEADER =
      Pattern.compile(
          "(x-)?idempotency-key|(ce|nats)-.*|range|prefer"
              + "|content-(md5|transfer-encoding)|(content-|repr-)?digest");

  /** The headers with which other systems state the ID of an event. */
  private static final Pattern ID_HEADER = Pattern.compile("(x-)?idempotency-key|nats-msg-id");

  private static final Pattern QUOTED = Pattern.compile("\"(.*)\"");
  private static final Pattern ESCAPES = Pattern.compile("(?:%\\p{XDigit}{2})++");

  /** The parameters that have no meaning if they are empty, as an unset variable makes them. */
  private static final List<String> NEED_A_VALUE =
      List.of("eventId", "from", "key", "event", "subscription");

  private final Set<HttpRoute> warned = ConcurrentHashMap.newKeySet();

  /** Returns the call with its parameters. Throws or fails with the reason for a rejection. */
  CompletionStage<HttpCall> read(HttpRoute route, HttpCall call) {
    if (route.scope() == Scope.PUBLIC || route.scope() == Scope.METRICS) {
      // Rejecting a probe would restart the node.
      return CompletableFuture.completedStage(call);
    }
    Set<String> ignored = new LinkedHashSet<>();
    var query = HttpParameters.ofQuery(call.request().getHttpURI().getQuery());
    for (HttpField header : call.request().getHeaders()) {
      if (!applyHeader(route, header, query)) {
        checkHeader(route, header, ignored);
      }
    }
    BodyEncoding.check(
        hasBody(call) ? route.body() : HttpRoute.Body.IGNORED,
        call,
        route.parameters().contains("header") ? query.headers() : List.of(),
        ignored);
    query.names().stream()
        .filter(name -> !EXTRA.matcher(name).matches())
        .forEach(name -> checkParameter(route, call, name, query));
    return parametersInBody(route, call, ignored)
        .thenApply(
            body -> {
              body.names().forEach(name -> checkParameter(route, call, name, body));
              HttpParameters all = query.plus(body);
              body.blanks().stream()
                  .filter(name -> !route.parameters().contains(name))
                  .forEach(ignored::add);
              NEED_A_VALUE.stream()
                  .filter(name -> all.all(name).equals(List.of("")))
                  .forEach(name -> onEmpty(route, name, ignored));
              report(route, call, ignored);
              return call.with(all);
            });
  }

  /** Rejects an empty parameter of a request that changes something. */
  private static void onEmpty(HttpRoute route, String name, Set<String> ignored) {
    // Consuming a subscription also creates it.
    boolean changes = !route.isGet() || route.parameters().contains("origins");
    if (changes && route.parameters().contains(name)) {
      throw new IllegalArgumentException(
          "the parameter " + name + " is empty; give it a value, or omit it");
    }
    ignored.add(name);
  }

  /**
   * Adds the ID or the CloudEvents attribute in a header to the parameters of a route that
   * publishes, unless they already have it.
   *
   * @return whether the header has been applied
   */
  private static boolean applyHeader(HttpRoute route, HttpField header, HttpParameters query) {
    String name = header.getLowerCaseName();
    if (header.getValue().isEmpty()) {
      return false;
    } else if (route.parameters().contains("eventId")
        && ID_HEADER.matcher(name).matches()
        && query.all("eventId").isEmpty()) {
      query.add("eventId", header.getValue());
      return true;
    } else if (route.parameters().contains("header")
        && name.startsWith("ce-")
        && query.headers().stream()
            .noneMatch(given -> given.toLowerCase(Locale.ROOT).startsWith(name + "="))) {
      query.add("header", name + "=" + attributeIn(header));
      return true;
    }
    return false;
  }

  /**
   * Decodes a header as the HTTP binding of CloudEvents specifies in section 3.1.3.2. A percent
   * sign that begins no escape stays, because not all senders encode.
   */
  private static String attributeIn(HttpField header) {
    Matcher quoted = QUOTED.matcher(header.getValue());
    String text =
        quoted.matches() ? quoted.group(1).replaceAll("\\\\(.)", "$1") : header.getValue();
    var decoded = new StringBuilder();
    Matcher run = ESCAPES.matcher(text);
    try {
      while (run.find()) {
        run.appendReplacement(decoded, "");
        decoded.append(Bytes.fromHex(run.group().replace("%", "")).strictUtf8());
      }
      return run.appendTail(decoded).toString();
    } catch (MalformedException e) {
      throw new IllegalArgumentException(
          "the header " + header.getName() + " is not percent-encoded UTF-8", e);
    }
  }

  private static CompletionStage<HttpParameters> parametersInBody(
      HttpRoute route, HttpCall call, Set<String> ignored) {
    if (hasBody(call) && route.body() == HttpRoute.Body.PARAMETERS) {
      return call.body(MAX_FORM_BYTES).thenApply(HttpParameters::ofBody);
    }
    if (hasBody(call) && route.body() == HttpRoute.Body.IGNORED) {
      ignored.add("body");
    }
    return CompletableFuture.completedStage(HttpParameters.NONE);
  }

  private static boolean hasBody(HttpCall call) {
    return call.request().getLength() > 0
        || call.request().getHeaders().contains(HttpHeader.TRANSFER_ENCODING);
  }

  private static void checkParameter(
      HttpRoute route, HttpCall call, String name, HttpParameters source) {
    int variable = route.variables().indexOf(name);
    boolean repeatsPath =
        variable >= 0 && source.all(name).equals(List.of(call.variable(variable)));
    if (!repeatsPath && !route.parameters().contains(name)) {
      throw new IllegalArgumentException(
          "unknown parameter "
              + name
              + "; this route takes "
              + (route.parameters().isEmpty() ? "none" : String.join(", ", route.parameters())));
    }
  }

  /** Checks the headers with a known meaning. Clients and proxies add any number of others. */
  private static void checkHeader(HttpRoute route, HttpField header, Set<String> ignored) {
    String name = header.getLowerCaseName();
    String value = header.getValue().toLowerCase(Locale.ROOT);
    if (value.isEmpty()) {
      return;
    }
    if (!route.isGet() && route.variables().contains("key") && name.matches("if-(none-)?match")) {
      return; // These are the conditions of a table's writes.
    }
    switch (name) {
      case "if-match", "if-none-match", "if-unmodified-since", "content-range" -> {
        // Creating a subscription never changes one that exists.
        if (name.equals("if-none-match") && route.method().equals("PUT")) {
          ignored.add(name);
        } else {
          require(route.isGet(), header, "changes are neither conditional nor partial");
          // Caches add If-None-Match, and a complete response satisfies it.
          if (!name.equals("if-none-match")) {
            ignored.add(name);
          }
        }
      }
      case "x-http-method-override", "x-http-method", "x-method-override" ->
          require(value.equalsIgnoreCase(route.method()), header, "use the method itself");
      case "last-event-id" -> {
        require(
            !route.parameters().contains("follow"),
            header,
            "start a replay with the parameter from");
        ignored.add(name);
      }
      default -> {
        require(!name.matches("(x-)?kaiku-.*"), header, "use a parameter");
        if (UNAPPLIED_HEADER.matcher(name).matches()) {
          ignored.add(name);
        }
      }
    }
  }

  private static void require(boolean harmless, HttpField header, String remedy) {
    if (!harmless) {
      throw new IllegalArgumentException(
          "the header " + header.getName() + " is not supported; " + remedy);
    }
  }

  private void report(HttpRoute route, HttpCall call, Set<String> ignored) {
    if (ignored.isEmpty()) {
      return;
    }
    String all =
        ignored.stream()
            .map(name -> URLEncoder.encode(name, UTF_8))
            .collect(Collectors.joining(", "));
    String names = all.substring(0, Math.min(all.length(), MAX_IGNORED_CHARS));
    call.response().getHeaders().put(IGNORED_HEADER, names);
    if (warned.add(route)) {
      LoggerFactory.getLogger(RequestReader.class)
          .warn(
              "{} {} ignores these parts of a request: {}. Further cases are reported only in the"
                  + " response header {}",
              route.method(),
              route.path(),
              names,
              IGNORED_HEADER);
    }
  }
}
