package io.kaiku.app.console;

import static java.math.RoundingMode.FLOOR;
import static java.math.RoundingMode.HALF_UP;
import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.harness.Wait;
import java.io.IOException;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.net.URI;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the web console in a real browser. */
@Tag("system")
class WebConsoleTest {
  private static final JsonMapper JSON = new JsonMapper();
  private static final long NOW = 1_800_000_000_000L;
  private static final SyntheticOverlay SIX_PEERS = new SyntheticOverlay(2);

  private static Browser browser;

  @BeforeAll
  static void start() throws Exception {
    browser = Browser.start();
  }

  @AfterAll
  static void stop() throws Exception {
    if (browser != null) {
      browser.close();
    }
  }

  @AfterEach
  void theBrowserReportsNoErrors() {
    assertThat(browser.errors).isEmpty();
  }

  @Test
  void rendersTheOverlay() throws Exception {
    try (var node = new FakeAdminServer(0, SIX_PEERS.at(NOW))) {
      rendersTheOverlay(node.address());
      node.push(SIX_PEERS.at(NOW + 60_000));
      rendersTheOverlay(node.address());
    }
  }

  /**
   * Asserts that the page matches the API, retrying because the overlay may change between the two
   * reads.
   */
  private static void rendersTheOverlay(URI node) throws IOException {
    browser.open(node);
    browser.await("document.querySelector('overlay-graph a')");
    Wait.untilAsserted(
        () -> {
          JsonNode expected =
              expectedTexts(JSON.readTree(node.resolve("api/overlay").toURL().openStream()));
          JsonNode shown =
              browser.evaluate(
                  """
                  (() => {
                    const texts = (selector) =>
                      [...document.querySelectorAll(selector)]
                        .map((it) => it.textContent.trim())
                        .sort();
                    return {
                      numbers: texts('.figure'),
                      peers: texts('overlay-graph a title'),
                      dataCentres: texts('.data-centre'),
                      topics: texts('#topics + table tbody :is(th, td:nth-last-child(-n + 3))'),
                      notes: texts('.notes li bdi'),
                    };
                  })()\
                  """);
          assertThat(shown).isEqualTo(expected);
        });
  }

  /** Returns the texts that the page should show for an overlay document. */
  private static JsonNode expectedTexts(JsonNode document) {
    return JSON.valueToTree(
        Map.of(
            "numbers",
                sorted(
                    Stream.of(
                        figure(document.path("deliveredPercent"), 2, FLOOR, " %"),
                        figure(document.path("p99Ms"), 0, HALF_UP, " ms"),
                        figure(document.path("missed"), 0, HALF_UP, ""))),
            "peers", sorted(each(document.path("peers")).map(WebConsoleTest::peer)),
            "dataCentres",
                sorted(
                    each(document.path("peers"))
                        .collect(groupingBy(WebConsoleTest::dataCentreLabel, counting()))
                        .entrySet()
                        .stream()
                        .map(it -> it.getKey() + " " + plural(it.getValue(), "peer"))),
            "topics",
                sorted(
                    each(document.path("topics"))
                        .flatMap(
                            it -> Stream.of("name", "peers", "repaired", "missed").map(it::path))
                        .map(JsonNode::asText)),
            "notes", sorted(each(document.path("notes")).map(note -> text(note, "text")))));
  }

  private static String figure(JsonNode value, int digits, RoundingMode rounding, String unit) {
    if (value.isNull()) {
      return "no data yet";
    }
    var exact = value.decimalValue();
    boolean small = unit.equals(" ms") && exact.compareTo(BigDecimal.TEN) < 0;
    var rounded = exact.setScale(small ? 1 : digits, rounding).stripTrailingZeros();
    return rounded.toPlainString() + unit;
  }

  private static String peer(JsonNode peer) {
    var connections = plural(peer.path("connections").size(), "connection");
    boolean reports = peer.path("reports").asBoolean();
    return text(peer, "name") + ", " + (reports ? connections : "reported by other peers");
  }

