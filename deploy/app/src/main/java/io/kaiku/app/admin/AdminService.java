package io.kaiku.app.admin;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Logging;
import io.kaiku.app.cli.Output;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.streams.Peer;
import io.kaiku.telemetry.TelemetryAggregator;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/**
 * The {@code --admin} options, and the life cycle of the admin server and telemetry that they
 * enable.
 */
public final class AdminService implements AutoCloseable {
  @Option(
      names = "--admin",
      paramLabel = "[HOST:]PORT",
      description =
          "Serve health probes, metrics, the HTTP API and the web console at this address. HOST"
              + " defaults to 127.0.0.1; port 0 picks a free port (default: disabled).")
  private @Nullable String address;

  @Option(
      names = "--admin-token-file",
      paramLabel = "FILE",
      description =
          "File with the bearer token that authorises changes over HTTP, on its first line that is"
              + " not blank or a comment (default in a closed network: ~/.kaiku/admin.token).")
  private @Nullable Path tokenFile;

  @Option(
      names = "--admin-auth",
      paramLabel = "MODE",
      description =
          "Which requests need a token: writes; api, which adds all reads of peers and topics; or"
              + " all, which adds /metrics. Health probes never need one (default: all, or writes"
              + " with --open).")
  private @Nullable String auth;

  @Option(
      names = "--admin-read-token-file",
      paramLabel = "FILE",
      description =
          "File with a second, read-only bearer token, for Prometheus and viewers of the web"
              + " console.")
  private @Nullable Path readTokenFile;

  @Option(
      names = "--admin-service-token",
      paramLabel = "SERVICE=FILE",
      description =
          "File with a bearer token that has only the rights of this service. The policy must let"
              + " this node act for it. It can be repeated.")
  private List<String> serviceTokenFiles = new ArrayList<>();

  @Option(
      names = "--admin-certificate",
      paramLabel = "FILE",
      description =
          "Serve TLS with this PEM certificate, which is reloaded when it is renewed. Only health"
              + " probes then work without TLS.")
  private @Nullable Path certificate;

  @Option(
      names = "--admin-certificate-key",
      paramLabel = "FILE",
      description = "Its PEM private key (default: read from the certificate file).")
  private @Nullable Path certificateKey;

  @Option(
      names = "--admin-allow-host",
      paramLabel = "NAME",
      arity = "1..*",
      description =
          "Also accept HTTP requests for these host names, such as kaiku.example.org or"
              + " *.example.org.")
  private List<String> hosts = new ArrayList<>();

  private AdminAccess access = AdminAccess.openReads(new TokenFile(null));
  private List<ServiceTokens.Token> serviceTokens = List.of();
  private @Nullable AdminTls tls;
  private @Nullable Telemetry telemetry;
  private @Nullable TelemetryAggregator aggregator;
  private @Nullable AdminServer server;

  /**
   * Validates the options and starts telemetry. Call it before the peer starts, so that its metrics
   * are recorded.
   */
  public void prepare() {
    readOptions();
    if (address != null) {
      Logging.keepRecentLines();
    }
    if (address != null || OtlpSettings.isEnabled(System.getenv())) {
      telemetry = Telemetry.start();
    }
  }

  /** Throws what {@link #prepare} and {@link #start} would throw, without listening. */
  public void check(Peer peer) {
    readOptions();
    if (!serviceTokens.isEmpty()) {
      var unused = ServiceTokens.trustOf(peer);
    }
  }

  private void readOptions() {
    if (address != null) {
      var unused = AdminAddress.parse(address);
      access = createAccess();
      access.validate();
      serviceTokens =
          ServiceTokens.parse(
              ServiceTokens.OPTION, serviceTokenFiles, access.adminToken(), access.readToken());
      if (certificate != null) {
        tls = new AdminTls(certificate, certificateKey == null ? certificate : certificateKey);
      } else if (certificateKey != null) {
        throw new CommandException(
            ExitCode.USAGE, "--admin-certificate-key needs --admin-certificate");
      }
    }
  }

  private AdminAccess createAccess() {
    var admin = new TokenFile(tokenFile);
    var read = new TokenFile(readTokenFile, "--admin-read-token-file");
    read.shouldDifferFrom(admin, "its holders can also make changes; give it a token of its own");
    return new AdminAccess(
        auth == null ? AdminAccess.Mode.ALL : AdminAccess.Mode.parse(auth),
        admin,
        read,
        hosts,
        !serviceTokenFiles.isEmpty());
  }

  /** Makes the server show the results of private telemetry. Call it before {@link #start}. */
  public void showResultsOf(TelemetryAggregator running) {
    aggregator = running;
  }

  /**
   * Starts the server if the options enable it.
   *
   * @param hasSeeds whether seeds are currently configured
   * @param reload reloads the settings and maps each changed key to whether it took effect without
   *     a restart
   * @param settings returns the effective settings, one per line
   */
  public void start(
      CommandPeer live,
      BooleanSupplier hasSeeds,
      Supplier<SortedMap<String, Boolean>> reload,
      Supplier<List<String>> settings) {
    if (telemetry != null) {
      telemetry.observe(live.peer());
    }
    if (address != null && telemetry != null) {
      var api = new AdminApi(live, hasSeeds, telemetry::scrape, reload, settings);
      serve(address, live, api.withResultsOf(aggregator).routes());
    }
  }

  /**
   * Starts the server for a demo peer, with an extra route for injecting faults.
   *
   * @param injector takes the fault's name and the request body, and completes with the reason for
   *     rejecting the request, or with an empty string
   */
  public void startForDemo(
      CommandPeer live, BiFunction<String, JsonNode, CompletionStage<String>> injector) {
    if (address != null && telemetry != null) {
      serve(
          address,
          live,
          new AdminApi(live, () -> false, telemetry::scrape, TreeMap::new, List::of)
              .demoRoutes(injector));
    }
  }

  private void serve(String listenAddress, CommandPeer live, List<HttpRoute> routes) {
    // An open network shows any peer what the reads show.
    if (auth == null && readTokenFile == null && live.peer().runtime().isOpen()) {
      access = access.withMode(AdminAccess.Mode.WRITES);
    }
    access = access.withTokensIfNeeded();
    server =
        AdminServer.start(
            AdminAddress.parse(listenAddress),
            access,
            ServiceTokens.of(serviceTokens, live.peer()),
            tls,
            routes);
    if (access.adminToken().isCreated() && access.adminToken().isConfigured()) {
      HomeTokens.claim(URI.create(server.url()).getPort());
    }
  }

  /** Returns whether {@code --admin} is set. */
  public boolean isEnabled() {
    return address != null;
  }

  /** Returns the URL of the admin server, if it is running. */
  public Optional<String> url() {
    return Optional.ofNullable(server).map(AdminServer::url);
  }

  /** Prints the URL of the server, and where its token is. */
  public void announce(Output output) {
    url()
        .ifPresent(
            url -> output.event(JsonFields.event("admin").put("url", url), () -> "admin " + url));
    access.adminToken().announce("the console and the commands", output);
  }

  @Override
  public void close() {
    if (server != null) {
      server.close();
    }
    if (telemetry != null) {
      telemetry.close();
    }
  }
}
