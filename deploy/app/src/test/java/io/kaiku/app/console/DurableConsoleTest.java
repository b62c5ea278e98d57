package io.kaiku.app.console;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.typesafe.config.ConfigUtil;
import io.kaiku.app.admin.AdminService;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.harness.Wait;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;
import picocli.CommandLine;

/** Tests the console's view of durable topics in a real browser, against a real keeper. */
@Tag("system")
@ResourceLock("kamon")
class DurableConsoleTest {
  private static final String TOKEN = "admin-token-0123456789";
  private static final String MARKUP = "<img src=x onerror=alert(1)>\"'/&?#";

  private static CommandPeer keeper;
  private static AdminService admin;
  private static DurableTopic<String> topic;
  private static URI url;
  private static Browser browser;

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    browser = Browser.start();
    admin = new AdminService();
    var token = Files.writeString(directory.resolve("token"), TOKEN);
    new CommandLine(admin)
        .parseArgs("--admin=0", "--admin-auth=writes", "--admin-token-file", token.toString());
    admin.prepare();
    keeper =
        CommandPeer.start(
            Peer.builder()
                .listen(CommandPeer.LOOPBACK)
                .dataFolder(directory.resolve("data"))
                .keepOrdered()
                .config("kaiku.durable.topics.orders.max-age = 7d")
                .config("kaiku.durable.keep = [orders, " + ConfigUtil.quoteString(MARKUP) + "]"));
    admin.start(keeper, () -> false, TreeMap::new, List::of);
    url = URI.create(admin.url().orElseThrow());
    topic = EventBus.of(keeper.peer()).topic(MARKUP, Codec.utf8()).durable();
  }

  @AfterAll
  static void stop() {
    if (browser != null) {
      browser.close();
      admin.close();
      keeper.close();
    }
  }

  @AfterEach
  void theBrowserReportsNoErrors() {
    assertThat(browser.errors).isEmpty();
  }

  @Test
  void subscriptionsAreChangedOnlyWithAConfirmationAndTheToken() {
    browser.open(url);
    browser.await("document.querySelector('nav')");
    browser.evaluate("document.querySelector('[href=\"#durable\"]').click()");
    browser.await("document.querySelector('[href=\"#durable=orders\"]')");
    assertThat(browser.evaluate("document.activeElement.id").asText()).isEqualTo("durable");
    browser.evaluate("document.querySelector('[href=\"#durable=orders\"]').click()");

    submit("Publish…", Map.of("event", "one", "token", "wrong"));
    awaitText("rejected this token");
    submitDialog(Map.of("token", TOKEN));
    awaitText("Stored at offset 1.");
    submit("Create… a subscription", Map.of("name", "billing"));
    awaitRow("Subscriptions", "billing ok 0 1 [0-9.]+ (s|min) old");

    click("Delete… billing");
    assertThat(browser.evaluate("document.activeElement.innerText").asText()).isEqualTo("Cancel");
    browser.press("Escape", 27);
    browser.await(
        "!document.querySelector('dialog') && document.activeElement.innerText === 'Delete…'");
    submit("Reset… billing", Map.of("from", "now"));
    awaitRow("Subscriptions", "billing ok 0 0 none");
    submit("Delete… billing", Map.of());
    awaitText("The topic has no subscriptions.");

    browser.evaluate(
        "Object.assign(document.getElementById('other-topic'), { value: 'other'"
            + " }).form.requestSubmit()");
    awaitRow("Durable topics", "other no keeper");
  }

  @Test
  void aStuckEventIsFoundSkippedAndRetriedAndStaysText() throws IOException {
    var isFixed = new AtomicBoolean();
    List<Long> billed = new CopyOnWriteArrayList<>();
    List<Long> shipped = new CopyOnWriteArrayList<>();
    topic.consumer("shipping").start(message -> shipped.add(message.sequence()));
    topic
        .consumer("billing")
        .retry(Integer.MAX_VALUE, Duration.ofMillis(50))
        .start(
            message -> {
              if (message.sequence() == 1 && !isFixed.get()) {
                throw new IOException("declined " + MARKUP);
              }
              billed.add(message.sequence());
            });
    Wait.value(topic.publish("secret " + MARKUP, Meta.key(MARKUP).header("note", MARKUP)));
    for (int i = 2; i <= 25; i++) {
      Wait.value(
          topic.publish(
              "{\"order\":" + i + "}",
              Meta.key(i == 2 ? MARKUP : "customer-" + i % 5).subject("eu.placed")));
    }
    Wait.until(
        "billing is stalled",
        () ->
            Wait.value(topic.status()).subscriptions().stream()
                .anyMatch(LogStatus.Subscription::stalled));

    findTheBlockedEvent();
    browseTheStoredEvents();
    assertThat(billed).doesNotContain(1L, 2L);
    click("Skip… for billing");
    inspect("skip");
    submitDialog(Map.of());
    awaitRow("Dead letters", "billing .*secret .* open");
    awaitRow("Subscriptions", "billing ok 1 0 none");
    assertThat(textOf("Dead letters")).contains("declined " + MARKUP);
    inspect("dead-letter");
    followTheOpenLetterFromTheFrontPage();
    skipABlockedDeadLetter();

    submit("Publish again…", Map.of());
    awaitText("Stored at offset 26.");
    isFixed.set(true);
    submit("Retry…", Map.of());
    awaitRow("Dead letters", "resolved");
    submit("Retry all…", Map.of("subscription", "billing"));
    awaitText("Retrying 0 dead letters; 1 already resolved.");

    awaitRow("Subscriptions", "billing ok 1 0 none .* shipping ok 1 0 none");
    assertThat(billed)
        .hasSize(26)
        .doesNotHaveDuplicates()
        .containsExactlyInAnyOrderElementsOf(shipped);

    var audit =
        topic.consumer("audit").subject("void").startAcknowledging(event -> event.giveUp("void"));
    try (audit) {
      Wait.value(topic.publish("{}", Meta.key("z").subject("void")));
      submitForm(labelled("Search dead letters"), Map.of("from", "", "until", ""));
      awaitRow("Dead letters", "audit .* open");
      submit("Discard…", Map.of());
      awaitRow("Dead letters", "audit .* resolved");
    }
    Wait.value(topic.deleteSubscription("audit"));
  }

  @Test
  @Tag("long")
  @Timeout(value = 5, unit = TimeUnit.MINUTES)
  void topicsAreManagedAmongAThousand() throws IOException {
    var catalogue = EventBus.of(keeper.peer()).catalogue();
    for (int first = 1_000; first < 2_000; first += 20) {
      IntStream.range(first, first + 20)
          .mapToObj(i -> catalogue.declare(TopicDefinition.of("tenant-" + i)))
          .toList()
          .forEach(Wait::value);
    }
    browser.open(url.resolve("#durable"));
    awaitText("Page 1 of 41, 1,002 topics");
    click("Next topics");
    awaitRow("Durable topics", "tenant-1030 1 of 1 keeper in service topic");
    awaitRow("Members", "leader");
    assertThat(keeper.peer().topics()).as("inspected topics").hasSizeLessThan(200);
    inspect("many-topics");
    submitForm(labelled("Search topics"), Map.of("match", "-177"));
    awaitText("Page 1 of 1, 10 topics");

    click("Create… a topic");
    inspect("create-topic");
    submitDialog(Map.of("name", "zones", "maxAgeMs", "30d", "token", TOKEN));
    awaitText("kept for 30 d");
    submit("Publish…", Map.of("event", "one", "eventId", "a"));
    awaitText("Stored at offset 1.");
    submit("Publish…", Map.of("event", "one", "eventId", "a"));
    awaitText("already has an event with this ID");
    submit("Change… the topic", Map.of("maxBytes", "2GB"));
    awaitText("kept for 30 d, within 2 GB");
    awaitRow("Stored events", "Z 1 one");
    inspect("ordered-topic");

    submit("Delete… the topic", Map.of("name", "zone"));
    awaitText("not the name of this topic");
    submitDialog(Map.of("name", "zones"));
    browser.await("location.hash === '#durable'");
    assertThat(Wait.value(catalogue.find("zones"))).isEmpty();

    for (int page = 1; page <= 21; page++) {
      String listing = "fetch('api/durable?limit=50&page=" + page + "').then((it) => it.json())";
      assertThat(browser.evaluate(listing).findValues("error"))
          .isNotEmpty()
          .allMatch(JsonNode::isNull);
    }
  }

  @Test
  void eachFieldChangesOnlyItsPropertyOfATopic() {
    var catalogue = EventBus.of(keeper.peer()).catalogue();
    Wait.value(
        catalogue.declare(
            TopicDefinition.of("edited")
                .withMaxAge(Duration.ofHours(999))
                .withMaxBytes(1_234_567_891)
                .withDiscardOldest(true)
                .withDeduplicationWindow(Duration.ofMillis(61_001))
                .withCopies(1)));
    TopicDefinition original = Wait.value(catalogue.find("edited")).orElseThrow();
    Map.of(
            Map.entry("maxAgeMs", "30d"),
            original.withMaxAge(Duration.ofDays(30)),
            Map.entry("maxBytes", "0"),
            original.withMaxBytes(0),
            Map.entry("whenFull", "refuse"),
            original.withDiscardOldest(false),
            Map.entry("deduplicationWindowMs", "0"),
            original.withDeduplicationWindow(Duration.ZERO))
        .forEach(
            (field, expected) -> {
              Wait.value(catalogue.change("edited", current -> original));
              browser.open(url.resolve("#durable=edited"));
              submit("Change… the topic", Map.ofEntries(field, Map.entry("token", TOKEN)));
              awaitText("The topic has been changed.");
              assertThat(Wait.value(catalogue.find("edited"))).contains(expected);
            });
    browser.open(url);
    Wait.value(catalogue.delete("edited"));
  }

  private static void findTheBlockedEvent() throws IOException {
    browser.open(url);
    awaitText("is stalled: 1 blocked event.");
    inspect("front-page");
    browser.evaluate("sessionStorage.clear(); document.querySelector('problem-list a').click()");
    awaitRow("Subscriptions", "billing stalled: 1 blocked event 1 2 ");
    awaitRow("Consumers", "billing .*ok 64 .* shipping");
    submitForm(labelled("Admin token"), Map.of("token", "wrong"));
    awaitText("rejected this token");
    assertThat(browser.evaluate("document.body.textContent").asText())
        .doesNotContain("secret", "declined", "customer");

    submitForm(labelled("Admin token"), Map.of("token", TOKEN));
    awaitRow("Blocked events", "[0-9]+ failures");
    assertThat(textOf("Blocked events")).contains("key " + MARKUP, "declined " + MARKUP);
  }

  private static void followTheOpenLetterFromTheFrontPage() {
    browser.await("document.activeElement !== document.body");
    browser.evaluate("location.hash = ''");
    awaitRow("Problems", "has 1 open dead letter: retry or discard");
    browser.evaluate("document.querySelector('problem-list a').click()");
    awaitRow("Dead letters", "billing .*secret .* open");
  }

  private static void skipABlockedDeadLetter() {
    var notifier =
        topic
            .deadLetters("billing")
            .startAcknowledging(
                letter ->
                    letter.retryAfter(Duration.ofHours(letter.attempt() < 3 ? 0 : 1), "no mail"));
    try (notifier) {
      awaitRow("Durable topics", "1 stalled subscription");
      awaitRow("Blocked events", "billing .dead letters. waits .* no mail");
      click("Show event");
      browser.await("document.activeElement.id === 'dead-letters'");
      submit("Skip… for billing (dead letters)", Map.of());
      awaitRow("Subscriptions", "billing .dead letters. ok 1 0 none");
    }
  }

  private static void browseTheStoredEvents() throws IOException {
    awaitText("Page 1: 20 stored events");
    click("Next stored events");
    awaitText("Page 2: 5 stored events");
    click("Previous stored events");
    awaitText("Page 1: 20 stored events");
    submitForm(labelled("Search stored events"), Map.of("from", "yesterday"));
    awaitText("from must be");
    submitForm(labelled("Search stored events"), Map.of("from", "1h", "key", "customer-1"));
    awaitText("Page 1: 4 stored events");
    browser.open(URI.create(browser.evaluate("location.href").asText() + "&token=" + TOKEN));
    awaitText("Page 1: 4 stored events");
    assertThat(browser.evaluate("location.hash").asText()).doesNotContain(TOKEN);

    click("Show event");
    awaitText("Page 1: 1 stored event.");
    assertThat(textOf("Stored events")).contains("secret " + MARKUP, "note=" + MARKUP, "Skip…");
    inspect("blocked");
    submitForm(labelled("Search stored events"), Map.of("from", "", "until", ""));
  }

  @Test
  void aSlowSubscriberIsOnTheFrontPageUntilItHasCaughtUp() {
    var news = EventBus.of(keeper.peer()).topic("news", Codec.utf8());
    var gate = new CountDownLatch(1);
    var subscription = news.consumer().start(event -> gate.await());
    try (subscription) {
      List.of("a", "b", "c").forEach(event -> Wait.value(news.publish(event)));
      browser.open(url);
      awaitRow("Problems", "is a slow subscriber of news: events wait for");

      gate.countDown();
      browser.await("!document.body.innerText.includes('slow subscriber')");
    }
  }

  @Test
  void dialogsSpeakTheWordsOfThePageAndKeepTheGoodToken() {
    browser.open(url.resolve("#durable&token=" + TOKEN));
    submit("Create… a topic", Map.of("name", ".."));
    awaitText("cannot be a name");
    submitDialog(Map.of("name", "brief", "maxAgeMs", "10m"));
    browser.await("/Error: .*(age|hour|1h)/.test(document.querySelector('dialog output').value)");
    assertThat(browser.evaluate("document.querySelector('dialog output').value").asText())
        .doesNotContain("maxAgeMs", "PT10M", "[");
    submitDialog(Map.of("maxAgeMs", "", "token", "wrong"));
    awaitText("rejected this token");
    assertThat(browser.evaluate("sessionStorage.token").asText()).isEqualTo(TOKEN);

    submitDialog(Map.of("token", TOKEN));
    awaitText("The topic has no subscriptions.");
    awaitText("The topic has been created.");
    click("Delete… the topic");
    browser.evaluate("history.back()");
    browser.await("location.hash === '#durable' && !document.querySelector('dialog')");
    browser.evaluate("history.forward()");
    submit("Delete… the topic", Map.of("name", "brief"));
    awaitText("The topic has been deleted.");
    browser.await("!document.querySelector('[href=\"#durable=brief\"]')");
  }

  /** The page receives the real status with a second keeper that is down, and with lost events. */
  @Test
  void faultsAreShownAndUnavailableEventsCanBeGivenUp() {
    browser.open(url);
    browser.await("document.querySelector('nav')");
    browser.evaluate(
        """
        const realFetch = fetch;
        fetch = async (path, request) => {
          const response = await realFetch(path, request);
          if (!path.startsWith('api/durable?')) return response;
          const list = await response.json();
          const { keepers, subscriptions } = list.topics.find(({ name }) => name === 'orders').status;
          keepers.push({ ...keepers[0], id: 'down', reported: false, problem: 'it does not respond' });
          keepers[0].unavailable = 3;
          keepers[0].warnings = ['the topic uses 7,000 of 8,192 streams'];
          subscriptions.push({ name: 'audit', consumers: 0, lag: 12000, oldestMs: Date.now() - 6 * 864e5, stalled: true, members: [] });
          return Response.json(list);
        };
        location.hash = 'durable=orders';\
        """);

    awaitRow(
        "Durable topics",
        "orders 1 stalled subscription, 1 of 2 keepers in service, 3 events unavailable, 1"
            + " warning");
    awaitRow("Keepers", "in service the topic uses 7,000 of 8,192 streams");
    awaitRow("Keepers", "it does not respond");
    awaitRow("Subscriptions", "audit stalled: no running consumer 0 12,000 6 d old, expires soon");
    submit("Give up…", Map.of("token", TOKEN));
    awaitText("The events are given up if");
  }

  /** The page receives the real status with the other sites of a replicated topic. */
  @Test
  void theOtherSitesAreShown() {
    browser.open(url);
    browser.await("document.querySelector('nav')");
    browser.evaluate(
        """
        const realFetch = fetch;
        fetch = async (path, request) => {
          const response = await realFetch(path, request);
          if (!path.startsWith('api/durable?')) return response;
          const list = await response.json();
          const { status } = list.topics.find(({ name }) => name === 'orders');
          status.site = 'eu';
          status.otherSites = [
            { name: 'ap', lag: 0, oldestMs: null, awaited: 7, problem: null },
            { name: 'us', lag: 12000, oldestMs: Date.now() - 2 * 864e5, awaited: 0, problem: 'its keepers do not respond' },
          ];
          return Response.json(list);
        };
        location.hash = 'durable=orders';\
        """);

    awaitRow("Durable topics", "orders .*1 site with a problem");
    awaitRow(
        "Other sites", "ap in contact 0 none 7 us its keepers do not respond 12,000 2 d old 0");
  }

  /**
   * Checks that the page is accessible, fits a phone, and has interpreted no markup. The system
   * property {@code screenshots.directory} makes it save what it sees.
   */
  private static void inspect(String name) throws IOException {
    assertThat(browser.evaluate("document.images.length").asInt()).as("only the logo").isEqualTo(1);
    String directory = System.getProperty("screenshots.directory");
    for (var variant : List.of("narrow", "dark", "light")) {
      boolean isNarrow = variant.equals("narrow");
      browser.call(
          "Emulation.setDeviceMetricsOverride",
          Map.of(
              "width",
              isNarrow ? 390 : 1280,
              "height",
              1400,
              "deviceScaleFactor",
              1,
              "mobile",
              false));
      browser.emulate("prefers-color-scheme", isNarrow ? "light" : variant);
      if (isNarrow) {
        browser.await("document.documentElement.scrollWidth <= innerWidth");
      } else {
        assertThat(browser.accessibilityViolations()).as("%s, %s", name, variant).isEmpty();
      }
      if (directory != null) {
        browser.evaluate("scrollTo(0, 0)");
        browser.saveScreenshot(Path.of(directory, name + "-" + variant + ".png"));
      }
    }
  }

  private static String labelled(String label) {
    return "document.querySelector('[aria-label=\"" + label + "\"]')";
  }

  private static String textOf(String label) {
    return browser.evaluate(labelled(label) + ".innerText").asText();
  }

  private static void click(String label) {
    var button = "document.querySelector('button[aria-label=\"" + label + "\"]')";
    browser.await(button);
    browser.evaluate(button + ".focus(); " + button + ".click()");
  }

  private static void submit(String label, Map<String, String> fields) {
    click(label);
    submitDialog(fields);
  }

  private static void submitDialog(Map<String, String> fields) {
    submitForm("document.querySelector('dialog[open] form')", fields);
  }

  private static void submitForm(String form, Map<String, String> fields) {
    fields.forEach(
        (name, value) -> browser.evaluate(form + ".elements." + name + ".value = '" + value + "'"));
    browser.evaluate(form + ".requestSubmit()");
  }

  private static void awaitText(String text) {
    browser.await("document.body.innerText.includes('" + text + "')");
  }

  private static void awaitRow(String table, String pattern) {
    browser.await(
        "/"
            + pattern
            + "/.test(document.querySelector('[aria-label=\""
            + table
            + "\"]')?.innerText.replace(/\\s+/g, ' '))");
  }
}
