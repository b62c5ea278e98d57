package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.app.trust.CaDirectory;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.records.Records;
import io.kaiku.streams.CallException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.topic.TopicRules;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Tests the admin server of a peer with one neighbour, which subscribes to {@code orders/eu}. */
@ResourceLock("kamon")
class AdminServerTest {
  private static final String TOKEN = "0123456789abcdef";
  private static final String TOPIC = "orders/eu";
  private static final String TRACEPARENT =
      "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

  private static final HttpClient CLIENT = HttpClient.newHttpClient();

  private static Peer neighbour;
  private static CommandPeer live;
  private static Telemetry telemetry;
  private static List<HttpRoute> routes;
  private static TokenFile adminToken;
  private static AdminServer server;

  @BeforeAll
  static void start(@TempDir Path directory) throws IOException {
    var token = Files.writeString(directory.resolve("token"), TOKEN + "\n");
    telemetry = Telemetry.start();
    neighbour = peer("us").startBlocking();
    neighbour.topic(TOPIC).join();
    EventBus.of(neighbour)
        .requests("echo", Codec.utf8(), Codec.utf8())
        .respond(
            request -> {
              if (request.value().equals("missing")) {
                throw new CallException(CallException.Code.NOT_FOUND, "none", Map.of("sku", "7"));
              }
              return request.value() + request.header("suffix").orElse("");
            });
    live =
        CommandPeer.start(
            peer("eu")
                .dataFolder(directory.resolve("data"))
                .keepOrdered("kept")
                .config("kaiku.standby { enabled = on, roles = [seed] }")
                .seeds(neighbour.addresses().getFirst().toString()));
    var kept = EventBus.of(live.peer()).topic("kept", Codec.utf8()).durable();
    Meta identified = Meta.key("1").eventId("1");
    Wait.value(
        kept.createSubscription("audit", Start.beginning())
            .thenCompose(done -> kept.publish("1", identified))
            .thenCompose(stored -> kept.publish("1", identified)));
    neighbour.topic(TOPIC).ready(0, Duration.ofSeconds(1));
    Wait.value(live.peer().topic(TOPIC).ready(1, Wait.TIMEOUT));
    routes =
        new AdminApi(
                live,
                () -> true,
                telemetry::scrape,
                () -> new TreeMap<>(Map.of("a", true, "b", false)),
                () -> List.of("a = 1"))
            .routes();
    adminToken = new TokenFile(token);
    server = start(adminToken, routes);
  }

  private static PeerBuilder peer(String dataCentre) {
    return Peer.builder()
        .listen(CommandPeer.LOOPBACK)
        .dataCentre(dataCentre)
        .config("kaiku.gossipsub.publish.min-ack-timeout = 15s")
        .dhtServer()
        .protocol(Records.protocol());
  }

  private static AdminServer start(TokenFile token, List<HttpRoute> routes) {
    return AdminServer.start(AdminAddress.parse("0"), AdminAccess.openReads(token), routes);
  }

  @AfterAll
  static void stop() {
    server.close();
    live.close();
    neighbour.close();
    telemetry.close();
  }

  @Test
  void everyResponseMatchesTheOpenApiSchema() throws Exception {
    var description = json(get("/api/openapi.json"));
    for (var path : description.path("paths").properties()) {
      for (var method : path.getValue().properties()) {
        var operation = method.getKey() + " " + path.getKey();
        if (List.of("get /api/stream", "get /api/topics/{topic}/events").contains(operation)) {
          continue; // these streams never end
        }
        if (path.getKey().matches("/api/(durable|deliveries|catalogue|group|tables)/.*")) {
          continue; // DurableApiTest, ManagementApiTest and TableApiTest check them
        }
        var url =
            path.getKey()
                .replace("{topic}", "orders%2Feu")
                .replace("{subject}", "echo")
                .replace("{logger}", "io.kaiku.test")
                .replace("{peer}", json(get("/api/peer")).path("id").asText());
        var response = send(url, method.getKey().toUpperCase(java.util.Locale.ROOT), "INFO", TOKEN);

        assertThat(response.statusCode()).as(operation).isEqualTo(200);
        OpenApi.check(response);
      }
    }
  }

