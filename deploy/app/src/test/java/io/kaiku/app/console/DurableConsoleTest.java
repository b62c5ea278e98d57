package io.kaiku.app.console;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigUtil;
import io.kaiku.app.admin.AdminService;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.apache.pekko.stream.javadsl.Sink;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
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
    new CommandLine(admin).parseArgs("--admin", "0", "--admin-token-file", token.toString());
    admin.prepare();
    keeper =
        CommandPeer.start(
            Peer.builder()
                .listen(CommandPeer.LOOPBACK)
                .dataFolder(directory.resolve("data"))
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
    awaitText("invalid token");
    submitDialog(Map.of("token", TOKEN));
    awaitText("Stored as event 1.");
    submit("Create… a subscription", Map.of("name", "billing"));
    awaitRow("Subscriptions", "billing 0 1 [0-9.]+ (s|min) old");

    click("Delete… billing");
    assertThat(browser.evaluate("document.activeElement.innerText").asText()).isEqualTo("Cancel");
    browser.press("Escape", 27);
    browser.await(
        "!document.querySelector('dialog') && document.activeElement.innerText === 'Delete…'");
    submit("Reset… billing", Map.of("from", "now"));
    awaitRow("Subscriptions", "billing 0 0 none");
    submit("Delete… billing", Map.of());
    awaitText("The topic has no subscriptions.");

    browser.evaluate(
        "Object.assign(document.forms[0].topic, { value: 'other' }).form.requestSubmit()");
    awaitRow("Durable topics", "other no keeper");
  }

  @Test
  void deadLettersAreShownAsTextAndCanBePublishedAgain() throws IOException {
    var handled = new CompletableFuture<String>();
    topic.publish("secret payload", Meta.key(MARKUP)).toCompletableFuture().join();
    topic
        .consumer("billing")
        .retry(1, Duration.ZERO)
        .start(
            message -> {
              if (message.sequence() == 1) {
                throw new IOException(MARKUP);
              }
              handled.complete(message.value());
            });
    topic
        .deadLetters()
        .replay(Start.beginning())
        .following()
        .source()
        .runWith(Sink.head(), keeper.peer().system())
        .toCompletableFuture()
        .join();
    browser.open(url.resolve("#durable=" + URLEncoder.encode(MARKUP, UTF_8)));

    submit("List… dead letters", Map.of("token", TOKEN));
    awaitText("Listed 1 dead letter.");
    assertThat(
            browser
                .evaluate("document.querySelector('[aria-label=\"Dead letters\"]').innerText")
                .asText())
        .containsSubsequence("billing", MARKUP, "IOException: " + MARKUP)
        .doesNotContain("secret payload");
    assertIsAccessible();
    click("Publish again…");
    assertIsAccessible();
    assertThat(browser.evaluate("document.querySelector('#consequence').innerText").asText())
        .contains(MARKUP);
    assertThat(browser.evaluate("document.images.length").asInt()).as("only the logo").isEqualTo(1);
    submitDialog(Map.of());

    assertThat(handled.join()).isEqualTo("secret payload");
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
          if (path !== 'api/durable') return response;
          const list = await response.json();
          const { keepers, subscriptions } = list.topics.find(({ name }) => name === 'orders').status;
          keepers.push({ ...keepers[0], id: 'down', reported: false, problem: 'it does not respond' });
          keepers[0].unavailable = 3;
          keepers[0].warnings = ['the topic uses 7,000 of 8,192 streams'];
          subscriptions.push({ name: 'audit', consumers: 0, lag: 12000, oldestMs: Date.now() - 6 * 864e5 });
          return Response.json(list);
        };
        location.hash = 'durable=orders';\
        """);

    awaitRow("Durable topics", "orders 1 of 2 keepers in service, 3 events unavailable, 1 warning");
    awaitRow("Keepers", "in service the topic uses 7,000 of 8,192 streams");
    awaitRow("Keepers", "it does not respond");
    awaitRow("Subscriptions", "audit 0 12,000 6 d old, expires soon");
    submit("Give up…", Map.of("token", TOKEN));
    awaitText("The events are given up if");
  }

  private static void assertIsAccessible() throws IOException {
    for (var scheme : List.of("light", "dark")) {
      browser.emulate("prefers-color-scheme", scheme);
      assertThat(browser.accessibilityViolations()).as(scheme).isEmpty();
    }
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
    var form = "document.querySelector('dialog[open] form')";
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
