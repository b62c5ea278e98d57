package io.kaiku.app.admin;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import java.util.List;
import java.util.Locale;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.http.UriCompliance;
import org.eclipse.jetty.server.Handler;
import org.eclipse.jetty.server.HttpConfiguration;
import org.eclipse.jetty.server.HttpConnectionFactory;
import org.eclipse.jetty.server.NetworkConnectionLimit;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.server.ServerConnector;
import org.eclipse.jetty.server.handler.ErrorHandler;
import org.eclipse.jetty.server.handler.ResourceHandler;
import org.eclipse.jetty.util.Callback;
import org.eclipse.jetty.util.resource.ResourceFactory;
import org.eclipse.jetty.util.thread.QueuedThreadPool;

/**
 * A Jetty server for the admin routes and the static files of the web console. It enforces an
 * {@link AdminAccess}.
 */
final class AdminServer implements AutoCloseable {
  static final String CONSOLE_RESOURCES = "io/kaiku/app/page/";

  private static final int THREADS = 8;
  private static final int MAX_CONNECTIONS = 256;
  private static final long IDLE_MS = 30_000;

  /**
   * The idle timeout while the connection limit is reached, so that idle clients cannot block new
   * ones.
   */
  private static final long IDLE_WHEN_FULL_MS = 500;

  private final Server server;
  private final ServerConnector connector;

  private AdminServer(Server server, ServerConnector connector) {
    this.server = server;
    this.connector = connector;
  }

  /** Serves the routes and the web console. */
  static AdminServer start(AdminAddress address, AdminAccess policy, List<HttpRoute> routes) {
    return start(
        address,
        new Handler.Sequence(new Dispatcher(address.host(), policy, routes), consoleFiles()),
        "/api/openapi.json lists the routes",
        "choose another port with --admin, 0 for a free one, or another host");
  }

  /** Serves only the metrics route, without a token and under any host name. */
  static AdminServer startMetrics(AdminAddress address, HttpRoute metrics) {
    return start(
        address,
        new Dispatcher(
            address.host(), AdminAccess.openReads(new TokenFile(null), "*"), List.of(metrics)),
        "this port serves only " + metrics.path(),
        "choose another --metrics-port, 0 for a free one, or another --metrics-host");
  }

  private static AdminServer start(
      AdminAddress address, Handler handler, String notFoundHint, String bindRemedy) {
    // Without this property Jetty starts JMX, and with it the flight recorder, to detect the
    // value.
    System.setProperty("org.eclipse.jetty.util.referencesPerCacheLine", "16");
    var threads = new QueuedThreadPool(THREADS, 2);
    threads.setName("kaiku-admin");
    threads.setDaemon(true);
    var server = new Server(threads);
    var connector = new ServerConnector(server, 1, 1, new HttpConnectionFactory(http()));
    connector.setHost(address.host());
    connector.setPort(address.port());
    connector.setIdleTimeout(IDLE_MS);
    server.addConnector(connector);
    var limit = new NetworkConnectionLimit(MAX_CONNECTIONS, connector);
    limit.setEndPointIdleTimeout(IDLE_WHEN_FULL_MS);
    server.addBean(limit);
    server.setErrorHandler(
        (request, response, callback) -> sendError(request, response, callback, notFoundHint));
    server.setHandler(handler);
    try {
      server.start();
    } catch (Exception e) {
      stop(server);
      throw new CommandException(
          ExitCode.START_FAILED,
          String.format(
              Locale.ROOT,
              "cannot listen on %s:%d (%s); %s",
              address.host(),
              address.port(),
              e.getCause() == null || e.getCause().getMessage() == null
                  ? e.getMessage()
                  : e.getCause().getMessage(),
              bindRemedy),
          e);
    }
    return new AdminServer(server, connector);
  }

  private static HttpConfiguration http() {
    var http = new HttpConfiguration();
    http.setSendServerVersion(false);
    // A topic name may contain a slash: "orders/eu" appears in a path as orders%2Feu.
    http.setUriCompliance(
        UriCompliance.DEFAULT.with("topics", UriCompliance.Violation.AMBIGUOUS_PATH_SEPARATOR));
    return http;
  }

  private static Handler consoleFiles() {
    var files = new ResourceHandler();
    var directory = ResourceFactory.of(files).newClassLoaderResource(CONSOLE_RESOURCES, false);
    if (directory == null) {
      return new Handler.Sequence();
    }
    files.setBaseResource(directory);
    files.setDirAllowed(false);
    files.setEtags(true);
    files.setCacheControl("no-cache");
    return files;
  }

  private static boolean sendError(
      Request request, Response response, Callback callback, String notFoundHint) {
    var message = request.getAttribute(ErrorHandler.ERROR_MESSAGE);
    new HttpCall(request, response, callback, List.of())
        .reject(
            response.getStatus(),
            response.getStatus() == 404 ? "not found; " + notFoundHint : String.valueOf(message));
    return true;
  }

  /** Returns the server's URL, with the port that was actually bound. */
  String url() {
    return new AdminAddress(connector.getHost(), connector.getLocalPort()).url("/");
  }

  @Override
  public void close() {
    stop(server);
  }

  private static void stop(Server server) {
    try {
      server.stop();
    } catch (Exception e) {
      throw new IllegalStateException("the admin server failed to stop", e);
    }
  }

  /**
   * Adds security headers, checks the Host header and the token, and dispatches to the matching
   * route.
   */
  private static final class Dispatcher extends Handler.Abstract.NonBlocking {
    private final String boundHost;
    private final AdminAccess policy;
    private final List<HttpRoute> routes;
    private final RequestReader reader;

    Dispatcher(String boundHost, AdminAccess policy, List<HttpRoute> routes) {
      this.boundHost = boundHost;
      this.policy = policy;
      this.routes = routes;
      this.reader = new RequestReader(routes);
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
      return serve(request, response, callback);
    }

    private boolean serve(Request request, Response response, Callback callback) {
      var method = request.getMethod().equals("HEAD") ? "GET" : request.getMethod();
      var allowed = new TreeSet<String>();
      for (var route : routes) {
        var variables = route.match(request.getHttpURI().getPath());
        if (variables.isPresent()) {
          var call = new HttpCall(request, response, callback, variables.get());
          response.getHeaders().put(HttpHeader.CACHE_CONTROL, "no-store");
          if (!route.method().equals(method)) {
            allowed.add(route.method());
          } else if (authorize(route, call)) {
            invoke(route, call);
            return true;
          } else {
            return true;
          }
        }
      }
      if (allowed.isEmpty()) {
        return false;
      }
      response.getHeaders().put(HttpHeader.ALLOW, String.join(", ", allowed));
      new HttpCall(request, response, callback, List.of())
          .reject(405, "method not allowed; use " + String.join(" or ", allowed) + "");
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

    /** Returns whether the request may use the route, and sends the rejection if it may not. */
    private boolean authorize(HttpRoute route, HttpCall call) {
      var rejection =
          policy.authorize(
              route.scope(), call.request().getHeaders().get(HttpHeader.AUTHORIZATION));
      rejection.ifPresent(
          rejected -> {
            if (rejected.status() == 401) {
              call.response().getHeaders().put(HttpHeader.WWW_AUTHENTICATE, "Bearer");
            }
            call.reject(rejected.status(), rejected.message());
          });
      return rejection.isEmpty();
    }
  }
}