  private static String dataCentreLabel(JsonNode peer) {
    var dataCentre = text(peer, "dataCentre");
    return dataCentre.isEmpty() ? "unknown data centre" : dataCentre;
  }

  private static Stream<JsonNode> each(JsonNode array) {
    return StreamSupport.stream(array.spliterator(), false);
  }

  private static String text(JsonNode object, String field) {
    return object.path(field).asText();
  }

  private static String plural(long count, String noun) {
    return count + " " + noun + (count == 1 ? "" : "s");
  }

  private static List<String> sorted(Stream<String> words) {
    return words.sorted().toList();
  }

  @Test
  void showsNatRelaysAndHolePunches() throws Exception {
    try (var node = new FakeAdminServer(0, SIX_PEERS.at(NOW))) {
      browser.open(node.address());
      browser.await("document.querySelector('reach-view dl')");
      assertThat(browser.evaluate("document.querySelector('reach-view dl').innerText").asText())
          .contains("symmetric NAT, 40 % confidence", "Relays in use", "estimated success 90 %")
          .doesNotContain("Relay service");
    }
  }

  @Test
  void showsTheDhtAndEachLookupStep() throws Exception {
    try (var node = new FakeAdminServer(0, SIX_PEERS.at(NOW))) {
      browser.open(node.address());
      browser.await("document.querySelector('#sought')");
      assertThat(browser.evaluate("document.querySelector('dht-view p').textContent").asText())
          .startsWith("2 servers in the routing table");
      var unused =
          browser.evaluate(
              """
              (() => {
                const form = document.querySelector('dht-view form');
                form.elements.sought.value = 'a song';
                form.elements.token.value = 'let me in';
                form.requestSubmit();
              })()\
              """);
      browser.await("document.querySelector('dht-view .steps li')");

      assertThat(browser.evaluate("document.querySelector('.steps li').textContent").asText())
          .contains("1.5 ms", "responded", "with 7 closer peers");
      browser.await("document.querySelector('dht-view output').value.startsWith('Found: ')");
    }
  }

  @Test
  void drawsBorderNodesAndTheirLinks() throws Exception {
    try (var node = new FakeAdminServer(0, withBorderNodes(NOW))) {
      browser.open(node.address());
      browser.await("document.querySelector('#border-links')");
      node.push(withBorderNodes(NOW + 2_000));
      browser.await("document.querySelector('.border-links').innerText.includes('5 kB')");

      assertThat(innerText(".border-links tbody").lines())
          .containsExactly("ap-1 and eu-1 (eu)\tdown\t–\t–", "eu-1 and us-1 (us)\tup\t82 ms\t5 kB");
      assertThat(count(".peer.border path")).isEqualTo(3);
      assertThat(count(".border-link")).isEqualTo(2);
      assertThat(count(".border-link.down")).isEqualTo(1);
      assertThat(count(".wan-label.detour")).isEqualTo(1);
      assertThat(
              browser.evaluate("document.querySelector('.wan-label.detour').textContent").asText())
          .doesNotContain("ms");
      assertThat(innerText(".split")).isEmpty();
      assertThat(browser.accessibilityViolations()).isEmpty();
    }
  }

  /** Returns an overlay in which the link between eu and ap is down, and us carries its traffic. */
  private static ObjectNode withBorderNodes(long atMs) throws IOException {
    var sites =
        """
        {"sites": [{"from": "eu", "to": "ap", "how": "border", "via": ["us"], "failingPeers": 0}],
         "borders": [
           {"peer": "EU", "circuits": 3, "links": [
             {"peer": "US", "dataCentre": "us", "up": true, "rttMs": 82.4, "bytes": BYTES},
             {"peer": "AP", "dataCentre": "ap", "up": true, "rttMs": 171, "bytes": 0}]},
           {"peer": "US", "circuits": 3, "links": []},
           {"peer": "AP", "circuits": 0, "links": [
             {"peer": "EU", "dataCentre": "eu", "up": false, "rttMs": null, "bytes": 0}]}]}
        """
            .replace("BYTES", Long.toString(5 * (atMs - NOW)))
            .replace("\"EU\"", '"' + SyntheticOverlay.id(0) + '"')
            .replace("\"US\"", '"' + SyntheticOverlay.id(1) + '"')
            .replace("\"AP\"", '"' + SyntheticOverlay.id(2) + '"');
    return SIX_PEERS.at(atMs).setAll((ObjectNode) JSON.readTree(sites));
  }

