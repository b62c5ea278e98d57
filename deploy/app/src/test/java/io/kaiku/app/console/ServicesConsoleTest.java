package io.kaiku.app.console;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.admin.AdminService;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.harness.Wait;
import io.kaiku.streams.CallException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.observe.BusObserver.Kind;
import io.kaiku.streams.observe.BusObserver.Observation;
import io.kaiku.streams.topic.TopicRules;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;
import picocli.CommandLine;

/**
 * Tests the console's view of services in a real browser, against real services. It leaves
 * screenshots in {@code target}.
 */
@Tag("system")
@ResourceLock("kamon")
class ServicesConsoleTest {
  private static final String MARKUP = "<img src=x onerror=alert(1)>";
  private static final String RATE = " (< )?[\\d.,]+ ";
  private static final String LATENCY = "( (< )?[\\d.,]+ ms){2}";
  private static final String HEALTHY = RATE + "none" + LATENCY;
  private static final String FAILING = RATE + "100 %" + LATENCY;

  private final List<EventBus> buses = new ArrayList<>();

  public interface Inventory {
    CompletionStage<Integer> reserve(String article);
  }

  @Test
  void itShowsWhichServiceCallsWhichAndWhere() throws Exception {
    var admin = new AdminService();
    new CommandLine(admin).parseArgs("--admin=0", "--admin-auth=writes");
    admin.prepare();
    try (admin;
        var node = CommandPeer.start(Peer.builder().name("seed").listen(CommandPeer.LOOPBACK));
        var browser = Browser.start()) {
      admin.start(node, () -> false, TreeMap::new, List::of);
      browser.open(URI.create(admin.url().orElseThrow() + "#services"));
      browser.await("document.body.innerText.includes('No service has reported')");
      try (var load = Executors.newSingleThreadScheduledExecutor()) {
        var unused =
            load.scheduleWithFixedDelay(startShop(node.peer()), 0, 100, TimeUnit.MILLISECONDS);
        checkOverview(browser);
        checkOneService(browser);
        checkMarkup(browser, node.peer());
        assertThat(browser.errors).isEmpty();
      } finally {
        buses.stream().map(EventBus::stop).toList().forEach(Wait::value);
      }
    }
  }

  private static void checkOverview(Browser browser) throws Exception {
    awaitRows(
        browser,
        "Calls",
        "orders in eu Inventory.reserve inventory in us" + HEALTHY,
        "orders in eu prices pricing in ap" + FAILING);
    awaitRows(browser, "Publishes", "orders in eu orders" + HEALTHY);
    awaitRows(
        browser,
        "Handlers",
        "billing in eu orders billing" + HEALTHY,
        "inventory in us Inventory.reserve –" + HEALTHY);
    awaitRows(
        browser,
        "Replicas",
        "billing in eu replica 1, replica 2 2 of 2",
        "inventory in us replica 1 1 of 1",
        "orders in eu replica 1 1 of 1",
        "pricing in ap replica 1 0 of 1",
        "seed replica 1 1 of 1");
    assertThat(browser.evaluate("document.querySelectorAll('.service-map path').length").asInt())
        .isEqualTo(6);
    assertThat(browser.evaluate("document.querySelectorAll('path.failing').length").asInt())
        .isEqualTo(2);
    assertThat(browser.evaluate("fetch('api/overlay').then((it) => it.text())").asText())
        .doesNotContain("salaries");
    browser.call(
        "Emulation.setDeviceMetricsOverride",
        Map.of("width", 1280, "height", 1000, "deviceScaleFactor", 1, "mobile", false));
    browser.saveScreenshot(Path.of("target/services.png"));
    browser.assertIsAccessibleAndFits();
    // A table that is wider than a phone scrolls, also by keyboard, and has a shadow at its edge.
    browser.await(
        "((it) => it.scrollWidth > it.clientWidth && it.tabIndex === 0"
            + " && getComputedStyle(it).backgroundImage.includes('gradient'))("
            + ConsolePage.labelled("Calls")
            + ")");
    browser.saveScreenshot(Path.of("target/services-narrow.png"));
  }

  private static void checkOneService(Browser browser) {
    browser.evaluate("document.querySelector('table [href=\"#services=inventory\"]').click()");
    browser.await("document.activeElement.innerText === 'Service inventory'");
    awaitRows(browser, "Calls", "orders in eu Inventory.reserve .*");
    awaitRows(browser, "Publishes");
  }

  private void checkMarkup(Browser browser, Peer seed) {
    var topic = start(seed, MARKUP, "eu", true).topic(MARKUP, Codec.utf8());
    topic.subscribe(event -> {});
    browser.evaluate("location.hash = 'services=' + encodeURIComponent('" + MARKUP + "')");
    awaitRows(browser, "Replicas", "<img .* 1 of 1");
    Wait.value(topic.publish("text"));
    awaitRows(browser, "Publishes", "<img .*> in eu <img .*");
    assertThat(browser.evaluate("document.images.length").asInt()).as("the logo").isOne();
  }

  /** Starts the services, and returns the work of one order. */
  private Runnable startShop(Peer seed) {
    start(seed, "inventory", "us", true)
        .rpc()
        .serve(Inventory.class, article -> CompletableFuture.completedFuture(1));
    start(seed, "pricing", "ap", false)
        .requests("prices", Codec.utf8(), Codec.utf8())
        .respond(
            request -> {
              throw new CallException(CallException.Code.NOT_FOUND, "no such article");
            });
    for (int replica = 0; replica < 2; replica++) {
      start(seed, "billing", "eu", true)
          .topic("orders", Codec.utf8())
          .consumer()
          .group("billing")
          .start(message -> {});
    }
    EventBus bus = start(seed, "orders", "eu", true);
    var orders = bus.topic("orders", Codec.utf8());
    var prices = bus.requests("prices", Codec.utf8(), Codec.utf8());
    var restricted =
        bus.topic(
            "salaries", Codec.utf8(), TopicRules.signed().withSubscribers(Set.of(bus.peer().id())));
    restricted.subscribe(event -> {});
    var letters = bus.peer().runtime().observations().point(Kind.PROCESS, "salaries.dead", "");
    Inventory inventory = bus.rpc().client(Inventory.class);
    Wait.value(orders.ready());
    Wait.value(prices.ready());
    Wait.value(bus.rpc().service(Inventory.class).ready());
    Wait.until(
        "the data centres are known",
        () -> buses.stream().noneMatch(it -> bus.peer().dataCentre(it.peer().id()).isEmpty()));
    return () -> {
      letters.start(Map.of()).end(null);
      var unused =
          List.of(
              restricted.publish("1"),
              orders.publish("tea"),
              prices.request("tea"),
              inventory.reserve("tea"));
    };
  }

  private EventBus start(Peer seed, String name, String dataCentre, boolean isObserved) {
    var builder =
        EventBus.builder()
            .listen(CommandPeer.LOOPBACK)
            .dataCentre(dataCentre)
            .seeds(seed.addresses().getFirst().toString());
    builder.peer().name(name).system(seed.system());
    if (isObserved) {
      builder.observer(operation -> Observation.NONE);
    }
    buses.add(builder.startBlocking());
    return buses.getLast();
  }

  private static void awaitRows(Browser browser, String table, String... patterns) {
    String rows =
        "[...document.querySelectorAll('[aria-label="
            + table
            + "] tbody tr')]"
            + ".map((row) => row.innerText.replaceAll(/\\s+/g, ' ').trim()).join('\\n')";
    Wait.untilAsserted(
        () -> assertThat(browser.evaluate(rows).asText()).matches(String.join("\n", patterns)));
  }
}
