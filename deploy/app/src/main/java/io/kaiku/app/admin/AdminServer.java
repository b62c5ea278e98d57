package io.kaiku.app.admin;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import java.util.List;
import java.util.Locale;
import java.util.TreeSet;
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
 * Serves routes and the static files of the web console, to the requests that an {@link
 * AccessPolicy} accepts.
 */
final class AdminServer implements AutoCloseable {
  static final String PAGE = "io/kaiku/app/page/";

  private static final int THREADS = 8;
  private static final int CONNECTIONS = 256;
  private static final long IDLE_MS = 30_000;

  /** For connections that say nothing while others have no place. */
  private static final long IDLE_WHEN_FULL_MS = 500;

  private final Server server;
  private final ServerConnector connector;

  private AdminServer(Server server, ServerConnector connector) {
    this.server = server;
    this.connector = connector;
  }

  /** Serves the routes and the web console. */
  static AdminServer start(AdminAddress address, AccessPolicy policy, List<HttpRoute> routes) {
    return start(
        address,
        new Handler.Sequence(new Guarded(address.host(), policy, routes), page()),
        "/api/openapi.json says what there is",
        "choose another port with --admin, 0 for a free one, or another host");
  }

  /** Serves only the metrics route, without a token and under any host name. */
  static AdminServer startMetrics(AdminAddress address, HttpRoute metrics) {
    return start(
        address,
        new Guarded(
            address.host(), AccessPolicy.openReads(new TokenFile(null), "*"), List.of(metrics)),
        "this port serves only " + metrics.path(),
        "choose another --metrics-port, 0 for a free one, or another --metrics-host");
  }

  private static AdminServer start(
      AdminAddress address, Handler handler, String notFoundHint, String bindRemedy) {
    // Jetty would start JMX, and with it the flight recorder, to find out.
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
    var limit = new NetworkConnectionLimit(CONNECTIONS, connector);
    limit.setEndPointIdleTimeout(IDLE_WHEN_FULL_MS);
    server.addBean(limit);
    server.setErrorHandler(
        (request, response, callback) -> answerError(request, response, callback, notFoundHint));
    server.setHandler(handler);
    try {
      server.start();
    } catch (Exception e) {
      stop(server);
      throw new CommandException(
          ExitCode.NO_START,
          String.format(
              Locale.ROOT,
              "cannot serve at %s:%d (%s); %s",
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
    // Topics have names such as "orders/eu", which a path has as orders%2Feu.
    http.setUriCompliance(
        UriCompliance.DEFAULT.with("topics", UriCompliance.Violation.AMBIGUOUS_PATH_SEPARATOR));
    return http;
  }

  private static Handler page() {
    var files = new ResourceHandler();
    var folder = ResourceFactory.of(files).newClassLoaderResource(PAGE, false);
    if (folder == null) {
      return new Handler.Sequence();
    }
    files.setBaseResource(folder);
    files.setDirAllowed(false);
    files.setEtags(true);
    files.setCacheControl("no-cache");
    return files;
  }

  private static boolean answerError(
      Request request, Response response, Callback callback, String notFoundHint) {
    var message = request.getAttribute(ErrorHandler.ERROR_MESSAGE);
    new HttpCall(request, response, callback, "")
        .refuse(
            response.getStatus(),
            response.getStatus() == 404
                ? "nothing is here; " + notFoundHint
                : String.valueOf(message));
    return true;
  }

  /** The address with the port that was taken. */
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
      throw new IllegalStateException("the admin server does not stop", e);
    }
  }

  /** The routes behind everything that keeps others out. */
  private static final class Guarded extends Handler.Abstract.NonBlocking {
    private final String name;
    private final AccessPolicy policy;
    private final List<HttpRoute> routes;

    Guarded(String name, AccessPolicy policy, List<HttpRoute> routes) {
      this.name = name;
      this.policy = policy;
      this.routes = routes;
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
      if (!policy.acceptsHost(host, name)) {
        new HttpCall(request, response, callback, "")
            .refuse(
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
        var variable = route.match(request.getHttpURI().getPath());
        if (variable.isPresent()) {
          var call = new HttpCall(request, response, callback, variable.get());
          response.getHeaders().put(HttpHeader.CACHE_CONTROL, "no-store");
          if (!route.method().equals(method)) {
            allowed.add(route.method());
          } else if (authorize(route, call)) {
            route.endpoint().accept(call);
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
      new HttpCall(request, response, callback, "")
          .refuse(405, "use " + String.join(" or ", allowed) + " here");
      return true;
    }

    /** Returns whether the request may use the route, and sends the rejection if it may not. */
    private boolean authorize(HttpRoute route, HttpCall call) {
      var rejection =
          policy.authorize(
              route.scope(), call.request().getHeaders().get(HttpHeader.AUTHORIZATION));
      rejection.ifPresent(
          why -> {
            if (why.status() == 401) {
              call.response().getHeaders().put(HttpHeader.WWW_AUTHENTICATE, "Bearer");
            }
            call.refuse(why.status(), why.message());
          });
      return rejection.isEmpty();
    }
  }
}