  @Test
  void aRequestReturnsItsResponseOrTheStatusOfItsFailure() throws Exception {
    assertThat(
            send("/api/requests/echo?timeoutMs=20000&header=Suffix=!", "POST", "hello", TOKEN)
                .body())
        .isEqualTo("hello!");

    var missing = send("/api/requests/echo", "POST", "missing", TOKEN);
    assertThat(missing.statusCode()).isEqualTo(404);
    assertThat(json(missing).path("details").path("sku").asText()).isEqualTo("7");
    assertThat(send("/api/requests/missing", "POST", "", TOKEN).statusCode()).isEqualTo(503);
    assertThat(send("/api/requests/echo?timeoutMs=soon", "POST", "", TOKEN).statusCode())
        .isEqualTo(400);
    assertThat(send("/api/requests/echo", "POST", "", "wrong").statusCode()).isEqualTo(401);
  }

  @Test
  void openApiListsEveryRoute() throws Exception {
    var described = new TreeSet<String>();
    for (var path : json(get("/api/openapi.json")).path("paths").properties()) {
      path.getValue()
          .fieldNames()
          .forEachRemaining(
              method ->
                  described.add(method.toUpperCase(java.util.Locale.ROOT) + " " + path.getKey()));
    }

    assertThat(routes)
        .extracting(route -> route.method() + " " + route.path())
        .containsExactlyInAnyOrderElementsOf(described);
  }

  /**
   * Compares the documented metrics with those exported after a failed handshake, a publish and a
   * Kamon tick.
   */
  @Test
  void theDocumentedMetricsMatchTheExportedOnes(@TempDir Path directory) throws Exception {
    var ca = new CaDirectory(directory);
    ca.create();
    ca.issue("billing", List.of(), Duration.ofDays(1));
    String border = "kaiku.border { enabled = on, allow-open-network = on }";
    try (Peer service =
            peer("eu").serviceCertificates(directory.resolve("billing")).startBlocking();
        Peer eu = keeper("eu", directory).config(border).startBlocking();
        Peer us = keeper("us", directory).config(border).startBlocking()) {
      assertThat(service.service(service.id())).isEqualTo("billing");
      us.seeds(eu.addresses().getFirst().toString());
      var replicated = TopicDefinition.of("stock").withSites("eu", "us");
      Wait.untilAsserted(() -> Wait.value(EventBus.of(us).catalogue().declare(replicated)));
      telemetry.observe(us);
      Wait.value(EventBus.of(us).topic("stock", Codec.utf8()).durable().publish("tea"));
      var timers = EventBus.of(us).timers("timers", Codec.utf8());
      Wait.value(
          EventBus.of(us)
              .catalogue()
              .declare(TopicDefinition.table("timers").withSites("us").withHomeSite("us")));
      var unused = timers.onDue(timer -> {});
      Wait.value(timers.schedule("due", Duration.ZERO, ""));
      compareMetrics();
    }
  }

  private static PeerBuilder keeper(String site, Path directory) {
    return peer(site)
        .dataFolder(directory.resolve(site))
        .config("kaiku.durable.catalogue { enabled = on, managers = all }");
  }

  private static void compareMetrics() throws Exception {
    var documented =
        names(Files.readString(Path.of("../docs/reference/monitoring.md")), "`(kaiku_\\w+)`[,| ]");
    assertThat(documented).hasSizeGreaterThan(10);
    var address = live.peer().addresses().getFirst().toString().split("/");
    try (var client = new Socket(address[2], Integer.parseInt(address[4]))) {
      write(client, "GET / HTTP/1.1\r\n\r\n");
      client.getInputStream().readAllBytes();
    }
    assertThat(send("/api/topics/orders%2Feu/events", "POST", "hello", TOKEN).statusCode())
        .isEqualTo(200);

    Wait.untilAsserted(
        () ->
            assertThat(names(get("/metrics").body(), "# TYPE (kaiku_\\w+) "))
                .isEqualTo(documented));
  }

  private static SortedSet<String> names(String text, String pattern) {
    var names = new TreeSet<String>();
    Pattern.compile(pattern).matcher(text).results().forEach(found -> names.add(found.group(1)));
    return names;
  }

  @Test
  void theEventStreamShowsAllMembers() throws Exception {
    try (var client = connect()) {
      write(client, "GET /api/stream HTTP/1.0\r\n\r\n");
      var complete =
          data(lines(client))
              .limit(30) // at most one event per second
              .filter(
                  overlay ->
                      overlay
                          .path("peers")
                          .findValuesAsText("reports")
                          .equals(List.of("true", "true")))
              .findFirst();

      assertThat(complete.orElseThrow().path("peers").findValuesAsText("dataCentre"))
          .containsExactlyInAnyOrder("eu", "us");
    }
  }

  @Test
  void publishRespondsWithTheRecipients() throws Exception {
    var published = json(send("/api/topics/orders%2Feu/events", "POST", "hello", TOKEN));

    assertThat(published.path("received").path(0).asText()).isEqualTo(neighbour.id().toString());
    assertThat(published.path("dataCentres").path(0).asText()).isEqualTo("us");
  }

