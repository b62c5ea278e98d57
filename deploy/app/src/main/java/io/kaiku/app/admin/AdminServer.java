package io.kaiku.app.admin;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.kernel.error.Causes;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import org.eclipse.jetty.http.UriCompliance;
import org.eclipse.jetty.server.DetectorConnectionFactory;
import org.eclipse.jetty.server.Handler;
import org.eclipse.jetty.server.HttpConfiguration;
import org.eclipse.jetty.server.HttpConnectionFactory;
import org.eclipse.jetty.server.NetworkConnectionLimit;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.server.ServerConnector;
import org.eclipse.jetty.server.SslConnectionFactory;
import org.eclipse.jetty.server.handler.ErrorHandler;
import org.eclipse.jetty.server.handler.ResourceHandler;
import org.eclipse.jetty.util.Callback;
import org.eclipse.jetty.util.resource.ResourceFactory;
import org.eclipse.jetty.util.thread.QueuedThreadPool;
import org.jspecify.annotations.Nullable;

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
    return start(address, policy, ServiceTokens.NONE, null, routes);
  }

  /**
   * Does the same, also for the tokens of services.
   *
   * @param tls null for plain HTTP. With TLS, the same port still answers probes in plain HTTP
   */
  static AdminServer start(
      AdminAddress address,
      AdminAccess policy,
      ServiceTokens services,
      @Nullable AdminTls tls,
      List<HttpRoute> routes) {
    var handler =
        new Handler.Sequence(
            new AdminDispatcher(address.host(), policy, services, tls != null, routes),
            consoleFiles());
    // Without this property Jetty starts JMX, and with it the flight recorder, to detect the
    // value.
    System.setProperty("org.eclipse.jetty.util.referencesPerCacheLine", "16");
    var threads = new QueuedThreadPool(THREADS, 2);
    threads.setName("kaiku-admin");
    threads.setDaemon(true);
    var server = new Server(threads);
    var http = new HttpConnectionFactory(http());
    var connector =
        tls == null
            ? new ServerConnector(server, 1, 1, http)
            : new ServerConnector(
                server, 1, 1, new DetectorConnectionFactory(withoutSniCheck(tls, http)), http);
    connector.setHost(address.host());
    connector.setPort(address.port());
    connector.setIdleTimeout(IDLE_MS);
    // Beyond the JDK's default of 50, a burst of clients waits for TCP's retransmissions.
    connector.setAcceptQueueSize(2 * MAX_CONNECTIONS);
    server.addConnector(connector);
    var limit = new NetworkConnectionLimit(MAX_CONNECTIONS, connector);
    limit.setEndPointIdleTimeout(IDLE_WHEN_FULL_MS);
    server.addBean(limit);
    server.setErrorHandler(AdminServer::sendError);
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
              Causes.describe(Objects.requireNonNullElse(e.getCause(), e)),
              "choose another port with --admin, 0 for a free one, or another host"),
          e);
    }
    return new AdminServer(server, connector);
  }

  /** The Host header is checked by {@link AdminAccess}, and need not be in the certificate. */
  private static SslConnectionFactory withoutSniCheck(AdminTls tls, HttpConnectionFactory http) {
    var factory = new SslConnectionFactory(tls, http.getProtocol());
    factory.setEnsureSecureRequestCustomizer(false);
    return factory;
  }

  private static HttpConfiguration http() {
    var http = new HttpConfiguration();
    http.setSendServerVersion(false);
    // A name may contain any character: "orders/eu" appears in a path as orders%2Feu, and "50%" as
    // 50%25. Routes decode each segment once, and no such path reaches the console's files.
    http.setUriCompliance(
        UriCompliance.DEFAULT.with(
            "topics",
            UriCompliance.Violation.AMBIGUOUS_PATH_SEPARATOR,
            UriCompliance.Violation.AMBIGUOUS_PATH_ENCODING,
            UriCompliance.Violation.SUSPICIOUS_PATH_CHARACTERS));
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

  private static boolean sendError(Request request, Response response, Callback callback) {
    var message = request.getAttribute(ErrorHandler.ERROR_MESSAGE);
    new HttpCall(request, response, callback, List.of())
        .reject(
            response.getStatus(),
            response.getStatus() == 404
                ? "not found; /api/openapi.json lists the routes"
                : String.valueOf(message));
    return true;
  }

  /** Returns the server's URL, with the port that was actually bound. */
  String url() {
    return new AdminAddress(connector.getHost(), connector.getLocalPort())
        .url(connector.getConnectionFactory(DetectorConnectionFactory.class) != null, "/");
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
}
