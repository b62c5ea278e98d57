package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.app.admin.HttpRoute.Scope;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Logging;
import io.kaiku.app.cli.Version;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Dht;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Located;
import io.kaiku.streams.Peer;
import io.kaiku.streams.RemotePeer;
import io.kaiku.streams.topic.Handed;
import io.kaiku.streams.topic.Topic;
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
import org.apache.pekko.NotUsed;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.eclipse.jetty.server.Request;
import org.jspecify.annotations.Nullable;

/**
 * What a node tells of itself, and does for those who run it, as {@code openapi.json} describes.
 */
final class AdminApi {
  private static final int MAX_PROVIDERS = 20;
  private static final JsonMapper JSON = new JsonMapper();

  private final CommandPeer live;
  private final Peer peer;
  private final CompletableFuture<?> stopped;
  private final ReadinessCheck readiness;
  private final OverlayCache overlay;
  private final SseEndpoint stream;
  private final Supplier<String> metrics;
  private final Supplier<SortedMap<String, Boolean>> reload;
  private final Supplier<List<String>> settings;

  AdminApi(
      CommandPeer live,
      BooleanSupplier hasSeeds,
      Supplier<String> metrics,
      Supplier<SortedMap<String, Boolean>> reload,
      Supplier<List<String>> settings) {
    this.live = live;
    this.peer = live.peer();
    this.stopped = peer.stopped().toCompletableFuture();
    this.readiness = new ReadinessCheck(peer, hasSeeds, System::nanoTime);
    this.overlay = new OverlayCache(peer.overlay());
    this.stream = new SseEndpoint("overlay", overlay::get);
    this.metrics = metrics;
    this.reload = reload;
    this.settings = settings;
  }

  List<HttpRoute> routes() {
    return List.of(
        new HttpRoute("GET", "/livez", Scope.PUBLIC, this::alive),
        new HttpRoute("GET", "/readyz", Scope.PUBLIC, this::ready),
        metricsRoute(metrics),
        new HttpRoute("GET", "/api/openapi.json", Scope.PUBLIC, AdminApi::description),
        new HttpRoute("GET", "/api/peer", call -> call.json(200, self())),
        new HttpRoute(
            "GET", "/api/peers", call -> call.answer(peer.peers().thenApply(AdminApi::peers))),
        new HttpRoute("GET", "/api/peers/{peer}/why", this::why),
        new HttpRoute(
            "GET", "/api/reach", call -> call.json(200, ReachabilityReport.of(peer.reach()))),
        new HttpRoute("GET", "/api/overlay", this::overlay),
        new HttpRoute("GET", "/api/stream", this::follow),
        new HttpRoute("GET", "/api/topics", call -> call.json(200, topics())),
        new HttpRoute("POST", "/api/topics/{topic}/events", this::publish),
        new HttpRoute("GET", "/api/dht", this::dht),
        new HttpRoute(
            "POST", "/api/dht/search", call -> call.answer(call.body().thenCompose(this::search))),
        new HttpRoute("GET", "/api/diagnosis", Scope.ADMIN, this::diagnose),
        new HttpRoute("PUT", "/api/log-levels/{logger}", AdminApi::logLevel),
        new HttpRoute("POST", "/api/reload", this::reload));
  }

  /** Returns the route that Prometheus scrapes. */
  static HttpRoute metricsRoute(Supplier<String> metrics) {
    return new HttpRoute(
        "GET",
        "/metrics",
        Scope.METRICS,
        call -> call.text(200, "text/plain; version=0.0.4; charset=utf-8", metrics.get()));
  }

  /** The same, and what breaks things. The overlay then says that it can be broken. */
  List<HttpRoute> routesOfDemo(BiFunction<String, JsonNode, CompletionStage<String>> breaker) {
    overlay.ofDemo();
    var routes = new ArrayList<>(routes());
    routes.add(new HttpRoute("POST", "/api/demo/{action}", call -> breakSomething(call, breaker)));
    return routes;
  }

  private static void breakSomething(
      HttpCall call, BiFunction<String, JsonNode, CompletionStage<String>> breaker) {
    call.answer(
        call.body()
            .thenCompose(body -> breaker.apply(call.variable(), json(body)))
            .thenApply(
                inTheWay -> {
                  if (!inTheWay.isEmpty()) {
                    throw new IllegalArgumentException(inTheWay);
                  }
                  return JsonFields.document();
                }));
  }

  private static JsonNode json(byte[] body) {
    try {
      return JSON.readTree(body);
    } catch (IOException e) {
      throw new IllegalArgumentException("send JSON, such as {\"peer\":\"12D3…\"}", e);
    }
  }

  private void alive(HttpCall call) {
    boolean ended = stopped.isCompletedExceptionally();
    health(call, ended ? "the peer has ended unasked; its log says why" : null);
  }

  private void ready(HttpCall call) {
    if (live.isStopping()) {
      health(call, "the node is stopping");
    } else {
      var unused =
          readiness
              .check()
              .thenAccept(
                  reason -> reason.ifPresentOrElse(why -> health(call, why), () -> alive(call)));
    }
  }

  /** 200, or 503 with a reason. */
  private static void health(HttpCall call, @Nullable String reason) {
    call.json(
        reason == null ? 200 : 503,
        JsonFields.document()
            .put("ok", reason == null)
            .put("reasons", reason == null ? List.of() : List.of(reason)));
  }

  private static void description(HttpCall call) {
    try (var in = AdminApi.class.getResourceAsStream("openapi.json")) {
      call.text(200, "application/json", new String(in.readAllBytes(), UTF_8));
    } catch (IOException e) {
      throw new UncheckedIOException("openapi.json cannot be read", e);
    }
  }

