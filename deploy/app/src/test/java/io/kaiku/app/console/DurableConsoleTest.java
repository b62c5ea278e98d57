package io.kaiku.app.console;

import static io.kaiku.app.console.ConsolePage.labelled;
import static java.nio.charset.StandardCharsets.UTF_8;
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
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.Table;
import io.kaiku.streams.bus.Timers;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.cluster.Owner;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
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
  private static ConsolePage page;

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    browser = Browser.start();
    page = new ConsolePage(browser);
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
  void theKeysOfATableAreListedAsText() {
    EventBus bus = EventBus.of(keeper.peer());
    Wait.value(bus.catalogue().declare(TopicDefinition.table("prices")));
    Table<String> prices = bus.table("prices", Codec.utf8());
    Wait.value(prices.put(MARKUP, MARKUP));
    IntStream.range(10, 35)
        .forEach(number -> Wait.value(prices.put("tea" + number, "cents" + number)));
    browser.open(url);
    browser.await("document.querySelector('nav')");

    browser.evaluate("sessionStorage.token = '" + TOKEN + "'; location.hash = '#durable=prices'");

    page.awaitRow("Keys", "tea10 cents10 .*");
    page.awaitText(MARKUP);
    browser.evaluate("document.querySelector('[aria-label=\"Next keys\"]').click()");
    page.awaitRow("Keys", "tea34 cents34 .*");
    browser.evaluate("sessionStorage.clear(); location.hash = ''");
    Wait.value(bus.catalogue().delete("prices"));
  }

  @Test
  void ownersAndTimersAreListed() {
    EventBus bus = EventBus.of(keeper.peer());
    Wait.value(bus.catalogue().declare(TopicDefinition.table("unpaid")));
    Timers<String> unpaid = bus.timers("unpaid", Codec.utf8());
    Wait.value(unpaid.schedule(MARKUP, Instant.parse("2100-01-01T00:00:00Z"), "late"));
    Wait.value(unpaid.repeat("report", Duration.ofHours(1), "soon"));
    try (Owner owner = unpaid.onDue(timer -> {})) {
      Wait.value(owner.ready());
      browser.open(url);
      browser.await("document.querySelector('nav')");

      browser.evaluate("sessionStorage.token = '" + TOKEN + "'; location.hash = '#durable=unpaid'");

      page.awaitRow("Owners", "unpaid timers .* 64 of 64");
      page.awaitRow("Keys", "report soon .*");
      browser.evaluate("document.querySelector('[aria-label^=\"Show the timers\"]').click()");
      page.awaitRow("Keys", "report soon .*, every 1.*");
      page.awaitText("2100-01-01T00:00:00.000Z");
    }
    browser.evaluate("sessionStorage.clear(); location.hash = ''");
    for (TopicDefinition created : Wait.value(bus.catalogue().list())) {
      if (created.name().matches("unpaid|kaiku.owners.*")) {
        Wait.value(bus.catalogue().delete(created.name()));
      }
    }
  }

  @Test
  void subscriptionsAreChangedOnlyWithAConfirmationAndTheToken() {
    browser.open(url);
    browser.await("document.querySelector('nav')");
    browser.evaluate("document.querySelector('[href=\"#durable\"]').click()");
    browser.await("document.querySelector('[href=\"#durable=orders\"]')");
    assertThat(browser.evaluate("document.activeElement.id").asText()).isEqualTo("durable");
    browser.evaluate("document.querySelector('[href=\"#durable=orders\"]').click()");

    page.submit("Publish…", Map.of("event", "one", "token", "wrong"));
    page.awaitText("rejected this token");
    page.submitDialog(Map.of("token", TOKEN));
    page.awaitText("Stored at offset 1.");
    page.submit("Create… a subscription", Map.of("name", "billing"));
    page.awaitRow("Subscriptions", "billing no running consumer 0 1 [0-9.]+ (s|min) old");

    page.click("Delete… billing");
    assertThat(browser.evaluate("document.activeElement.innerText").asText()).isEqualTo("Cancel");
    browser.press("Escape", 27);
    browser.await(
        "!document.querySelector('dialog') && document.activeElement.innerText === 'Delete…'");
    page.submit("Reset… billing", Map.of("from", "now"));
    page.awaitRow("Subscriptions", "billing no running consumer 0 0 none");
    page.submit("Delete… billing", Map.of());
    page.awaitText("The topic has no subscriptions.");

    browser.evaluate(
        "Object.assign(document.getElementById('other-topic'), { value: 'other'"
            + " }).form.requestSubmit()");
    page.awaitRow("Durable topics", "other no keeper");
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
    page.click("Skip… for billing");
    page.inspect("skip");
    page.submitDialog(Map.of());
    page.awaitRow("Dead letters", "billing .*secret .* open");
    page.awaitRow("Subscriptions", "billing ok 1 0 none");
    assertThat(page.textOf("Dead letters")).contains("declined " + MARKUP);
    page.inspect("dead-letter");
    followTheOpenLetterFromTheFrontPage();
    skipABlockedDeadLetter();

    page.submit("Publish again…", Map.of());
    page.awaitText("Stored at offset 26.");
    isFixed.set(true);
    page.submit("Retry…", Map.of());
    page.awaitRow("Dead letters", "resolved");
    page.submit("Retry all…", Map.of("subscription", "billing"));
    page.awaitText("Retrying 0 dead letters; 1 already resolved.");

    page.awaitRow("Subscriptions", "billing ok 1 0 none .* shipping ok 1 0 none");
    assertThat(billed)
        .hasSize(26)
        .doesNotHaveDuplicates()
        .containsExactlyInAnyOrderElementsOf(shipped);

    var audit =
        topic.consumer("audit").subject("void").startAcknowledging(event -> event.giveUp("void"));
    try (audit) {
      Wait.value(topic.publish("{}", Meta.key("z").subject("void")));
      page.submitForm(labelled("Search dead letters"), Map.of("from", "", "until", ""));
      page.awaitRow("Dead letters", "audit .* open");
      page.submit("Discard…", Map.of());
      page.awaitRow("Dead letters", "audit .* resolved");
      browser.await("document.activeElement.id === 'dead-letters'");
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
    page.awaitText("Page 1 of 41, 1,002 topics");
    page.click("Next topics");
    page.awaitRow("Durable topics", "tenant-1030 1 of 1 keeper in service topic");
    page.awaitRow("Members", "leader");
    assertThat(keeper.peer().topics()).as("inspected topics").hasSizeLessThan(200);
    page.inspect("many-topics");
    page.submitForm(labelled("Search topics"), Map.of("match", "-177"));
    page.awaitText("Page 1 of 1, 10 topics");

    page.click("Create… a topic");
    page.inspect("create-topic");
    page.submitDialog(Map.of("name", "zones", "maxAgeMs", "30d", "token", TOKEN));
    page.awaitText("kept for 30 d");
    page.submit("Publish…", Map.of("event", "one", "eventId", "a"));
    page.awaitText("Stored at offset 1.");
    page.submit("Publish…", Map.of("event", "one", "eventId", "a"));
    page.awaitText("already has an event with this ID");
    page.submit("Change… the topic", Map.of("maxBytes", "2GB"));
    page.awaitText("kept for 30 d, within 2 GB");
    page.awaitRow("Stored events", "Z 1 one");
    page.inspect("ordered-topic");

    page.submit("Delete… the topic", Map.of("name", "zone"));
    page.awaitText("not the name of this topic");
    page.submitDialog(Map.of("name", "zones"));
    browser.await("location.hash === '#durable'");
    assertThat(Wait.value(catalogue.find("zones"))).isEmpty();

    for (int number = 1; number <= 21; number++) {
      String listing = "fetch('api/durable?limit=50&page=" + number + "').then((it) => it.json())";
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
              page.submit("Change… the topic", Map.ofEntries(field, Map.entry("token", TOKEN)));
              page.awaitText("The topic has been changed.");
              assertThat(Wait.value(catalogue.find("edited"))).contains(expected);
            });
    browser.open(url);
    Wait.value(catalogue.delete("edited"));
  }

  private static void findTheBlockedEvent() throws IOException {
    browser.open(url);
    page.awaitText("is stalled: 1 blocked event.");
    page.inspect("front-page");
    browser.evaluate("sessionStorage.clear(); document.querySelector('problem-list a').click()");
    page.awaitRow("Subscriptions", "billing stalled: 1 blocked event 1 2 ");
    page.awaitRow("Consumers", "billing .*ok 64 .* shipping");
    page.submitForm(labelled("Admin token"), Map.of("token", "wrong"));
    page.awaitText("rejected this token");
    assertThat(browser.evaluate("document.body.textContent").asText())
        .doesNotContain("secret", "declined", "customer");

    page.submitForm(labelled("Admin token"), Map.of("token", TOKEN));
    page.awaitRow("Blocked events", "[0-9]+ failures");
    assertThat(page.textOf("Blocked events")).contains("key " + MARKUP, "declined " + MARKUP);
  }

  private static void followTheOpenLetterFromTheFrontPage() {
    browser.await("document.activeElement !== document.body");
    browser.evaluate("location.hash = ''");
    page.awaitRow("Problems", "has 1 open dead letter: retry or discard");
    page.activate("open dead letter");
    page.awaitFocus("dead-letters");
    page.awaitRow("Dead letters", "billing .*secret .* open");
  }

  private static void skipABlockedDeadLetter() {
    var notifier =
        topic
            .deadLetters("billing")
            .startAcknowledging(
                letter ->
                    letter.retryAfter(Duration.ofHours(letter.attempt() < 3 ? 0 : 1), "no mail"));
    try (notifier) {
      page.awaitRow("Durable topics", "1 stalled subscription");
      page.awaitRow("Blocked events", "billing .dead letters. waits .* no mail");
      page.click("Show event");
      browser.await("document.activeElement.id === 'dead-letters'");
      page.submit("Skip… for billing (dead letters)", Map.of());
      page.awaitRow("Subscriptions", "billing .dead letters. ok 1 0 none");
    }
  }

  private static void browseTheStoredEvents() throws IOException {
    page.awaitText("Page 1: 20 stored events");
    page.click("Next stored events");
    page.awaitText("Page 2: 5 stored events");
    page.click("Previous stored events");
    page.awaitText("Page 1: 20 stored events");
    page.submitForm(labelled("Search stored events"), Map.of("from", "yesterday"));
    page.awaitText("from must be");
    page.submitForm(labelled("Search stored events"), Map.of("from", "1h", "key", "customer-1"));
    page.awaitText("Page 1: 4 stored events");
    browser.open(URI.create(browser.evaluate("location.href").asText() + "&token=" + TOKEN));
    page.awaitText("Page 1: 4 stored events");
    assertThat(browser.evaluate("location.hash").asText()).doesNotContain(TOKEN);

    page.click("Show event");
    page.awaitText("Page 1: 1 stored event.");
    assertThat(page.textOf("Stored events"))
        .contains("secret " + MARKUP, "note=" + MARKUP, "Skip…");
    page.inspect("blocked");
    page.submitForm(labelled("Search stored events"), Map.of("from", "", "until", ""));
  }

  @Test
  void aSlowSubscriberIsOnTheFrontPageUntilItHasCaughtUp() {
    var news = EventBus.of(keeper.peer()).topic("news", Codec.utf8());
    var gate = new CountDownLatch(1);
    var subscription = news.consumer().start(event -> gate.await());
    try (subscription) {
      List.of("a", "b", "c").forEach(event -> Wait.value(news.publish(event)));
      browser.open(url);
      page.awaitRow("Problems", "is a slow subscriber of news: events wait for");

      gate.countDown();
      browser.await("!document.body.innerText.includes('slow subscriber')");
    }
  }

  @Test
  void dialogsSpeakTheWordsOfThePageAndKeepTheGoodToken() {
    browser.open(url.resolve("#durable&token=" + TOKEN));
    page.submit("Create… a topic", Map.of("name", ".."));
    page.awaitText("cannot be a name");
    page.submitDialog(Map.of("name", "brief", "maxAgeMs", "10m"));
    browser.await("/Error: .*(age|hour|1h)/.test(document.querySelector('dialog output').value)");
    assertThat(browser.evaluate("document.querySelector('dialog output').value").asText())
        .doesNotContain("maxAgeMs", "PT10M", "[");
    page.submitDialog(Map.of("maxAgeMs", "", "token", "wrong"));
    page.awaitText("rejected this token");
    assertThat(browser.evaluate("sessionStorage.token").asText()).isEqualTo(TOKEN);

    page.submitDialog(Map.of("token", TOKEN));
    page.awaitText("The topic has no subscriptions.");
    page.awaitText("The topic has been created.");
    page.click("Delete… the topic");
    browser.evaluate("history.back()");
    browser.await("location.hash === '#durable' && !document.querySelector('dialog')");
    browser.evaluate("history.forward()");
    page.submit("Delete… the topic", Map.of("name", "brief"));
    page.awaitText("The topic has been deleted.");
    browser.await("!document.querySelector('[href=\"#durable=brief\"]')");
  }

  @Test
  void duplicatesAreNotCountedAndPayloadsAreNotRounded() {
    var bus = EventBus.of(keeper.peer());
    Wait.value(bus.catalogue().declare(TopicDefinition.of("counted")));
    var counted = bus.topic("counted", Codec.utf8()).durable();
    Wait.value(counted.createSubscription("audit", Start.beginning()));
    for (int i = 0; i < 3; i++) {
      Wait.value(counted.publish("{\"id\":23958446825181076828}", Meta.none().eventId("e1")));
    }
    browser.open(url.resolve("#token=" + TOKEN));
    browser.await("document.getElementById('event')");
    page.submitForm(
        "document.getElementById('event').form", Map.of("topic", "counted", "event", "form"));
    page.awaitText("Stored in the durable topic.");

    page.goTo("durable=counted");

    page.awaitRow("Stored events", " 1 ..id.:23958446825181076828. .* form ");
    page.awaitRow("Subscriptions", "audit no running consumer 0 2 ");
    page.click("Delete… the topic");
    page.awaitText("This deletes 2 events, 1 subscription");
    page.submitDialog(Map.of("name", "counted"));
    page.awaitText("The topic has been deleted.");
  }

  @Test
  void aTopicCanBeDeletedWhateverItsName() {
    var catalogue = EventBus.of(keeper.peer()).catalogue();
    for (String name : List.of("50% a+b;c\\d%2F", "line\nbreak")) {
      Wait.value(catalogue.declare(TopicDefinition.of(name)));
      browser.open(url.resolve("#durable=" + URLEncoder.encode(name, UTF_8) + "&token=" + TOKEN));

      page.submit("Delete… the topic", Map.of("name", name.replace("\n", "")));

      page.awaitText("The topic has been deleted.");
      assertThat(Wait.value(catalogue.find(name))).isEmpty();
    }
    String statusOf = "fetch('%s').then(({ status }) => status)";
    assertThat(browser.evaluate(statusOf.replace("%s", "api/catalogue/a%0A")).asInt())
        .isEqualTo(400);
    assertThat(browser.evaluate(statusOf.replace("%s", "uplot%5C..%5Cpage.js")).asInt())
        .isEqualTo(404);
  }

  /** The browser's clock is a day ahead, and jumps again to make a response overdue. */
  @Test
  void aStateThatIsNotRenewedIsMarkedUntilItIs() {
    browser.open(url);
    browser.await("document.querySelector('nav')");
    browser.evaluate(
        """
        const realNow = Date.now;
        const realFetch = fetch;
        let leadMs = 864e5;
        let gate;
        Date.now = () => realNow() + leadMs;
        fetch = async (path, request) => (await gate?.promise, realFetch(path, request));
        """);
    page.goTo("durable=orders");
    page.awaitRow("Keepers", "in service");
    Wait.untilAsserted(
        () ->
            assertThat(
                    browser
                        .evaluate("import('./clock.js').then(({ nowMs }) => Date.now() - nowMs())")
                        .asLong())
                .isGreaterThan(Duration.ofHours(23).toMillis()));

    browser.evaluate("gate = Promise.withResolvers(); leadMs += 60e3; location.hash += '&match=o'");
    page.awaitText("The node is slow to report a new state, so this is the state of ");
    browser.evaluate("gate.resolve()");

    browser.await("!document.body.innerText.includes('slow to report')");
  }

  @Test
  @Tag("long")
  void aFullTopicSaysSoAndLeavesTheFrontPageWhenItIsDeleted() {
    var bus = EventBus.of(keeper.peer());
    Wait.value(bus.catalogue().declare(TopicDefinition.of("full").withMaxBytes(1_000_000)));
    var full = bus.topic("full", Codec.utf8()).durable();
    for (int i = 0; i < 2; i++) {
      Wait.value(full.publish("x".repeat(600_000)));
    }
    browser.open(url.resolve("#token=" + TOKEN));
    page.awaitRow("Problems", "of full needs attention: the topic has reached its size limit");
    page.activate("of full needs attention");
    page.awaitFocus("keepers");
    page.awaitRow("Durable topics", "full the topic has reached its size limit");

    page.submit("Delete… the topic", Map.of("name", "full"));
    page.awaitText("The topic has been deleted.");
    browser.await("!document.querySelector('.result').innerText");
    page.goTo("");

    browser.await(
        "document.querySelector('#topics') &&"
            + " !/Checking|\\bfull\\b/.test([...document.querySelectorAll('problem-list,"
            + " [aria-labelledby=topics]')].map((it) => it.innerText).join(' '))");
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

    page.awaitRow(
        "Durable topics",
        "orders 1 stalled subscription, 1 of 2 keepers in service, 3 events unavailable, 1"
            + " warning");
    page.awaitRow("Keepers", "in service the topic uses 7,000 of 8,192 streams");
    page.awaitRow("Keepers", "it does not respond");
    page.awaitRow(
        "Subscriptions", "audit stalled: no running consumer 0 12,000 6 d old, expires soon");
    page.submit("Give up…", Map.of("token", TOKEN));
    page.awaitText("The events are given up if");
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

    page.awaitRow("Durable topics", "orders .*1 site with a problem");
    page.awaitRow(
        "Other sites",
        "ap in contact 0 none 7 us its keepers do not respond 12,000 2 d old unknown");
  }
}