  @Test
  void flagsASplitUntilItEnds() throws Exception {
    var split = SIX_PEERS.at(NOW);
    var path = split.putArray("sites").addObject().put("from", "eu").put("to", "us");
    path.put("how", "none").put("failingPeers", 2).putArray("via");

    try (var node = new FakeAdminServer(0, split)) {
      browser.open(node.address());
      browser.await("document.querySelector('.wan-label.cut')");

      assertThat(innerText(".split"))
          .contains("2 peers in eu cannot connect to running peers in us", "kaiku node --border");
      assertThat(browser.accessibilityViolations()).isEmpty();

      node.push(SIX_PEERS.at(NOW + 1_000));
      browser.await("!document.querySelector('.split li, .wan-label.cut')");
    }
  }

  private static int count(String selector) {
    return browser.evaluate("document.querySelectorAll('" + selector + "').length").asInt();
  }

  @Test
  void namesFromRemotePeersAreEscaped() throws Exception {
    var markup = "<img src=x onerror=alert(1)>\"'><script>alert(2)</script>";
    var overlay = SIX_PEERS.at(NOW);
    var peer = (ObjectNode) overlay.path("peers").path(1);
    peer.put("name", markup).put("dataCentre", markup).put("version", markup);
    peer.withArray("addresses").add("javascript:alert(3)");
    ((ObjectNode) overlay.path("topics").path(0)).put("name", markup);
    ((ObjectNode) overlay.path("notes").path(0)).put("text", markup);
    var event = (ObjectNode) overlay.path("events").path(0);
    var metadata = event.withObjectProperty("metadata").put("key", markup).put("subject", markup);
    metadata.withObjectProperty("headers").put(markup, markup);

    try (var node = new FakeAdminServer(0, overlay)) {
      browser.open(node.address().resolve("#peer=" + SyntheticOverlay.id(1)));
      browser.await("document.querySelector('.peer-page')");

      assertThat(browser.evaluate("document.querySelector('.side h2').textContent").asText())
          .isEqualTo(markup);
      assertThat(browser.evaluate("document.querySelectorAll('img, body script').length").asInt())
          .as("only the logo")
          .isEqualTo(1);
      assertThat(
              browser
                  .evaluate(
                      "[...document.links].every((it) => it.href.startsWith(location.origin))")
                  .asBoolean())
          .isTrue();
      assertThat(innerText(".repairs"))
          .isEqualTo("orders: 2 gaps, 30 events repaired, 0 not recovered");

      browser.evaluate("location.hash = ''");
      browser.await("document.querySelector('.events-list a')");
      assertThat(innerText(".events-list a")).contains("(" + markup + ")");
      browser.evaluate("document.querySelector('.events-list a').click()");
      browser.await("document.querySelector('.metadata')");
      assertThat(innerText(".metadata").lines())
          .containsSubsequence(
              "Key",
              markup,
              "Subject",
              markup,
              "Headers",
              "tenant: not reported",
              markup + ": " + markup,
              "Epoch",
              text(metadata, "epoch"),
              "Sequence");
      assertThat(browser.evaluate("document.querySelectorAll('img, body script').length").asInt())
          .isEqualTo(1);
    }
  }

  private static String innerText(String selector) {
    return browser.evaluate("document.querySelector('" + selector + "').innerText").asText();
  }

  @Test
  void arrowKeysMoveBetweenPeers() throws Exception {
    try (var node = new FakeAdminServer(0, SIX_PEERS.at(NOW))) {
      browser.open(node.address());
      browser.await("document.querySelector('overlay-graph a')");
      while (!browser.evaluate("document.activeElement.matches('overlay-graph a')").asBoolean()) {
        browser.press("Tab", 9);
      }
      browser.press("ArrowRight", 39);
      browser.press("ArrowRight", 39);
      browser.press("Enter", 13);

      browser.await("document.querySelector('.peer-page')");
      assertThat(browser.evaluate("document.activeElement.textContent").asText()).isEqualTo("eu-1");
    }
  }

