package io.kaiku.examples;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.kaiku.app.console.Browser;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.streams.bus.EventBus;
import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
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
  private Browser browser;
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
    browser.close();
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
    startBackend();

    awaitText("status", "Connected by WebTransport");
    shop("coffee", "€6.20");
  }

  @Test
  @Tag("long")
  void thePageFallsBackToWebSocketIfUdpIsBlocked() throws IOException {
    try (var silent = new DatagramSocket(0, InetAddress.getLoopbackAddress())) {
      String silentPort = "/udp/" + silent.getLocalPort();
      seeds =
          seeds.stream()
              .map(seed -> Multiaddr.of(seed.toString().replaceFirst("/udp/\\d+", silentPort)))
              .toList();

      open();

      awaitText("status", "Connected by WebSocket");
      shop("cocoa", "€3.80");
    }
  }

  private void startBackend() {
    backend = WebShop.start();
    seeds = backend.peer().addresses();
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

  private void submit(String form, String article) {
    String element = "document.forms." + form;
    browser.evaluate(element + ".article.value = '" + article + "'");
    browser.evaluate(element + ".requestSubmit()");
  }

  private void awaitText(String id, String text) {
    browser.await("document.getElementById('" + id + "').innerText.startsWith('" + text + "')");
  }
}
