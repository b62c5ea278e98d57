package io.kaiku.app.admin;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Logging;
import io.kaiku.app.cli.Output;
import io.kaiku.app.peer.CommandPeer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The admin server of a node, if one is asked for. */
public final class AdminService implements AutoCloseable {
  @Option(
      names = "--admin",
      paramLabel = "[HOST:]PORT",
      description =
          "Serve health, metrics, the API and the page here, on loopback unless a HOST is given;"
              + " port 0 takes a free one (default: nowhere).")
  private @Nullable String address;

  @Option(
      names = "--admin-token-file",
      paramLabel = "FILE",
      description =
          "The bearer token that allows changes over HTTP: the first line of FILE that is not blank"
              + " or a comment (default: no changes).")
  private @Nullable Path tokenFile;

  @Option(
      names = "--admin-auth",
      paramLabel = "MODE",
      description =
          "Which requests need a token: writes; api, which adds all that shows peers and topics; or"
              + " all, which adds /metrics. Health probes never do (default: writes).")
  private String auth = "writes";

  @Option(
      names = "--admin-read-token-file",
      paramLabel = "FILE",
      description =
          "A second bearer token that may only read, for Prometheus and viewers of the web"
              + " console.")
  private @Nullable Path readTokenFile;

  @Option(
      names = "--admin-allow-host",
      paramLabel = "NAME",
      arity = "1..*",
      description =
          "Also accept HTTP requests for these host names, such as kaiku.example.org or"
              + " *.example.org.")
  private List<String> hosts = new ArrayList<>();

  @Mixin private final MetricsOptions metricsOptions = new MetricsOptions();

  private @Nullable Telemetry telemetry;
  private @Nullable AdminServer server;
  private @Nullable AdminServer metricsServer;

  /** Prepares metrics, before the peer that they are of begins. */
  public void prepare() {
    if (address != null) {
      AdminAddress.parse(address);
      policy().validate();
      Logging.remember();
    }
    if (metricsOptions.address().isPresent()
        || address != null
        || OtlpSettings.isEnabled(System.getenv())) {
      telemetry = Telemetry.start();
    }
  }

  private AccessPolicy policy() {
    return new AccessPolicy(
        AccessPolicy.Mode.parse(auth),
        new TokenFile(tokenFile),
        new TokenFile(readTokenFile, "--admin-read-token-file"),
        hosts);
  }

  /**
   * Begins to serve.
   *
   * @param hasSeeds whether seeds are configured now
   * @param reload reads settings again and says of each that has changed whether it holds now
   * @param settings what holds, a line for each
   */
  public void start(
      CommandPeer live,
      BooleanSupplier hasSeeds,
      Supplier<SortedMap<String, Boolean>> reload,
      Supplier<List<String>> settings) {
    if (telemetry != null) {
      telemetry.trace(live.peer());
      var metricsAddress = metricsOptions.address();
      if (metricsAddress.isPresent()) {
        metricsServer =
            AdminServer.startMetrics(metricsAddress.get(), AdminApi.metricsRoute(telemetry::text));
        LoggerFactory.getLogger(AdminService.class)
            .warn("--metrics-port and --metrics-host are deprecated; --admin also serves /metrics");
      }
    }
    if (address != null && telemetry != null) {
      serve(address, new AdminApi(live, hasSeeds, telemetry::text, reload, settings).routes());
    }
  }

  /**
   * Begins to serve a peer of the demo, in which people may break things by the page.
   *
   * @param breaker takes what to do and the peers that it is about, and says what is in the way, or
   *     nothing
   */
  public void startBreakable(
      CommandPeer live, BiFunction<String, JsonNode, CompletionStage<String>> breaker) {
    if (address != null && telemetry != null) {
      serve(
          address,
          new AdminApi(live, () -> false, telemetry::text, TreeMap::new, List::of)
              .routesOfDemo(breaker));
    }
  }

  private void serve(String where, List<HttpRoute> routes) {
    server = AdminServer.start(AdminAddress.parse(where), policy(), routes);
  }

  /** Says where it is, if it is served. */
  public void announce(Output output) {
    if (server != null) {
      var url = server.url();
      output.event(JsonFields.event("admin").put("url", url), () -> "admin " + url);
    }
    if (metricsServer != null) {
      var url = metricsServer.url() + "metrics";
      output.event(JsonFields.event("metrics").put("url", url), () -> "metrics " + url);
    }
  }

  @Override
  public void close() {
    if (server != null) {
      server.close();
    }
    if (metricsServer != null) {
      metricsServer.close();
    }
    if (telemetry != null) {
      telemetry.close();
    }
  }
}
