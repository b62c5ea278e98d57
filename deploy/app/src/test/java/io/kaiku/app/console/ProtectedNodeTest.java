package io.kaiku.app.console;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.testing.KaikuProcess;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A node with the admin options of the Kubernetes manifest, and its clients. */
@Tag("system")
class ProtectedNodeTest {
  private static final String READ_TOKEN = "read-token-0123456789";

  private static Path directory;
  private static KaikuProcess node;
  private static URI url;
  private static Browser browser;

  @BeforeAll
  static void start(@TempDir Path temporary) throws Exception {
    directory = temporary;
    Files.writeString(directory.resolve("admin.token"), "admin-token-0123456789\n");
    Files.writeString(directory.resolve("read.token"), READ_TOKEN + "\n");
    var arguments = new ArrayList<>(List.of("node", "--json", "--listen", KaikuProcess.LOOPBACK));
    arguments.addAll(List.of("--topic", "orders", "--dht", "server", "--admin", "0"));
    Pattern.compile("name: KAIKU_(ADMIN_\\w+), value: \"?([^\"}]+)\"?}")
        .matcher(Files.readString(Path.of("../kubernetes/kaiku.yaml")))
        .results()
        .forEach(
            variable -> {
              arguments.add("--" + variable.group(1).toLowerCase(Locale.ROOT).replace('_', '-'));
              arguments.add(variable.group(2).replace("/run/kaiku", directory.toString()));
            });
    node = KaikuProcess.start(arguments.toArray(String[]::new));
    url = URI.create(node.await("admin").path("url").asText());
    browser = Browser.start();
  }

  @AfterAll
  static void stop() {
    node.close();
    if (browser != null) {
      browser.close();
    }
  }

  @Test
  void onlyTheProbesWorkWithoutAToken() throws IOException {
    for (var path : List.of("livez", "readyz")) {
      assertThat(get(url.resolve(path)).getResponseCode()).as(path).isEqualTo(200);
    }
    for (var path : List.of("api/peers", "api/overlay", "api/stream", "metrics")) {
      assertThat(get(url.resolve(path)).getResponseCode()).as(path).isEqualTo(401);
    }
  }

  @Test
  void theCommandsReadWithAToken() {
    var id = node.await("ready").path("peerId").asText();
    try (var top = command("top");
        var trace = command("trace", "order");
        var why = command("peers", "--explain", id);
        var bundle = command("support-bundle", directory.resolve("bundle.zip").toString())) {
      assertThat(top.event("overlay").path("peers").path(0).path("reportedMs").asLong())
          .isPositive();
      assertThat(trace.event("error").path("message").asText()).contains("did you mean orders?");
      assertThat(why.event("error").path("message").asText()).contains("no dialing decisions");
      assertThat(bundle.event("supportBundle").path("parts"))
          .extracting(JsonNode::asText)
          .contains("peers.json", "overlay.json", "metrics.txt");
    }
  }

  @Test
  void theConsoleAsksForAToken() {
    browser.open(url);
    browser.await("document.body.innerText.includes('requires a token')");
    signIn("wrong");
    browser.await("document.body.innerText.includes('rejected this token')");
    signIn(READ_TOKEN);

    browser.await("document.querySelector('overlay-graph a') && document.querySelector('#dht')");
    assertThat(browser.evaluate("document.body.innerText").asText()).contains("orders");
    assertThat(browser.errors).isEmpty();
  }

  @Test
  void eachViewShowsThatItsNodeIsFrozenAndRecovers() throws Exception {
    browser.open(url.resolve("#view=table"));
    browser.await("document.body.innerText.includes('requires a token')");
    browser.evaluate("location.hash += '&token=" + READ_TOKEN + "'");
    browser.await("document.querySelector('caption') && document.querySelector('.live')");

    node.signal("STOP");
    try {
      for (String view : List.of("", "services", "durable", "telemetry")) {
        browser.evaluate("location.hash = '" + view + "'");
        browser.await(
            "document.querySelector('.outage').innerText.includes('not responded since')");
      }
    } finally {
      node.signal("CONT");
    }

    browser.await(
        "document.querySelector('.live') && !document.querySelector('.outage').innerText");
  }

  @AfterEach
  void signOut() {
    browser.evaluate("try { sessionStorage.clear() } catch { /* No page is open. */ }");
  }

  /** A member publishes 100 events a second and reports every 2 s; a document comes every 1 s. */
  @Test
  void theConsoleShowsASteadyRateExactlyFromTheStart() {
    browser.open(url.resolve("api/openapi.json"));
    browser.await("location.pathname.endsWith('.json')");
    var rates =
        browser.evaluate(
            """
            import('/overlay.js').then(({ Overlay }) => {
              const overlay = new Overlay();
              for (let atMs = 101900; atMs < 130000; atMs += 1000) {
                const reportedMs = atMs - (atMs % 2000);
                const topics = [{ name: 'orders', published: reportedMs / 10 }];
                const peers = [{ id: 'a', reports: true, reportedMs, connections: [], topics }];
                overlay.update({ atMs, peers, topics, events: [] });
              }
              return [...new Set(overlay.topics.get('orders').events.perSecond.values)];
            })\
            """);

    assertThat(rates).hasToString("[null,100]");
  }

  private static void signIn(String token) {
    browser.evaluate(
        "document.forms[0].token.value = '" + token + "'; document.forms[0].requestSubmit()");
  }

  private static KaikuProcess command(String... command) {
    var arguments = new ArrayList<>(List.of(command));
    arguments.addAll(List.of("--json", "--admin", url.getAuthority()));
    arguments.addAll(List.of("--admin-token-file", directory.resolve("read.token").toString()));
    return KaikuProcess.start(arguments.toArray(String[]::new));
  }

  private static HttpURLConnection get(URI resource) throws IOException {
    return (HttpURLConnection) resource.toURL().openConnection();
  }
}
