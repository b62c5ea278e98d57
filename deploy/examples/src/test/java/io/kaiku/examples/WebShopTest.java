package io.kaiku.examples;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.sun.net.httpserver.HttpServer;
import io.kaiku.app.console.Browser;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.topic.TopicRules;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Uses the page of the web shop in Chromium. */
@Tag("system")
class WebShopTest {
  private static final Path PROJECT = Path.of("browser");

  private EventBus backend;
  private HttpServer http;
  @AutoClose private Browser browser;
  private volatile List<Multiaddr> seeds;

  @BeforeAll
  static void buildPage() throws IOException, InterruptedException {
    Process build =
        new ProcessBuilder("sh", "-ec", "../../../.ci/npm-install .; npm run --silent build")
            .directory(PROJECT.toFile())
            .redirectErrorStream(true)
            .start();
    List<String> output = build.inputReader().lines().toList();

    assertThat(build.waitFor()).as("the page's build printed %s", output).isZero();
  }

  @BeforeEach
  void start() throws IOException, InterruptedException {
    startBackend();
    http = WebShop.serve(PROJECT.resolve("public"), 0, () -> seeds);
    browser = Browser.start();
  }

  @AfterEach
  void stop() {
    http.stop(0);
    backend.close();
  }

  @Test
  void thePageCallsPublishesAndSubscribes() throws IOException {
    open();

    awaitText("status", "Connected by WebTransport");
    shop("tea", "€4.50");
    submit("price", "gold");
    awaitText("price-result", "NOT_FOUND: no such article");

    assertThat(outcomesOf(100, "bus.request('prices', { article: 'tea' })")).containsExactly("ok");
    assertThat(outcomesOf(1, "bus.request('stock', {})")).containsExactly("UNIMPLEMENTED");
    assertThat(outcomesOf(1, "bus.request('prices', 'x'.repeat(2 ** 21))"))
        .containsExactly("RESOURCE_EXHAUSTED");

    TopicRules rules = TopicRules.signed().withPublishers(Set.of(backend.peer().id()));
    var unused =
        backend
            .topic("shipments", Codec.json(WebShop.Shipment.class), rules)
            .publish(new WebShop.Shipment("<b>tea</b>", 1, "<i>me"));
    awaitText("shipments", "1 × <b>tea</b> to customer …<i>me");

    assertThat(browser.accessibilityViolations()).isEmpty();
    assertThat(browser.errors).isEmpty();
  }

  @Test
  @Tag("long")
  void thePageFindsABackendWithNewAddresses() {
    open();
    shop("tea", "€4.50");

    backend.close();
    awaitText("status", "Reconnecting");
    submit("order", "cocoa");
    startBackend();

    awaitText("status", "Connected by WebTransport");
    awaitText("shipments", "2 × cocoa to you");
    shop("coffee", "€6.20");
    assertThat(browser.evaluate("document.querySelectorAll('#shipments li').length").asInt())
        .as("each order was shipped once")
        .isEqualTo(3);
  }

  @Test
  @Tag("long")
  void thePageFallsBackToWebSocketIfUdpIsBlocked() throws IOException {
    try (var silent = new DatagramSocket(0, InetAddress.getLoopbackAddress())) {
      String silentPort = "/udp/" + silent.getLocalPort();
      silent.setSoTimeout(60_000);
      seeds =
          backend.peer().addresses().stream()
              .map(seed -> Multiaddr.of(seed.toString().replaceFirst("/udp/\\d+", silentPort)))
              .toList();

      open();

      awaitText("status", "Connected by WebSocket");
      shop("cocoa", "€3.80");
      silent.receive(new DatagramPacket(new byte[1], 1)); // The page has tried WebTransport first.
    }
  }

  @Test
  @Tag("long")
  void thePageConnectsByWebRtcDirect() {
    seeds =
        backend.peer().addresses().stream()
            .filter(seed -> seed.toString().contains("/webrtc-direct/"))
            .toList();

    open();

    awaitText("status", "Connected by WebRTC Direct");
    shop("tea", "€4.50");
    assertThat(outcomesOf(100, "bus.request('prices', { article: 'tea' })")).containsExactly("ok");
    assertThat(browser.errors).isEmpty();
  }

  /** Offers only WebTransport, because on a busy machine the page would fall back. */
  private void startBackend() {
    backend = WebShop.start();
    seeds =
        backend.peer().addresses().stream()
            .filter(seed -> seed.toString().contains("/webtransport/"))
            .toList();
  }

  private void open() {
    browser.open(URI.create("http://localhost:" + http.getAddress().getPort()));
    browser.await("document.forms.order?.inert === false");
  }

  /** Gets the price of an article, orders it, and waits for its shipment. */
  private void shop(String article, String price) {
    submit("price", article);
    awaitText("price-result", price);
    submit("order", article);
    awaitText("shipments", "2 × " + article + " to you");
  }

  /** Starts calls at once, and returns their distinct outcomes: "ok" or the code of an error. */
  private List<String> outcomesOf(int calls, String call) {
    String outcome = call + ".then(() => 'ok', (error) => error.code)";
    return browser
        .evaluate("Promise.all(Array.from({ length: " + calls + " }, () => " + outcome + "))")
        .valueStream()
        .map(JsonNode::asText)
        .distinct()
        .toList();
  }

  private void submit(String form, String article) {
    String element = "document.forms." + form;
    browser.evaluate(element + ".article.value = '" + article + "'");
    browser.evaluate(element + ".requestSubmit()");
  }

  private void awaitText(String id, String text) {
    browser.await("document.getElementById('" + id + "').innerText.startsWith('" + text + "')");
  }
}