  @Test
  void peersKeepTheirPositionsWhenAnotherLeaves() throws Exception {
    var positions =
        "Object.fromEntries([...document.querySelectorAll('overlay-graph a')].map((it) =>"
            + " [it.textContent, it.getAttribute('transform')]))";
    var less = SIX_PEERS.at(NOW + 1000);
    ((ArrayNode) less.path("peers")).remove(0);
    try (var node = new FakeAdminServer(0, SIX_PEERS.at(NOW))) {
      browser.open(node.address());
      browser.await("document.querySelectorAll('overlay-graph a').length === 6");
      var before = (ObjectNode) browser.evaluate(positions);
      node.push(less);
      browser.await("document.querySelectorAll('overlay-graph a').length === 5");
      var meanwhile = browser.evaluate(positions);
      node.push(SIX_PEERS.at(NOW + 2000));
      browser.await("document.querySelectorAll('overlay-graph a').length === 6");

      assertThat(browser.evaluate(positions)).isEqualTo(before);
      assertThat(before.properties()).containsAll(meanwhile.properties());
    }
  }

  @Test
  void publishingRequiresTheToken() throws Exception {
    try (var node = new FakeAdminServer(0, SIX_PEERS.at(NOW))) {
      browser.open(node.address().resolve("#topic=orders"));
      browser.await("document.forms.length");
      publish("wrong");
      browser.await("document.forms[0].answer.value.includes('rejected this token')");
      assertThat(node.changes).isEmpty();
      publish(FakeAdminServer.TOKEN);
      browser.await("document.forms[0].answer.value === 'Acknowledged by 2 peers in ap, eu.'");

      assertThat(node.changes).containsExactly("/api/topics/orders/events für dich");
    }
  }

  @Test
  void offersFaultInjectionOnlyInTheDemo() throws Exception {
    var peer = SyntheticOverlay.id(1);
    try (var node = new FakeAdminServer(0, SIX_PEERS.at(NOW))) {
      browser.open(node.address().resolve("#token=" + FakeAdminServer.TOKEN.replace(" ", "%20")));
      browser.await("document.querySelector('.side')");
      browser.evaluate(String.format(Locale.ROOT, "location.hash = 'peer=%s'", peer));
      browser.await("document.querySelector('.peer-page')");
      assertThat(browser.evaluate("document.forms.length").asInt()).isZero();
      node.push(SIX_PEERS.at(NOW + 1000).put("demo", true));
      browser.await("document.forms.length");
      for (int button = 0; button < 3; button++) {
        browser.evaluate("document.forms[0].answer.value = ''");
        browser.evaluate(
            String.format(
                Locale.ROOT, "document.forms[0].querySelectorAll('button')[%d].click()", button));
        browser.await("document.forms[0].answer.value");
      }

      var body =
          String.format(
              Locale.ROOT, "{\"peer\":\"%s\",\"other\":\"%s\"}", peer, SyntheticOverlay.id(0));
      assertThat(node.changes)
          .containsExactly(
              "/api/demo/kill " + body, "/api/demo/slow " + body, "/api/demo/cut " + body);
    }
  }

  @Test
  void aFaultTakesItsTokenInPlaceAndItsResultStaysWithItsPeer() throws Exception {
    var page = new ConsolePage(browser);
    try (var node = new FakeAdminServer(0, SIX_PEERS.at(NOW).put("demo", true))) {
      browser.open(node.address().resolve("#peer=" + SyntheticOverlay.id(1)));
      browser.await("document.forms.length");
      browser.evaluate("document.forms[0].token.value = '" + FakeAdminServer.TOKEN + "'");
      browser.evaluate("document.forms[0].querySelectorAll('button')[1].click()");
      page.awaitText("Slowed down.");

      page.goTo("peer=" + SyntheticOverlay.id(2));

      page.awaitText(SyntheticOverlay.id(2));
      assertThat(innerText("body")).doesNotContain("Slowed down.");
    }
  }

