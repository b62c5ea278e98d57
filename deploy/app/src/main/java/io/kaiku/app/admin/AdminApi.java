package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.app.admin.HttpRoute.Body;
import io.kaiku.app.admin.HttpRoute.Scope;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Logging;
import io.kaiku.app.cli.VersionProvider;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Dht;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Located;
import io.kaiku.streams.Peer;
import io.kaiku.streams.RemotePeer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.topic.Topic;
import io.kaiku.telemetry.TelemetryAggregator;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.pekko.NotUsed;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.jspecify.annotations.Nullable;

/** The routes of the admin HTTP API, as specified in {@code openapi.json}. */
final class AdminApi {
  private static final int MAX_PROVIDERS = 20;
  private static final JsonMapper JSON = new JsonMapper();

  private final CommandPeer live;
  private final Peer peer;
  private final EventBus bus;
  private final CompletableFuture<?> stopped;
  private final ReadinessCheck readiness;
  private final OverlayCache overlay;
  private final SseEndpoint stream;
  private final SubscribeEndpoint subscriptions;
  private final Supplier<String> metrics;
  private final Supplier<SortedMap<String, Boolean>> reload;
  private final Supplier<List<String>> settings;
  private @Nullable TelemetryAggregator aggregator;

  AdminApi(
      CommandPeer live,
      BooleanSupplier hasSeeds,
      Supplier<String> metrics,
      Supplier<SortedMap<String, Boolean>> reload,
      Supplier<List<String>> settings) {
    this.live = live;
    this.peer = live.peer();
    this.bus = EventBus.of(peer);
    this.stopped = peer.stopped().toCompletableFuture();
    this.readiness = new ReadinessCheck(peer, hasSeeds, System::nanoTime);
    this.overlay = new OverlayCache(peer);
    this.stream = new SseEndpoint("overlay", overlay::get);
    this.subscriptions = new SubscribeEndpoint(bus);
    this.metrics = metrics;
    this.reload = reload;
    this.settings = settings;
  }

  /** Sets the aggregator of private telemetry for later calls of {@link #routes}. */
  AdminApi withResultsOf(@Nullable TelemetryAggregator running) {
    aggregator = running;
    return this;
  }

  List<HttpRoute> routes() {
    var durable = new DurableApi(bus);
    return Stream.concat(nodeRoutes(durable).stream(), durable.routes().stream()).toList();
  }

  private List<HttpRoute> nodeRoutes(DurableApi durable) {
    return List.of(
        new HttpRoute("GET", "/livez", Scope.PUBLIC, this::checkLiveness),
        new HttpRoute("GET", "/readyz", Scope.PUBLIC, this::checkReadiness),
        metricsRoute(metrics),
        new HttpRoute("GET", "/api/openapi.json", Scope.PUBLIC, AdminApi::openApi),
        new HttpRoute("GET", "/api/peer", call -> call.json(200, self())),
        new HttpRoute(
            "GET", "/api/peers", call -> call.respondWith(peer.peers().thenApply(this::peers))),
        new HttpRoute("GET", "/api/peers/{peer}/why", this::decisions),
        new HttpRoute("GET", "/api/reach", call -> call.json(200, ReachabilityReport.of(peer))),
        new HttpRoute("GET", "/api/overlay", this::overlay),
        new HttpRoute("GET", "/api/stream", this::streamOverlay),
        new HttpRoute("GET", "/api/topics", call -> call.json(200, topics())),
        new HttpRoute(
                "POST", "/api/topics/{topic}/events", new PublishEndpoint(peer, durable)::serve)
            .withParameters("key", "subject", "header", "traced", "live")
            .forServicesThatMay(Right.PUBLISH)
            .withBody(Body.PAYLOAD),
        new HttpRoute("GET", "/api/topics/{topic}/events", Scope.ADMIN, subscriptions::serve)
            .withParameters("subject")
            .forServicesThatMay(Right.SUBSCRIBE),
        new HttpRoute("POST", "/api/requests/{subject}", new RequestEndpoint(bus)::serve)
            .withParameters("header", "timeoutMs", "idempotent")
            .forServicesThatMay(Right.CALL)
            .withBody(Body.PAYLOAD),
        new HttpRoute("GET", "/api/dht", this::dht),
        new HttpRoute(
                "POST",
                "/api/dht/search",
                call -> call.respondWith(call.body().thenCompose(this::search)))
            .withBody(Body.PAYLOAD),
        new HttpRoute("GET", "/api/telemetry", new TelemetryEndpoint(aggregator)::serve)
            .withParameters("periods"),
        new HttpRoute("GET", "/api/diagnosis", Scope.ADMIN, this::diagnose),
        new HttpRoute("PUT", "/api/log-levels/{logger}", AdminApi::logLevel).withBody(Body.PAYLOAD),
        new HttpRoute("POST", "/api/reload", this::reload).withBody(Body.IGNORED));
  }

