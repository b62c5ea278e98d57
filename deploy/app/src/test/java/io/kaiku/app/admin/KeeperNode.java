package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpHeaders;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Supplier;

/** A peer with its admin server, and an HTTP client that checks each response against the API. */
final class KeeperNode implements AutoCloseable {
  private static final String TOKEN = "0123456789abcdef";
  private static final HttpClient CLIENT = HttpClient.newHttpClient();

  final EventBus bus;
  final List<HttpRoute> routes;
  private final CommandPeer live;
  private final AdminServer server;

  KeeperNode(Path directory, String settings, Supplier<String> metrics) throws IOException {
    var token = new TokenFile(Files.writeString(directory.resolve("token"), TOKEN));
    live =
        CommandPeer.start(
            Peer.builder()
                .listen(CommandPeer.LOOPBACK)
                .dataFolder(directory.resolve("data"))
                .config("kaiku {" + settings + "}"));
    bus = EventBus.of(live.peer());
    var api = new AdminApi(live, () -> false, metrics, TreeMap::new, List::of);
    routes = api.routes();
    server = AdminServer.start(AdminAddress.parse("0"), AdminAccess.openReads(token), routes);
  }

  /** Sends a request without a token. */
  HttpResponse<String> sendAnonymously(String method, String path) {
    return send(HttpRequest.newBuilder(uri(path)).method(method, BodyPublishers.noBody()));
  }

  /** Sends a request with the token, and with headers as pairs of a name and a value. */
  HttpResponse<String> send(String method, String path, String body, String... headers) {
    var request = authorized(path).method(method, BodyPublishers.ofString(body));
    return send(headers.length == 0 ? request : request.headers(headers));
  }

  private static HttpResponse<String> send(HttpRequest.Builder request) {
    var response = CLIENT.sendAsync(request.build(), BodyHandlers.ofString()).join();
    OpenApi.check(response);
    return response;
  }

  HttpResponse<Void> head(String path) {
    return CLIENT.sendAsync(authorized(path).HEAD().build(), BodyHandlers.discarding()).join();
  }

  HttpHeaders headersOfStream(String path) throws IOException {
    var response = CLIENT.sendAsync(authorized(path).build(), BodyHandlers.ofInputStream()).join();
    response.body().close();
    return response.headers();
  }

  private HttpRequest.Builder authorized(String path) {
    return HttpRequest.newBuilder(uri(path)).header("Authorization", "Bearer " + TOKEN);
  }

  /** Sends a request that must succeed. */
  JsonNode call(String method, String path, String body) {
    var response = send(method, path, body);
    assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
    return KaikuProcess.json(response.body());
  }

  /** Opens a stream of server-sent events. */
  Events open(String path) throws IOException {
    var url = uri(path);
    var socket = new Socket(url.getHost(), url.getPort());
    var request = "GET " + path + " HTTP/1.0\r\nAuthorization: Bearer " + TOKEN + "\r\n\r\n";
    socket.getOutputStream().write(request.getBytes(UTF_8));
    return new Events(socket);
  }

  /** Returns all events of a stream that ends. */
  List<JsonNode> readAll(String path) throws IOException {
    var all = new ArrayList<JsonNode>();
    try (var events = open(path)) {
      events.data.forEachRemaining(all::add);
    }
    return all;
  }

  URI uri(String path) {
    return URI.create(server.url()).resolve(path);
  }

  @Override
  public void close() {
    server.close();
    live.close();
  }

  /** The data of server-sent events. */
  static final class Events implements AutoCloseable {
    private final Socket socket;
    private final Iterator<JsonNode> data;

    private Events(Socket socket) throws IOException {
      this.socket = socket;
      this.data =
          new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8))
              .lines()
              .filter(line -> line.startsWith("data: "))
              .map(line -> KaikuProcess.json(line.substring("data: ".length())))
              .iterator();
    }

    /** Returns the next event, which must have a name. It skips {@code ready} unless that is it. */
    JsonNode next(String name) {
      var event = data.next();
      if (event.path("event").asText().equals("ready") && !name.equals("ready")) {
        event = data.next();
      }
      assertThat(event.path("event").asText()).as("%s", event).isEqualTo(name);
      return event;
    }

    /** Waits until the server has ended the stream. */
    void awaitEnd() {
      assertThat(data.hasNext()).isFalse();
    }

    @Override
    public void close() throws IOException {
      socket.close();
    }
  }
}