  @Test
  void aPeerKeepsItsNameWhenItHasGoneAndGetsItInEarlierActivity() throws Exception {
    String id = SyntheticOverlay.id(1);
    var first = SIX_PEERS.at(NOW);
    ((ObjectNode) first.path("notes").path(0))
        .put("text", id.substring(id.length() - 8) + " is new");
    var less = SIX_PEERS.at(NOW + 1000);
    ((ArrayNode) less.path("peers")).remove(1);
    var page = new ConsolePage(browser);
    try (var node = new FakeAdminServer(0, first)) {
      browser.open(node.address().resolve("#peer=" + id));
      page.awaitText("us-1 is new");

      node.push(less);

      page.awaitText("This peer is not in the overlay.");
      assertThat(innerText(".side")).startsWith("us-1").contains(id);
    }
  }

  @Test
  void aFrozenPeerIsMissingAlthoughItsConnectionsAreOpen() throws Exception {
    var frozen = SIX_PEERS.at(NOW + 1000);
    for (int peer : List.of(1, 4)) {
      ((ObjectNode) frozen.path("peers").path(peer)).put("reports", false);
    }
    var note = frozen.putArray("notes").addObject().put("atMs", NOW).put("kind", "lost");
    note.put("peer", SyntheticOverlay.id(1)).put("text", "us-1 stopped reporting");
    var page = new ConsolePage(browser);
    try (var node = new FakeAdminServer(0, SIX_PEERS.at(NOW))) {
      browser.open(node.address().resolve("#view=table"));
      page.awaitRow("The overlay as tables", "eu and us \\d+ [0-9.]+ ms");

      node.push(frozen);

      page.awaitRow("Problems", "A peer is missing: us-1 stopped reporting");
      page.awaitRow("The overlay as tables", "eu and us \\d+ unknown");
    }
  }

  /** A browser has six connections to a host, and each tab would keep one for its stream. */
  @Test
  void hiddenTabsLeaveTheirConnectionsToTheNewestOne() throws Exception {
    try (var node = new FakeAdminServer(0, SIX_PEERS.at(NOW))) {
      browser.open(node.address());
      browser.await("document.querySelector('.live')");

      browser.evaluate(
          """
          Object.defineProperty(document, 'hidden', { value: true, configurable: true });
          new BroadcastChannel('console').postMessage('opened');\
          """);
      browser.await("document.body.innerText.includes('Connecting to the node')");
      Wait.until("the stream is closed", () -> !node.hasStreamClients());

      browser.evaluate(
          "delete document.hidden; document.dispatchEvent(new Event('visibilitychange'))");
      browser.await("document.querySelector('.live')");
    }
  }

  @Test
  void anAddressRestoresItsViewOrSaysWhatIsMissing() throws Exception {
    var page = new ConsolePage(browser);
    try (var node = new FakeAdminServer(0, SIX_PEERS.at(NOW))) {
      browser.open(node.address());
      page.awaitNoProblem();
      page.activate("Table view");
      browser.await("document.querySelector('caption')");
      browser.open(URI.create(browser.evaluate("location.href").asText()));
      page.awaitText("Between data centres");

      page.goTo("event=orders/expired");
      page.awaitText("keeps the latest 50 traces for at most a minute");
      page.goTo("services=eu-1");
      page.awaitText("No service of this name has reported");
    }
  }

  @Test
  void aFailedScriptDoesNotLeaveThePageLookingCurrent() throws Exception {
    try (var node = new FakeAdminServer(0, SIX_PEERS.at(NOW))) {
      browser.open(node.address());
      browser.await("document.querySelector('.live')");

      node.push(SIX_PEERS.at(NOW + 1000).putNull("notes"));

      new ConsolePage(browser).awaitText("The console has failed, so this page may be outdated.");
      Wait.until("the error is reported", () -> !browser.errors.isEmpty());
      browser.open(URI.create("about:blank"));
    }
  }

