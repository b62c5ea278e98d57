package io.kaiku.examples;

import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.SimpleFileServer;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.streams.CallException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.topic.TopicRules;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The backend of the page in {@code deploy/examples/browser}, whose script {@code run} starts it.
 */
public final class WebShop {
  private static final Map<String, Long> CENTS = Map.of("tea", 450L, "coffee", 620L, "cocoa", 380L);

  private WebShop() {}

  // A page can send anything, so its values may be missing.
  record Query(@Nullable String article) {}

  record Order(@Nullable String article, int count) {}

  record Price(long cents) {}

  record Shipment(String article, int count, String customer) {}

  /** Takes the directory of the page and the HTTP port, and runs until the process is stopped. */
  public static void main(String[] arguments) throws IOException {
    int port = Integer.parseInt(arguments[1]);
    EventBus bus = start();
    try {
      HttpServer http = serve(Path.of(arguments[0]), port, bus.peer()::addresses);
      System.out.println("Open http://localhost:" + http.getAddress().getPort());
    } catch (BindException e) {
      System.err.println("Cannot use port " + port + ": " + e.getMessage() + ". Pass another one.");
      System.exit(1);
    }
  }

  /** Starts a bus that responds with prices, and publishes a shipment for each valid order. */
  static EventBus start() {
    EventBus bus =
        EventBus.builder()
            .open() // A page has no ticket.
            .listen(listenAddresses())
            .config("kaiku.streams.overlay = off") // Otherwise every page could watch the network.
            .startBlocking();

    bus.requests("prices", Codec.json(Query.class), Codec.json(Price.class))
        .respond(request -> priceOf(request.value().article()));

    TopicRules ownEventsOnly = TopicRules.signed().withPublishers(Set.of(bus.peer().id()));
    EventTopic<Shipment> shipments =
        bus.topic("shipments", Codec.json(Shipment.class), ownEventsOnly);
    bus.topic("orders", Codec.json(Order.class), TopicRules.signed().withMaxBytes(256))
        .consumer()
        .start(message -> ship(message.value(), message.from(), shipments));
    return bus;
  }

  /** WebRTC Direct needs Java 25. */
  private static String[] listenAddresses() {
    return Stream.of("/udp/0/quic-v1/webtransport", "/udp/0/webrtc-direct", "/tcp/0/ws")
        .filter(transport -> Runtime.version().feature() >= 25 || !transport.contains("webrtc"))
        .map(transport -> "/ip4/127.0.0.1" + transport)
        .toArray(String[]::new);
  }

  private static Price priceOf(@Nullable String article) {
    Long cents = article == null ? null : CENTS.get(article);
    if (cents == null) {
      throw new CallException(CallException.Code.NOT_FOUND, "no such article");
    }
    return new Price(cents);
  }

  private static void ship(Order order, String customer, EventTopic<Shipment> shipments) {
    String article = order.article();
    if (article != null
        && CENTS.containsKey(article)
        && order.count() >= 1
        && order.count() <= 99) {
      var unused = shipments.publish(new Shipment(article, order.count(), customer));
    }
  }

  /** Serves the files of the page, and the current addresses of the bus as {@code seeds.json}. */
  static HttpServer serve(Path page, int port, Supplier<List<Multiaddr>> addresses)
      throws IOException {
    HttpServer http =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), 0);
    http.createContext("/", SimpleFileServer.createFileHandler(page.toRealPath()));
    http.createContext(
        "/seeds.json",
        exchange -> {
          String[] seeds = addresses.get().stream().map(Multiaddr::toString).toArray(String[]::new);
          byte[] json = Codec.json(String[].class).encode(seeds).toArray();
          exchange.getResponseHeaders().set("Content-Type", "application/json");
          exchange.getResponseHeaders().set("Cache-Control", "no-store");
          exchange.sendResponseHeaders(200, json.length);
          try (var body = exchange.getResponseBody()) {
            body.write(json);
          }
        });
    http.start();
    return http;
  }
}
