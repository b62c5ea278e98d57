package io.kaiku.app.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.WebSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A headless Chromium with one tab, driven by its DevTools protocol. */
public final class Browser implements AutoCloseable {
  private static final JsonMapper JSON = new JsonMapper();
  private static final String AXE = "/META-INF/resources/webjars/axe-core/4.6.3/axe.min.js";

  /**
   * The uncaught script exceptions and Content Security Policy violations that the browser has
   * reported.
   */
  public final List<String> errors = new CopyOnWriteArrayList<>();

  private final Process process;
  private final WebSocket tab;
  private final Map<Integer, CompletableFuture<JsonNode>> calls = new ConcurrentHashMap<>();
  private int lastCall;

  /** Starts Chromium. If it is not installed, the test is skipped, except in CI, where it fails. */
  public static Browser start() throws IOException, InterruptedException {
    var chromium = installed();
    assertThat(chromium.isPresent() || System.getenv("CI") == null)
        .as("CI needs a browser: install the package chromium")
        .isTrue();
    assumeTrue(chromium.isPresent(), "no page is tested: install the package chromium");
    // The profile is not deleted, because Chromium's helper processes write to it after Chromium
    // exits.
    Path profile = Files.createTempDirectory(Path.of("target").toAbsolutePath(), "chromium");
    return new Browser(chromium.orElseThrow(), profile);
  }

  private static Optional<Path> installed() {
    return Stream.of(System.getenv("PATH").split(File.pathSeparator))
        .flatMap(
            directory ->
                Stream.of("chromium", "chromium-browser", "google-chrome")
                    .map(name -> Path.of(directory, name)))
        .filter(Files::isExecutable)
        .findFirst();
  }

  private Browser(Path chromium, Path profile) throws IOException, InterruptedException {
    process =
        new ProcessBuilder(
                chromium.toString(),
                "--headless",
                "--no-sandbox", // Needed to run as root; it loads only local pages.
                "--disable-gpu",
                "--no-first-run",
                "--disable-background-networking",
                "--disable-component-update",
                "--disable-sync",
                "--remote-debugging-port=0",
                "--user-data-dir=" + profile,
                "about:blank")
            .start();
    var stderr = process.errorReader();
    var devTools = stderr.readLine();
    while (!devTools.startsWith("DevTools listening on ")) {
      devTools = stderr.readLine();
    }
    Thread.ofPlatform()
        .daemon()
        .start(
            () -> stderr.lines().forEach(line -> {})); // Chromium blocks if stderr is not drained.
    var port = URI.create(devTools.substring(devTools.indexOf("ws:"))).getPort();
    var tabs =
        JSON.readTree(
            URI.create(String.format(Locale.ROOT, "http://127.0.0.1:%d/json/list", port))
                .toURL()
                .openStream());
    var address = URI.create(tabs.path(0).path("webSocketDebuggerUrl").asText());
    tab =
        HttpClient.newHttpClient()
            .newWebSocketBuilder()
            .buildAsync(address, new DevToolsListener())
            .join();
    List.of("Page", "Log", "Runtime").forEach(domain -> call(domain + ".enable", Map.of()));
  }

  /** Opens a page in a new document, even if it is the one that is open. */
  public void open(URI page) {
    call("Page.navigate", Map.of("url", "about:blank"));
    errors.clear();
    call("Page.navigate", Map.of("url", page.toString()));
  }

  /** Evaluates an expression in the page and returns its value, awaiting it if it is a promise. */
  public JsonNode evaluate(String expression) {
    var response =
        call(
            "Runtime.evaluate",
            Map.of("expression", expression, "awaitPromise", true, "returnByValue", true));
    if (response.has("exceptionDetails")) {
      throw new AssertionError(expression + ": " + response.path("exceptionDetails"));
    }
    return response.path("result").path("value");
  }

