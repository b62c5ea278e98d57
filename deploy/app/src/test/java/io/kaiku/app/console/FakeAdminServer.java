package io.kaiku.app.console;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/** Serves the web console and a stub of the admin API with a given overlay. */
final class FakeAdminServer implements AutoCloseable {
  static final String TOKEN = "let me in";

  private static final String DHT =
      "{\"on\":true,\"servers\":[{\"sharedBits\":0,\"id\":\"12D3KooWone\"},"
          + "{\"sharedBits\":2,\"id\":\"12D3KooWtwo\"}],"
          + "\"steps\":[{\"afterMs\":1.5,\"peer\":\"12D3KooWone\",\"what\":\"answered\",\"closer\":7}],"
          + "\"found\":[{\"peer\":\"12D3KooWtwo\",\"addresses\":[\"/ip4/192.0.2.7/tcp/4001\"]}]}";

  private static final String REACH =
      """
      {"ports":[{"address":"/ip4/45.4.0.2/tcp/4001","nat":"symmetric NAT","confidence":0.4}],
       "addresses":[],"mapping":"","relays":["12D3KooWone"],"relayed":[],"reservations":0,
       "punches":[{"peer":"12D3KooWtwo","outcome":"direct","tookMs":312,"probability":0.9}]}
      """;

  private static final Map<String, String> TYPES =
      Map.of(
          "html", "text/html", "css", "text/css", "js", "text/javascript", "svg", "image/svg+xml");

  /** The write requests received, each as its path and body. */
  final List<String> changes = new CopyOnWriteArrayList<>();

  private final HttpServer server;
  private final List<HttpExchange> streamClients = new CopyOnWriteArrayList<>();
  private final ScheduledExecutorService keepAlive = Executors.newSingleThreadScheduledExecutor();
  private volatile JsonNode overlay;

  FakeAdminServer(int port, JsonNode overlay) throws IOException {
    this.overlay = overlay;
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), 0);
    server.setExecutor(Executors.newVirtualThreadPerTaskExecutor());
    server.createContext("/", this::file);
    server.createContext(
        "/api/overlay", exchange -> respond(exchange, 200, "application/json", json()));
    server.createContext("/api/stream", this::stream);
    server.createContext(
        "/api/dht", exchange -> respond(exchange, 200, "application/json", DHT.getBytes(UTF_8)));
    server.createContext(
        "/api/reach",
        exchange -> respond(exchange, 200, "application/json", REACH.getBytes(UTF_8)));
    for (var empty :
        Map.of("durable", "{\"topics\":[],\"total\":0,\"page\":1}", "group", "{\"groups\":[]}")
            .entrySet()) {
      byte[] body = empty.getValue().getBytes(UTF_8);
      server.createContext(
          "/api/" + empty.getKey(), exchange -> respond(exchange, 200, "application/json", body));
    }
    var unused =
        keepAlive.scheduleWithFixedDelay(
            () -> streamClients.forEach(client -> write(client, ":\n\n")), 1, 1, TimeUnit.SECONDS);
    server.createContext("/api/topics/", this::change);
    server.createContext("/api/demo/", this::change);
    server.start();
  }

  /**
   * Serves the web console for manual testing. The optional arguments are the port and the number
   * of peers per data centre.
   */
  public static void main(String... arguments) throws IOException {
    int port = arguments.length > 0 ? Integer.parseInt(arguments[0]) : 8080;
    var synthetic = new SyntheticOverlay(arguments.length > 1 ? Integer.parseInt(arguments[1]) : 2);
    var node = new FakeAdminServer(port, synthetic.at(System.currentTimeMillis()));
    System.out.println(node.address());
    var unused =
        Executors.newSingleThreadScheduledExecutor()
            .scheduleAtFixedRate(
                () -> node.push(synthetic.at(System.currentTimeMillis())), 1, 1, TimeUnit.SECONDS);
  }

  URI address() {
    return URI.create("http://127.0.0.1:" + server.getAddress().getPort() + "/");
  }

  /** Returns whether a stream is open, which it finds out by writing to each. */
  boolean hasStreamClients() {
    streamClients.forEach(client -> write(client, ":\n\n"));
    return !streamClients.isEmpty();
  }

  /** Replaces the overlay and sends it to all event stream clients. */
  void push(JsonNode overlay) {
    this.overlay = overlay;
    streamClients.forEach(this::push);
  }

  private void push(HttpExchange client) {
    write(client, "event: overlay\ndata: " + overlay + "\n\n");
  }

  private synchronized void write(HttpExchange client, String text) {
    try {
      client.getResponseBody().write(text.getBytes(UTF_8));
      client.getResponseBody().flush();
    } catch (IOException e) {
      streamClients.remove(client);
    }
  }

  private void stream(HttpExchange exchange) throws IOException {
    exchange.getResponseHeaders().set("Content-Type", "text/event-stream");
    exchange.sendResponseHeaders(200, 0);
    push(exchange);
    streamClients.add(exchange);
  }

  private void change(HttpExchange exchange) throws IOException {
    var authorization = exchange.getRequestHeaders().getFirst("Authorization");
    if (("Bearer " + TOKEN).equals(authorization)) {
      changes.add(
          exchange.getRequestURI()
              + " "
              + new String(exchange.getRequestBody().readAllBytes(), UTF_8));
      var result = "{\"received\":[\"one\",\"two\"],\"sent\":[],\"dataCentres\":[\"ap\",\"eu\"]}";
      respond(exchange, 200, "application/json", result.getBytes(UTF_8));
    } else {
      respond(exchange, 401, "application/json", "{}".getBytes(UTF_8));
    }
  }

  private void file(HttpExchange exchange) throws IOException {
    var path = exchange.getRequestURI().getPath();
    var name = path.equals("/") ? "index.html" : path.substring(1);
    try (var file = getClass().getResourceAsStream("/io/kaiku/app/page/" + name)) {
      if (file == null) {
        respond(exchange, 404, "text/plain", new byte[0]);
      } else {
        var type = TYPES.getOrDefault(name.replaceFirst(".*\\.", ""), "text/plain");
        respond(exchange, 200, type, file.readAllBytes());
      }
    }
  }

  private byte[] json() {
    return overlay.toString().getBytes(UTF_8);
  }

  private static void respond(HttpExchange exchange, int status, String type, byte[] body)
      throws IOException {
    exchange.getResponseHeaders().set("Content-Type", type);
    exchange.getResponseHeaders().set("Content-Security-Policy", "default-src 'self'");
    exchange.sendResponseHeaders(status, body.length == 0 ? -1 : body.length);
    exchange.getResponseBody().write(body);
    exchange.close();
  }

  @Override
  public void close() {
    keepAlive.shutdownNow();
    server.stop(0);
  }
}