  @Test
  void anEventCarriesItsMetadataAndTheTraceContextOfItsRequest() throws Exception {
    var received = new LinkedBlockingQueue<Message<Bytes>>();
    var topic = EventBus.of(neighbour).topic(TOPIC, Codec.bytes());
    var subscription = topic.consumer().subject("eu.*").start(received::add);
    get("/api/overlay"); // starts tracing
    var query = "?key=f%C3%BCr&subject=eu.placed&header=Tenant=a%3Db&header=empty=&traced";

    var published = json(publish("orders%2Feu", query, TRACEPARENT).join());
    var malformed = json(publish("orders%2Feu", "?subject=eu.paid", "00-xyz").join());

    var message = received.take();
    assertThat(message.key()).isEqualTo("für");
    assertThat(message.subject()).isEqualTo("eu.placed");
    assertThat(message.headers())
        .isEqualTo(
            Map.of(
                "tenant", "a=b", "empty", "", "traceparent", TRACEPARENT, "tracestate", "a=1,b=2"));
    assertThat(published.path("id").asText()).isEqualTo(message.id().hex());
    assertThat(published.path("epoch").asText()).isEqualTo(message.epoch());
    assertThat(published.path("sequence").asLong()).isEqualTo(message.sequence());
    assertThat(malformed.path("sequence").asLong()).isEqualTo(message.sequence() + 1);
    assertThat(received.take().headers()).isEmpty();
    subscription.close();

    var traced = awaitTrace(message.id().hex()).path("metadata");
    assertThat(traced.path("key").asText()).isEqualTo("für");
    assertThat(traced.path("sequence").asLong()).isEqualTo(message.sequence());
    assertThat(traced.path("headers").path("traceparent").asText()).isEqualTo(TRACEPARENT);
    assertThat(traced.path("headers").path("tenant").asText("absent"))
        .as("may be secret")
        .isEmpty();
  }

  private static JsonNode awaitTrace(String id) throws IOException {
    try (var client = connect()) {
      write(client, "GET /api/stream HTTP/1.0\r\n\r\n");
      return data(lines(client))
          .limit(30)
          .flatMap(overlay -> StreamSupport.stream(overlay.path("events").spliterator(), false))
          .filter(event -> event.path("id").asText().equals(id))
          .findFirst()
          .orElseThrow();
    }
  }

  @Test
  void concurrentRequestsGetTheirOwnIdsAndSequenceNumbers() {
    var pending =
        IntStream.range(0, 20).mapToObj(i -> publish("orders%2Feu", "", TRACEPARENT)).toList();

    var results = pending.stream().map(response -> json(response.join())).toList();

    assertThat(results).extracting(result -> result.path("id").asText()).doesNotHaveDuplicates();
    assertThat(results)
        .extracting(result -> result.path("sequence").asLong())
        .doesNotHaveDuplicates();
  }

  @Test
  void anUnsignedTopicIgnoresTheTraceContextButRejectsMetadata() {
    var joined = live.peer().topic("unsigned", TopicRules.unsigned()).join();
    var remote = neighbour.topic("unsigned", TopicRules.unsigned()).join();

    var plain = publish("unsigned", "", TRACEPARENT).join();
    var keyed = publish("unsigned", "?key=42", TRACEPARENT).join();
    joined.close();
    remote.close();

    assertThat(plain.statusCode()).isEqualTo(200);
    assertThat(json(plain).path("epoch").isNull()).isTrue();
    assertThat(json(plain).path("sequence").isNull()).isTrue();
    assertThat(keyed.statusCode()).isEqualTo(400);
    assertThat(keyed.body()).contains("cannot have a key");
  }

  private static CompletableFuture<HttpResponse<String>> publish(
      String topic, String query, String traceparent) {
    return CLIENT.sendAsync(
        request(server, "/api/topics/" + topic + "/events" + query)
            .POST(BodyPublishers.ofString("hello"))
            .header("Authorization", "Bearer " + TOKEN)
            .header("traceparent", traceparent)
            .header("tracestate", "a=1")
            .header("tracestate", "b=2")
            .build(),
        BodyHandlers.ofString());
  }

