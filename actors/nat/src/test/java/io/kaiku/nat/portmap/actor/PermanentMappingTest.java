package io.kaiku.nat.portmap.actor;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.nat.portmap.core.Upnp;
import io.kaiku.reach.mapping.PortMappings.Inside;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.List;
import java.util.NavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the removal of stale mappings with a UPnP router that rejects leases with error 725. */
class PermanentMappingTest {
  private static final InetAddress HOST = InetAddress.getLoopbackAddress();

  private static final int CRASHED = 4_001;
  private static final int CURRENT = 4_002;

  /** The arguments of each AddPortMapping, by external port. */
  private final NavigableMap<Integer, String> table = new ConcurrentSkipListMap<>();

  private volatile boolean supportsLeases;
  private HttpServer http;
  private DatagramSocket ssdp;

  @BeforeEach
  void start() throws IOException {
    http = HttpServer.create(new InetSocketAddress(HOST, 0), 0);
    http.createContext("/", this::serve);
    http.start();
    ssdp = new DatagramSocket(0, HOST);
    Thread.ofPlatform().daemon().start(this::respondToSearches);
  }

  @AfterEach
  void stop() {
    http.stop(0);
    ssdp.close();
  }

  @Test
  void theMappingOfACrashedPeerIsRemovedByTheNextOne() throws Exception {
    assertThat(newClient().map(List.of(tcp(CRASHED))).status()).isEqualTo("by UPnP, permanent");
    assertThat(table).containsOnlyKeys(CRASHED);

    RouterClient next = newClient();
    var unused = next.map(List.of(tcp(CURRENT)));
    assertThat(table).containsOnlyKeys(CURRENT);

    next.unmap();
    assertThat(table).isEmpty();
  }

  @Test
  void anEarlierExternalPortOfTheSameListenerIsRemoved() {
    table.put(20_000, Upnp.mapping(tcp(CURRENT), 20_000, HOST, 0));

    var unused = newClient().map(List.of(tcp(CURRENT)));

    assertThat(table).containsOnlyKeys(CURRENT);
  }

  @Test
  void theMappingsOfRunningPeersOtherHostsAndOtherProgramsStay() throws IOException {
    try (var tcp = new ServerSocket(0, 1, HOST);
        var udp = new DatagramSocket(0, HOST)) {
      InetAddress otherHost = InetAddress.getByAddress(new byte[] {127, 0, 0, 2});
      table.put(1, Upnp.mapping(tcp(tcp.getLocalPort()), 1, HOST, 0));
      table.put(2, Upnp.mapping(new Inside(Protocol.UDP, udp.getLocalPort()), 2, HOST, 0));
      table.put(3, Upnp.mapping(tcp(CRASHED), 3, otherHost, 0));
      table.put(4, Upnp.mapping(tcp(CRASHED), 4, HOST, 0).replace("Kaiku", "a game"));
      table.put(5, Upnp.mapping(tcp(99_999), 5, HOST, 0));

      var unused = newClient().map(List.of(tcp(CURRENT)));

      assertThat(table).containsOnlyKeys(1, 2, 3, 4, 5, CURRENT);
    }
  }

  @Test
  void aLeaseIsUsedWhereTheGatewaySupportsIt() {
    supportsLeases = true;

    assertThat(newClient().map(List.of(tcp(CURRENT))).status()).isEqualTo("by UPnP");
    assertThat(Upnp.field(table.get(CURRENT), "NewLeaseDuration")).isEqualTo("1200");
  }

  private RouterClient newClient() {
    // The port of the crashed peer counts as free, even if another process happens to use it.
    return new RouterClient(
        new InetSocketAddress(HOST, ssdp.getLocalPort()),
        (host, port) -> port.equals(tcp(CRASHED)) || RouterClient.isFree(host, port));
  }

  private static Inside tcp(int port) {
    return new Inside(Protocol.TCP, port);
  }

  private void respondToSearches() {
    byte[] response =
        ("HTTP/1.1 200 OK\r\nLOCATION: http://127.0.0.1:" + http.getAddress().getPort() + "/\r\n")
            .getBytes(UTF_8);
    try {
      while (true) {
        var search = new DatagramPacket(new byte[512], 512);
        ssdp.receive(search);
        ssdp.send(new DatagramPacket(response, response.length, search.getSocketAddress()));
      }
    } catch (IOException closed) {
      // The test is over.
    }
  }

  private void serve(HttpExchange exchange) throws IOException {
    try (exchange) {
      String soapAction = exchange.getRequestHeaders().getFirst("SOAPAction");
      String request = new String(exchange.getRequestBody().readAllBytes(), UTF_8);
      String response =
          soapAction == null
              ? "<service><serviceType>urn:schemas-upnp-org:service:WANIPConnection:1</serviceType>"
                  + "<controlURL>/control</controlURL></service>"
              : perform(soapAction.replaceAll(".*#|\"", ""), request);
      exchange.sendResponseHeaders(response.contains("errorCode") ? 500 : 200, 0);
      exchange.getResponseBody().write(response.getBytes(UTF_8));
    }
  }

  private String perform(String action, String request) {
    String result = "";
    switch (action) {
      case "GetExternalIPAddress" ->
          result = "<NewExternalIPAddress>192.0.2.1</NewExternalIPAddress>";
      case "AddPortMapping" -> {
        if (!supportsLeases && number(request, "NewLeaseDuration") > 0) {
          return "<errorCode>725</errorCode>";
        }
        table.put(number(request, "NewExternalPort"), request);
      }
      case "DeletePortMapping" -> table.remove(number(request, "NewExternalPort"));
      case "GetGenericPortMappingEntry" -> {
        int index = number(request, "NewPortMappingIndex");
        if (index >= table.size()) {
          return "<errorCode>713</errorCode>";
        }
        result = List.copyOf(table.values()).get(index);
      }
      default -> throw new IllegalArgumentException(action);
    }
    return "<u:" + action + "Response>" + result + "</u:" + action + "Response>";
  }

  private static int number(String xml, String name) {
    return Integer.parseInt(Upnp.field(xml, name));
  }
}