  private static void publish(String token) {
    browser.evaluate(
        String.format(
            Locale.ROOT,
            "Object.assign(document.forms[0].token, { value: '%s' }).form.event.value = 'für dich'",
            token));
    browser.evaluate("document.forms[0].requestSubmit()");
  }

  @Test
  void showsUnknownValuesAndALostConnection() throws Exception {
    var alone = SIX_PEERS.at(NOW);
    alone.putNull("deliveredPercent").putNull("p99Ms");
    alone.putArray("topics");
    alone.putArray("events");
    alone.putArray("notes");
    var peers = (ArrayNode) alone.path("peers");
    while (peers.size() > 1) {
      peers.remove(1);
    }
    int port;
    try (var node = new FakeAdminServer(0, alone)) {
      port = node.address().getPort();
      browser.open(node.address());
      browser.await("document.body.innerText.includes('No other peers are connected yet')");
      assertThat(browser.evaluate("document.querySelectorAll('.unknown').length").asInt())
          .isEqualTo(2);
    }
    browser.await("document.body.innerText.includes('Connection to the node lost')");
    browser.evaluate("document.forms[0].topic.value = 'orders'");
    publish(FakeAdminServer.TOKEN);
    browser.await("document.forms[0].answer.value.includes('does not respond, so the outcome')");
    browser.evaluate("scrollTo(0, document.body.scrollHeight)");
    browser.await(
        "scrollY > 0 && document.querySelector('.outage').getBoundingClientRect().top === 0");
    browser.await("getComputedStyle(document.querySelector('main')).opacity < 1");
    try (var node = new FakeAdminServer(port, SIX_PEERS.at(NOW))) {
      assertThat(node.address().getPort()).isEqualTo(port);
      browser.await("document.body.innerText.includes('Live')");
      browser.await("document.querySelectorAll('overlay-graph a').length === 6");
    }
  }

  /**
   * Measures the CPU time of the page's thread, because wall-clock time depends on the machine's
   * load.
   */
  @Test
  void twoHundredPeersRenderQuickly() throws Exception {
    browser.emulate("prefers-reduced-motion", "reduce"); // Measure updates, not animation.
    var many = new SyntheticOverlay(67);
    try (var node = new FakeAdminServer(0, many.at(NOW))) {
      browser.call("Performance.enable", Map.of("timeDomain", "threadTicks"));
      browser.open(node.address());
      browser.await("document.querySelectorAll('overlay-graph a').length === 201");
      var before = busySeconds();
      int updates = 10;
      for (int i = 1; i <= updates; i++) {
        node.push(many.at(NOW + i * 1000L));
        browser.await(
            String.format(
                Locale.ROOT,
                "document.querySelector('header time').textContent.endsWith(':%02d')",
                i));
      }

      assertThat((busySeconds() - before) / updates).as("seconds per update").isLessThan(0.25);
    }
  }

  private static double busySeconds() {
    return each(browser.call("Performance.getMetrics", Map.of()).path("metrics"))
        .filter(metric -> text(metric, "name").equals("TaskDuration"))
        .mapToDouble(metric -> metric.path("value").asDouble())
        .sum();
  }

  @ParameterizedTest
  @ValueSource(strings = {"light", "dark"})
  void hasNoAccessibilityViolations(String scheme) throws Exception {
    browser.emulate("prefers-color-scheme", scheme);
    var event = SIX_PEERS.at(NOW).path("events").path(0);
    var eventPage = "#event=" + text(event, "topic") + "/" + text(event, "id");
    try (var node = new FakeAdminServer(0, SIX_PEERS.at(NOW))) {
      for (var page : List.of("", "#peer=" + SyntheticOverlay.id(3), eventPage)) {
        browser.open(node.address().resolve(page));
        browser.await("document.querySelector('overlay-graph a')");
        assertThat(browser.accessibilityViolations()).as(page).isEmpty();
      }
      browser.evaluate("document.querySelector('[aria-pressed]').click()");
      assertThat(browser.accessibilityViolations()).as("tables").isEmpty();
    }
  }
}