  /** Waits until a condition holds in the page. */
  public void await(String condition) {
    evaluate(
        String.format(
            Locale.ROOT,
            """
            new Promise((done, fail) => {
              const look = () =>
                  document.body && (%s) ? done()
                  : left-- ? setTimeout(look, 20)
                  : fail(document.body.innerText);
              let left = 3000;
              look();
            })\
            """,
            condition));
  }

  /** Returns what axe-core finds in the page. */
  public JsonNode accessibilityViolations() throws IOException {
    if (!evaluate("'axe' in window").asBoolean()) {
      try (var axe = Browser.class.getResourceAsStream(AXE)) {
        evaluate(new String(axe.readAllBytes(), StandardCharsets.UTF_8));
      }
    }
    return evaluate(
        """
        axe.run().then(({ violations }) =>
          violations.map(({ help, nodes }) => [help, nodes.map(({ html }) => html)]))\
        """);
  }

  /** Checks the page in both colour schemes, and leaves it at the width of a phone. */
  void assertIsAccessibleAndFits() throws IOException {
    for (var scheme : List.of("light", "dark")) {
      emulate("prefers-color-scheme", scheme);
      assertThat(accessibilityViolations()).as(scheme).isEmpty();
    }
    call(
        "Emulation.setDeviceMetricsOverride",
        Map.of("width", 360, "height", 800, "deviceScaleFactor", 1, "mobile", false));
    assertThat(evaluate("document.documentElement.scrollWidth").asInt()).isLessThanOrEqualTo(360);
  }

  void saveScreenshot(Path file) throws IOException {
    var screenshot = call("Page.captureScreenshot", Map.of("format", "png"));
    Files.write(file, Base64.getDecoder().decode(screenshot.path("data").asText()));
  }

  void press(String key, int code) {
    for (var type : List.of("keyDown", "keyUp")) {
      // Without its text, Enter does not activate a button.
      String text = key.equals("Enter") && type.equals("keyDown") ? "\r" : "";
      var event =
          Map.of(
              "type", type, "key", key, "code", key, "text", text, "windowsVirtualKeyCode", code);
      call("Input.dispatchKeyEvent", event);
    }
  }

  void emulate(String feature, String value) {
    var features = List.of(Map.of("name", feature, "value", value));
    call("Emulation.setEmulatedMedia", Map.of("features", features));
  }

  public synchronized JsonNode call(String method, Map<String, ?> parameters) {
    var response = new CompletableFuture<JsonNode>().orTimeout(60, TimeUnit.SECONDS);
    calls.put(++lastCall, response);
    var call = Map.of("id", lastCall, "method", method, "params", parameters);
    tab.sendText(JSON.valueToTree(call).toString(), true).join();
    return response.join();
  }

  @Override
  public void close() {
    tab.abort();
    process.destroy();
    process.onExit().join();
  }

  /** Reassembles DevTools messages, completes pending calls and records errors. */
  private final class DevToolsListener implements WebSocket.Listener {
    private final StringBuilder text = new StringBuilder();

    @Override
    public @Nullable CompletionStage<?> onText(WebSocket socket, CharSequence part, boolean last) {
      text.append(part);
      if (last) {
        onMessage(text.toString());
        text.setLength(0);
      }
      socket.request(1);
      return null;
    }

    private void onMessage(String message) {
      try {
        var json = JSON.readTree(message);
        if (json.has("id")) {
          calls.remove(json.path("id").asInt()).complete(json.path("result"));
        } else if (isError(json)) {
          errors.add(message);
        }
      } catch (JsonProcessingException e) {
        throw new UncheckedIOException(e);
      }
    }

    /** Returns whether a message reports an error. Failed network requests do not count. */
    private static boolean isError(JsonNode json) {
      var entry = json.path("params").path("entry");
      boolean failed = json.path("method").asText().equals("Runtime.exceptionThrown");
      boolean error = entry.path("level").asText().equals("error");
      return failed || (error && !entry.path("source").asText().equals("network"));
    }
  }
}
