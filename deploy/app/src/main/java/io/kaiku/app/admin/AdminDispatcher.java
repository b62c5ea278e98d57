package io.kaiku.app.admin;

import java.net.InetSocketAddress;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.server.Handler;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.util.Callback;

/**
 * Adds security headers, checks the Host header and the token, and dispatches to the matching
 * route.
 */
final class AdminDispatcher extends Handler.Abstract.NonBlocking {
  private final String boundHost;
  private final AdminAccess policy;
  private final ServiceTokens services;
  private final boolean needsTls;
  private final List<HttpRoute> routes;
  private final RequestReader reader;

  AdminDispatcher(
      String boundHost,
      AdminAccess policy,
      ServiceTokens services,
      boolean needsTls,
      List<HttpRoute> routes) {
    this.boundHost = boundHost;
    this.policy = policy;
    this.services = services;
    this.needsTls = needsTls;
    this.routes = routes;
    this.reader = new RequestReader();
  }

  @Override
  public boolean handle(Request request, Response response, Callback callback) {
    response
        .getHeaders()
        .put(
            "Content-Security-Policy",
            "default-src 'self'; base-uri 'none'; frame-ancestors 'none'")
        .put("Cross-Origin-Resource-Policy", "same-origin")
        .put("Referrer-Policy", "no-referrer")
        .put("X-Content-Type-Options", "nosniff");
    var host = Request.getServerName(request);
    if (!policy.acceptsHost(host, boundHost)) {
      new HttpCall(request, response, callback, List.of())
          .reject(
              421,
              "the host name "
                  + host
                  + " is not allowed; use the address, or start the node with --admin-allow-host "
                  + host);
      return true;
    }
    if (needsTls && !isSecure(request) && !isPublic(request)) {
      new HttpCall(request, response, callback, List.of())
          .reject(403, "this node requires TLS; use https, or --admin-ca-file with a command");
      return true;
    }
    return serve(request, response, callback);
  }

  private static boolean isSecure(Request request) {
    return request.getConnectionMetaData().getConnection().getEndPoint().isSecure();
  }

  private static boolean isFromLoopback(Request request) {
    return request.getConnectionMetaData().getRemoteSocketAddress()
            instanceof InetSocketAddress remote
        && remote.getAddress().isLoopbackAddress();
  }

  private boolean isPublic(Request request) {
    return routes.stream()
        .anyMatch(
            route ->
                route.scope() == HttpRoute.Scope.PUBLIC
                    && route.path().equals(request.getHttpURI().getPath()));
  }

  private boolean serve(Request request, Response response, Callback callback) {
    var method = request.getMethod().equals("HEAD") ? "GET" : request.getMethod();
    String path = request.getHttpURI().getPath();
    if (!method.equals("DELETE") && path.matches("(?i).*%([01][0-9a-f]|7f).*")) {
      new HttpCall(request, response, callback, List.of())
          .reject(
              400,
              "the name has a control character, such as a line break; it can only be deleted");
      return true;
    }
    var allowed = new TreeSet<String>();
    for (var route : routes) {
      var variables = route.match(path);
      if (variables.isPresent()) {
        var call = new HttpCall(request, response, callback, variables.get());
        response.getHeaders().put(HttpHeader.CACHE_CONTROL, "no-store");
        if (!route.method().equals(method)) {
          allowed.add(route.method());
        } else {
          authorize(route, call).ifPresent(accepted -> invoke(route, accepted));
          return true;
        }
      }
    }
    if (allowed.isEmpty()) {
      boolean mayBeFile = !path.contains("%") && !path.contains("\\");
      if (!mayBeFile) {
        Response.writeError(request, response, callback, 404);
      }
      return !mayBeFile;
    }
    response.getHeaders().put(HttpHeader.ALLOW, String.join(", ", allowed));
    new HttpCall(request, response, callback, List.of())
        .reject(405, "method not allowed; use " + String.join(" or ", allowed));
    return true;
  }

  private void invoke(HttpRoute route, HttpCall call) {
    var unused =
        CompletableFuture.completedStage(call)
            .thenCompose(unread -> reader.read(route, unread))
            .thenAccept(route.endpoint())
            .whenComplete(
                (started, failure) -> {
                  if (failure != null) {
                    call.fail(failure);
                  }
                });
  }

  /** Returns the call with the service that it stands for, or sends its rejection. */
  private Optional<HttpCall> authorize(HttpRoute route, HttpCall given) {
    String authorization = given.request().getHeaders().get(HttpHeader.AUTHORIZATION);
    Optional<String> service =
        policy.isOpen(route.scope()) ? Optional.empty() : services.serviceOf(authorization);
    HttpCall call = service.map(given::actingFor).orElse(given);
    var rejection =
        service.isPresent()
            ? services.authorize(route, call)
            : isSecure(call.request()) || isFromLoopback(call.request())
                ? policy.authorize(route.scope(), authorization)
                : policy.authorizeUnencrypted(route.scope(), authorization);
    rejection.ifPresent(
        rejected -> {
          if (rejected.status() == 401) {
            call.response().getHeaders().put(HttpHeader.WWW_AUTHENTICATE, "Bearer");
          }
          call.reject(rejected.status(), rejected.message());
        });
    if (rejection.isEmpty() && route.isGet() && !policy.isOpen(route.scope())) {
      TokenWatch.start(
          call.request(),
          () ->
              service.isPresent()
                  ? services.serviceOf(authorization).equals(service)
                  : policy.authorize(route.scope(), authorization).isEmpty());
    }
    return rejection.isEmpty() ? Optional.of(call) : Optional.empty();
  }
}