  private JsonFields self() {
    return JsonFields.document()
        .put("id", peer.id().toString())
        .put("dataCentre", peer.dataCentre(peer.id()))
        .put("version", "kaiku/" + Version.ofKaiku())
        .put("startedMs", ManagementFactory.getRuntimeMXBean().getStartTime())
        .put("addresses", texts(peer.addresses()));
  }

  private static JsonFields peers(List<RemotePeer> peers) {
    return JsonFields.document()
        .put(
            "peers",
            peers.stream()
                .map(
                    other ->
                        JsonFields.document()
                            .put("id", other.id().toString())
                            .put("dataCentre", other.labels().dataCentre())
                            .put("version", other.labels().agentVersion())
                            .put("addresses", texts(other.addresses()))
                            .put("protocols", other.protocols())
                            .put(
                                "connections",
                                other.connections().stream().map(AdminApi::link).toList()))
                .toList());
  }

  private static JsonFields link(RemotePeer.Link link) {
    return JsonFields.document()
        .put("address", link.address().toString())
        .put("outbound", link.outbound())
        .put("rttMs", link.rtt().map(rtt -> rtt.toNanos() / 1e6).orElse(null));
  }

  private void why(HttpCall call) {
    try {
      call.json(
          200,
          JsonFields.document()
              .put(
                  "decisions",
                  ReachabilityReport.why(peer.reach(), PeerId.parse(call.variable()))));
    } catch (MalformedException e) {
      call.refuse(400, "name a PeerId: " + e.getMessage());
    }
  }

  private void overlay(HttpCall call) {
    try {
      var unused = overlay.whole().thenAccept(text -> call.text(200, "application/json", text));
    } catch (KaikuException off) {
      call.refuse(503, String.valueOf(off.getMessage()));
    }
  }

  private void follow(HttpCall call) {
    try {
      var unused = overlay.get();
      stream.serve(call);
    } catch (KaikuException off) {
      call.refuse(503, String.valueOf(off.getMessage()));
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
        .put("peers", texts(now.peers()))
        .put("mesh", texts(now.mesh()));
  }

  /** Publishes the body as it is, and tells who has it. */
  private void publish(HttpCall call) {
    boolean traced = Request.extractQueryParameters(call.request()).get("traced") != null;
    call.answer(
        call.body()
            .thenCompose(
                body -> {
                  var topic = peer.topic(call.variable());
                  var event = Bytes.wrap(body);
                  return traced ? topic.publishTraced(event) : topic.publishInTurn(event);
                })
            .thenCompose(this::handed));
  }

  private CompletionStage<JsonFields> handed(Handed handed) {
    return peer.dataCentres(handed)
        .thenApply(
            dataCentres ->
                JsonFields.document()
                    .put("id", handed.id().hex())
                    .put("received", texts(handed.received()))
                    .put("sent", texts(handed.sent()))
                    .put("dataCentres", List.copyOf(dataCentres)));
  }

  private void dht(HttpCall call) {
    JsonFields table = JsonFields.document();
    try {
      call.answer(
          peer.dht()
              .table()
              .thenApply(buckets -> table.put("on", true).put("servers", servers(buckets))));
    } catch (KaikuException.Misconfigured off) {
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
    var sought = new String(body, UTF_8).strip();
    long beganNanos = System.nanoTime();
    var steps = new CopyOnWriteArrayList<JsonFields>();
    var dht =
        peer.dht()
            .watchedBy(
                step ->
                    steps.add(
                        JsonFields.document()
                            .put("afterMs", (System.nanoTime() - beganNanos) / 1e6)
                            .put("peer", step.peer().toString())
                            .put("what", step.what().name().toLowerCase(Locale.ROOT))
                            .put("closer", step.closer())));
    return found(dht, sought)
        .map(
            located ->
                JsonFields.document()
                    .put("peer", located.peer().toString())
                    .put("addresses", texts(located.addresses())))
        .runWith(Sink.seq(), peer.system())
        .thenApply(found -> JsonFields.document().put("steps", steps).put("found", found));
  }

  private static Source<Located, NotUsed> found(Dht dht, String sought) {
    try {
      return dht.findPeer(PeerId.parse(sought));
    } catch (MalformedException e) {
      return dht.findProviders(Dht.keyOf(sought), MAX_PROVIDERS);
    }
  }

  private static void logLevel(HttpCall call) {
    call.answer(
        call.body()
            .thenApply(
                body -> {
                  var level = new String(body, UTF_8).strip();
                  Logging.level(call.variable(), level);
                  return JsonFields.document().put("logger", call.variable()).put("level", level);
                }));
  }

  private void reload(HttpCall call) {
    call.answer(
        aside(reload)
            .thenApply(
                changed ->
                    JsonFields.document()
                        .put("taken", keys(changed, true))
                        .put("afterRestart", keys(changed, false))));
  }

  private void diagnose(HttpCall call) {
    call.answer(aside(() -> ProcessDiagnostics.of(settings.get())));
  }

  /** Does what takes long on a thread of its own. */
  private static <T> CompletionStage<T> aside(Supplier<T> task) {
    return CompletableFuture.supplyAsync(task, run -> Thread.ofVirtual().start(run));
  }

  private static List<String> keys(SortedMap<String, Boolean> changed, boolean taken) {
    return changed.entrySet().stream()
        .filter(setting -> setting.getValue() == taken)
        .map(Map.Entry::getKey)
        .toList();
  }

  static List<String> texts(List<?> things) {
    return things.stream().map(Object::toString).toList();
  }
}