  @Test
  void aClientReceivesTheEventsThatMatchItsSubjectsUntilItDisconnects() throws Exception {
    var topic = EventBus.of(neighbour).topic("streamed", Codec.utf8());
    try (var client = connect()) {
      write(
          client,
          "GET /api/topics/streamed/events?subject=eu.%3E&subject=*.paid HTTP/1.0\r\n"
              + "Authorization: Bearer "
              + TOKEN
              + "\r\n\r\n");
      Wait.value(topic.ready());
      var meta = Meta.key("42").subject("eu.placed").header("note", "a\n\ndata: b");
      var unused = topic.publish("one\ntwo", meta);
      unused = topic.publish("filtered", Meta.none().subject("us.placed"));
      unused = topic.publish("three", Meta.none().subject("us.paid"));

      var events = data(lines(client)).limit(2).toList();

      assertThat(events)
          .extracting(event -> event.path("sequence") + " " + event.path("data").asText())
          .containsExactly("1 one\ntwo", "3 three");
      assertThat(events.getFirst().path("key").asText()).isEqualTo("42");
      assertThat(events.getFirst().path("headers").path("note").asText()).isEqualTo("a\n\ndata: b");
    }
    // The node notices the disconnection when a write fails.
    while (live.peer().topic("streamed").peers().joined()) {
      Wait.value(topic.publish("more", Meta.none().subject("us.paid")));
    }
  }

  private static Stream<String> lines(Socket client) throws IOException {
    return new BufferedReader(new InputStreamReader(client.getInputStream(), UTF_8)).lines();
  }

  /** Returns the JSON of each server-sent event. */
  private static Stream<JsonNode> data(Stream<String> lines) {
    return lines
        .filter(line -> line.startsWith("data: "))
        .map(line -> KaikuProcess.json(line.substring("data: ".length())));
  }

  @Test
  void aNodeWithoutConnectionsIsNotReady() throws Exception {
    var isolated = CommandPeer.start(peer("ap"));
    try (isolated;
        var other =
            start(
                new TokenFile(null),
                new AdminApi(isolated, () -> true, telemetry::scrape, TreeMap::new, List::of)
                    .routes())) {
      var response = CLIENT.send(request(other, "/readyz").build(), BodyHandlers.ofString());

      assertThat(response.statusCode()).isEqualTo(503);
      assertThat(json(response).path("reasons").path(0).asText())
          .contains("no seed or other peer is connected");
    }
    assertThat(isolated.isStopping()).isTrue();
  }

  @Test
  void changesRequireTheToken() throws Exception {
    for (var wrong : List.of("", "0123456789abcdeX", TOKEN + "0")) {
      var response = send("/api/reload", "POST", "", wrong);

      assertThat(response.statusCode()).isEqualTo(401);
      assertThat(response.headers().firstValue("WWW-Authenticate")).hasValue("Bearer");
    }
    assertThat(get("/api/diagnosis").statusCode()).isEqualTo(401);
    try (var open = start(new TokenFile(null), routes)) {
      var reload = request(open, "/api/reload").POST(BodyPublishers.noBody()).build();
      var response = CLIENT.send(reload, BodyHandlers.ofString());

      assertThat(response.statusCode()).isEqualTo(403);
      assertThat(response.body()).contains("--admin-token-file");
    }
  }

  @Test
  void aBodyThatIsAnnouncedAsTooLargeIsRefusedBeforeItArrives() throws Exception {
    try (Socket client = beginBody(10_000_000_000L, 1)) {
      assertThat(new String(client.getInputStream().readNBytes(12), UTF_8))
          .isEqualTo("HTTP/1.1 413");
    }
  }

  private static Socket beginBody(long announced, int sent) throws IOException {
    var client = connect();
    String head =
        "POST /api/topics/large/events HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer "
            + TOKEN
            + "\r\nContent-Length: "
            + announced
            + "\r\n\r\n";
    client.getOutputStream().write((head + "x".repeat(sent)).getBytes(UTF_8));
    return client;
  }

  @Test
  void invalidRequestsGetSpecificErrors() throws Exception {
    var level = send("/api/log-levels/io.kaiku", "PUT", "LOUD", TOKEN);
    var topic = send("/api/topics/" + "x".repeat(600) + "/events", "POST", "x", TOKEN);
    var large = send("/api/topics/large/events", "POST", "x".repeat((1 << 20) + 1), TOKEN);
    var method = send("/api/peers", "DELETE", "", TOKEN);
    var path = get("/api/pears");

    assertThat(level.statusCode()).isEqualTo(400);
    assertThat(level.body()).contains("use TRACE, DEBUG, INFO");
    assertThat(topic.statusCode()).isEqualTo(400);
    assertThat(large.statusCode()).isEqualTo(413);
    assertThat(send("/api/catalogue/t", "PUT", "```json\n{}\n```", TOKEN).body())
        .contains("neither a form nor a JSON object, and begins with a code fence");
    assertThat(method.statusCode()).isEqualTo(405);
    assertThat(method.headers().firstValue("Allow")).hasValue("GET");
    assertThat(path.statusCode()).isEqualTo(404);
    assertThat(json(path).path("error").asText()).contains("/api/openapi.json");
    for (var query :
        Map.of(
                "POST header=tenant", "write it as NAME=VALUE",
                "POST header=a%20b=c", "is not a valid header name",
                "POST subject=eu.*", "has a wildcard",
                "POST key=1&key=2", "has only one key",
                "POST key=%ff", "error",
                "GET subject=%ff", "error",
                "GET subject=%3E.eu", "has a misplaced wildcard")
            .entrySet()) {
      var parts = query.getKey().split(" ", 2);
      var response = send("/api/topics/t/events?" + parts[1], parts[0], "x", TOKEN);
      assertThat(response.statusCode()).as(query.getKey()).isEqualTo(400);
      assertThat(response.body()).contains(query.getValue());
    }
  }