  /** Returns the route that Prometheus scrapes. */
  static HttpRoute metricsRoute(Supplier<String> metrics) {
    return new HttpRoute(
        "GET",
        "/metrics",
        Scope.METRICS,
        call -> call.text(200, "text/plain; version=0.0.4; charset=utf-8", metrics.get()));
  }

  /**
   * Returns the usual routes plus the demo's fault injection route, and marks the overlay as a
   * demo.
   */
  List<HttpRoute> demoRoutes(BiFunction<String, JsonNode, CompletionStage<String>> injector) {
    overlay.markAsDemo();
    var routes = new ArrayList<>(routes());
    routes.add(
        new HttpRoute("POST", "/api/demo/{action}", call -> injectFault(call, injector))
            .withBody(Body.PAYLOAD));
    return routes;
  }

  private static void injectFault(
      HttpCall call, BiFunction<String, JsonNode, CompletionStage<String>> injector) {
    call.respondWith(
        call.body()
            .thenCompose(body -> injector.apply(call.variable(), json(body)))
            .thenApply(
                rejection -> {
                  if (!rejection.isEmpty()) {
                    throw new IllegalArgumentException(rejection);
                  }
                  return JsonFields.document();
                }));
  }

  private static JsonNode json(byte[] body) {
    try {
      return JSON.readTree(body);
    } catch (IOException e) {
      throw new IllegalArgumentException("the body must be JSON, such as {\"peer\":\"12D3…\"}", e);
    }
  }

  /**
   * Fails for the faults that a restart may repair. The route is public, so it gives no details.
   */
  private void checkLiveness(HttpCall call) {
    if (stopped.isCompletedExceptionally()) {
      health(call, "the peer has stopped unexpectedly; see its log");
    } else {
      health(
          call, bus.storeFailure().isPresent() ? "the event store has failed; see the log" : null);
    }
  }

  private void checkReadiness(HttpCall call) {
    if (live.isStopping()) {
      health(call, "the node is stopping");
    } else {
      var unused =
          readiness
              .check()
              .thenAccept(
                  reason ->
                      reason.ifPresentOrElse(
                          decisions -> health(call, decisions), () -> checkLiveness(call)));
    }
  }

  /** Responds with 200, or with 503 if there is a failure reason. */
  private static void health(HttpCall call, @Nullable String reason) {
    call.json(
        reason == null ? 200 : 503,
        JsonFields.document()
            .put("ok", reason == null)
            .put("reasons", reason == null ? List.of() : List.of(reason)));
  }

  private static void openApi(HttpCall call) {
    try (var in = AdminApi.class.getResourceAsStream("openapi.json")) {
      call.text(200, "application/json", new String(in.readAllBytes(), UTF_8));
    } catch (IOException e) {
      throw new UncheckedIOException("cannot read openapi.json", e);
    }
  }

  private JsonFields self() {
    return JsonFields.document()
        .put("id", peer.id().toString())
        .put("service", EventFormat.emptyToNull(peer.service(peer.id())))
        .put("dataCentre", peer.dataCentre(peer.id()))
        .put("version", "kaiku/" + VersionProvider.kaikuVersion())
        .put("startedMs", ManagementFactory.getRuntimeMXBean().getStartTime())
        .put("addresses", strings(peer.addresses()));
  }

  private JsonFields peers(List<RemotePeer> peers) {
    return JsonFields.document()
        .put(
            "peers",
            peers.stream()
                .map(
                    remote ->
                        JsonFields.document()
                            .put("id", remote.id().toString())
                            .put("name", overlay.nameOf(remote.id()))
                            .put("service", EventFormat.emptyToNull(peer.service(remote.id())))
                            .put("dataCentre", remote.labels().dataCentre())
                            .put("version", remote.labels().agentVersion())
                            .put("addresses", strings(remote.addresses()))
                            .put("protocols", remote.protocols())
                            .put(
                                "connections",
                                remote.connections().stream().map(AdminApi::link).toList()))
                .toList());
  }

  private static JsonFields link(RemotePeer.Link link) {
    return JsonFields.document()
        .put("address", link.address().toString())
        .put("outbound", link.outbound())
        .put("rttMs", link.rtt().map(rtt -> rtt.toNanos() / 1e6).orElse(null));
  }