  /** Guards against DNS rebinding. */
  @Test
  void rejectsUnknownHostNames() throws Exception {
    assertThat(statusFor("rebound.example.org")).isEqualTo(421);
    for (var allowed : List.of("localhost:9", "127.0.0.1", "[::1]:9", "eu-1:9100", "a.localhost")) {
      assertThat(statusFor(allowed)).as(allowed).isEqualTo(200);
    }
  }

  private static int statusFor(String host) throws IOException {
    try (var socket = connect()) {
      write(socket, "GET /livez HTTP/1.1\r\nHost: " + host + "\r\n\r\n");
      return Integer.parseInt(
          new String(socket.getInputStream().readNBytes(12), UTF_8).substring(9));
    }
  }

  @Test
  void responsesCarrySecurityHeaders() throws Exception {
    assertThat(get("/api/peer").headers().map())
        .containsEntry("Cache-Control", List.of("no-store"))
        .containsEntry("X-Content-Type-Options", List.of("nosniff"))
        .containsKey("Content-Security-Policy");
    assertThat(get("/").headers().map().get("Content-Security-Policy").getFirst())
        .contains("default-src 'self'", "frame-ancestors 'none'");
  }

  @Test
  void idleAndStalledClientsDoNotBlockTheServer() throws Exception {
    var stalled = new ArrayList<Socket>();
    // A full server closes idle connections, so other tests must not share this one.
    try (var full = start(adminToken, routes)) {
      var url = URI.create(full.url());
      for (int i = 0; i < 400; i++) { // more than the connection limit
        var socket = new Socket(url.getHost(), url.getPort());
        stalled.add(socket);
        switch (i % 3) {
          case 0 -> {} // sends nothing
          case 1 -> // sends an incomplete body
              write(
                  socket,
                  "POST /api/topics/a/events HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n"
                      + "Authorization: Bearer "
                      + TOKEN
                      + "\r\n\r\nx");
          default -> // never reads; ten clients fill their buffers, more than there are threads
              write(
                  socket,
                  "GET /api/openapi.json HTTP/1.1\r\nHost: localhost\r\n\r\n"
                      .repeat(i < 30 ? 99 : 1));
        }
      }

      try (var probe = new Socket(url.getHost(), url.getPort())) {
        probe.setSoTimeout(25_000); // less than the idle timeout of a server that is not full
        write(probe, "GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n");
        assertThat(probe.getInputStream().readNBytes(12)).asString(UTF_8).isEqualTo("HTTP/1.1 200");
      }
    } finally {
      for (var socket : stalled) {
        socket.close();
      }
    }
  }

  private static Socket connect() throws IOException {
    var url = URI.create(server.url());
    return new Socket(url.getHost(), url.getPort());
  }

  private static void write(Socket socket, String text) throws IOException {
    socket.getOutputStream().write(text.getBytes(UTF_8));
  }

  private static HttpResponse<String> get(String path) throws Exception {
    return send(path, "GET", "", "");
  }

  private static HttpResponse<String> send(String path, String method, String body, String token)
      throws Exception {
    var request = request(server, path);
    if (method.equals("GET")) {
      request.GET();
    } else {
      request.method(method, BodyPublishers.ofString(body));
    }
    if (!token.isEmpty()) {
      request.header("Authorization", "Bearer " + token);
    }
    return CLIENT.send(request.build(), BodyHandlers.ofString());
  }

  private static HttpRequest.Builder request(AdminServer to, String path) {
    return HttpRequest.newBuilder(URI.create(to.url()).resolve(path))
        .timeout(Duration.ofSeconds(20));
  }

  private static JsonNode json(HttpResponse<String> response) {
    return KaikuProcess.json(response.body());
  }
}