  private void decisions(HttpCall call) {
    try {
      call.json(
          200,
          JsonFields.document()
              .put(
                  "decisions",
                  ReachabilityReport.decisions(peer.reach(), PeerId.parse(call.variable()))));
    } catch (MalformedException e) {
      call.reject(400, "invalid PeerId: " + e.getMessage());
    }
  }

  private void overlay(HttpCall call) {
    try {
      var unused =
          overlay.whenComplete().thenAccept(text -> call.text(200, "application/json", text));
    } catch (KaikuException disabled) {
      call.reject(503, String.valueOf(disabled.getMessage()));
    }
  }

  private void streamOverlay(HttpCall call) {
    try {
      var unused = overlay.get();
      stream.serve(call);
    } catch (KaikuException disabled) {
      call.reject(503, String.valueOf(disabled.getMessage()));
    }
  }

  private JsonFields topics() {
    return JsonFields.document()
        .put("topics", peer.topics().stream().map(AdminApi::topic).toList());
  }

  private static JsonFields topic(Topic topic) {
    var now = topic.peers();
    return JsonFields.document()
        .put("name", topic.name())
        .put("subscribed", now.joined())
        .put("peers", strings(now.peers()))
        .put("mesh", strings(now.mesh()));
  }

  private void dht(HttpCall call) {
    JsonFields table = JsonFields.document();
    try {
      call.respondWith(
          peer.dht()
              .table()
              .thenApply(buckets -> table.put("on", true).put("servers", servers(buckets))));
    } catch (KaikuException.Misconfigured disabled) {
      call.json(200, table.put("on", false).put("servers", List.of()));
    }
  }

  private static List<JsonFields> servers(List<List<PeerId>> buckets) {
    var servers = new ArrayList<JsonFields>();
    for (int bits = 0; bits < buckets.size(); bits++) {
      for (PeerId server : buckets.get(bits)) {
        servers.add(JsonFields.document().put("sharedBits", bits).put("id", server.toString()));
      }
    }
    return servers;
  }

  private CompletionStage<JsonFields> search(byte[] body) {
    var query = HttpParameters.textOf(body).strip();
    long startNanos = System.nanoTime();
    var steps = new CopyOnWriteArrayList<JsonFields>();
    var dht =
        peer.dht()
            .watchedBy(
                step ->
                    steps.add(
                        JsonFields.document()
                            .put("afterMs", (System.nanoTime() - startNanos) / 1e6)
                            .put("peer", step.peer().toString())
                            .put("what", step.what().name().toLowerCase(Locale.ROOT))
                            .put("closer", step.closer())));
    return found(dht, query)
        .map(
            located ->
                JsonFields.document()
                    .put("peer", located.peer().toString())
                    .put("addresses", strings(located.addresses())))
        .runWith(Sink.seq(), peer.system())
        .thenApply(found -> JsonFields.document().put("steps", steps).put("found", found));
  }

  private static Source<Located, NotUsed> found(Dht dht, String query) {
    try {
      return dht.findPeer(PeerId.parse(query));
    } catch (MalformedException e) {
      return dht.findProviders(Dht.keyOf(query), MAX_PROVIDERS);
    }
  }

  private static void logLevel(HttpCall call) {
    call.respondWith(
        call.body()
            .thenApply(
                body -> {
                  var level = HttpParameters.textOf(body).strip();
                  Logging.setLevel(call.variable(), level);
                  return JsonFields.document().put("logger", call.variable()).put("level", level);
                }));
  }

  private void reload(HttpCall call) {
    call.respondWith(
        onVirtualThread(reload)
            .thenApply(
                changed ->
                    JsonFields.document()
                        .put("taken", keys(changed, true))
                        .put("afterRestart", keys(changed, false))));
  }

  private void diagnose(HttpCall call) {
    call.respondWith(onVirtualThread(() -> ProcessDiagnostics.collect(settings.get())));
  }

  /** Runs a slow task on a virtual thread, off the server's threads. */
  private static <T> CompletionStage<T> onVirtualThread(Supplier<T> task) {
    return CompletableFuture.supplyAsync(task, run -> Thread.ofVirtual().start(run));
  }

  private static List<String> keys(SortedMap<String, Boolean> changed, boolean applied) {
    return changed.entrySet().stream()
        .filter(setting -> setting.getValue() == applied)
        .map(Map.Entry::getKey)
        .toList();
  }

  static List<String> strings(List<?> values) {
    return values.stream().map(Object::toString).toList();
  }
}
