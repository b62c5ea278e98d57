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
import java.nio.file.Files;
import java.nio.file.Path;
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
final class Browser implements AutoCloseable {
  private static final JsonMapper JSON = new JsonMapper();

  /** What the browser has complained of: scripts that failed, and what the policy forbade. */
  final List<String> complaints = new CopyOnWriteArrayList<>();

  private final Process process;
  private final WebSocket tab;
  private final Map<Integer, CompletableFuture<JsonNode>> calls = new ConcurrentHashMap<>();
  private int lastCall;

  /** Starts it, or skips the test where none is installed, but not in CI. */
  static Browser start() throws IOException, InterruptedException {
    var chromium = installed();
    assertThat(chromium.isPresent() || System.getenv("CI") == null)
        .as("CI needs a browser: install the package chromium")
        .isTrue();
    assumeTrue(chromium.isPresent(), "the page is not tested: install the package chromium");
    // Nobody deletes the profile: Chromium's helpers still write to it after Chromium has ended.
    Path profile = Files.createTempDirectory(Path.of("target").toAbsolutePath(), "chromium");
    return new Browser(chromium.orElseThrow(), profile);
  }

  private static Optional<Path> installed() {
    return Stream.of(System.getenv("PATH").split(File.pathSeparator))
        .flatMap(
            folder ->
                Stream.of("chromium", "chromium-browser", "google-chrome")
                    .map(name -> Path.of(folder, name)))
        .filter(Files::isExecutable)
        .findFirst();
  }

  private Browser(Path chromium, Path profile) throws IOException, InterruptedException {
    process =
        new ProcessBuilder(
                chromium.toString(),
                "--headless",
                "--no-sandbox", // Root could not start it otherwise, and it sees only our page.
                "--disable-gpu",
                "--no-first-run",
                "--disable-background-networking",
                "--disable-component-update",
                "--disable-sync",
                "--remote-debugging-port=0",
                "--user-data-dir=" + profile,
                "about:blank")
            .start();
    var said = process.errorReader();
    var devTools = said.readLine();
    while (!devTools.startsWith("DevTools listening on ")) {
      devTools = said.readLine();
    }
    Thread.ofPlatform()
        .daemon()
        .start(() -> said.lines().forEach(line -> {})); // It stops if nobody reads.
    var port = URI.create(devTools.substring(devTools.indexOf("ws:"))).getPort();
    var tabs =
        JSON.readTree(
            URI.create(String.format(Locale.ROOT, "http://127.0.0.1:%d/json/list", port))
                .toURL()
                .openStream());
    var address = URI.create(tabs.path(0).path("webSocketDebuggerUrl").asText());
    tab = HttpClient.newHttpClient().newWebSocketBuilder().buildAsync(address, new Ear()).join();
    List.of("Page", "Log", "Runtime").forEach(domain -> call(domain + ".enable", Map.of()));
  }

  /** Opens a page in a new document, even if it is the one that is open. */
  void open(URI page) {
    call("Page.navigate", Map.of("url", "about:blank"));
    complaints.clear();
    call("Page.navigate", Map.of("url", page.toString()));
  }

  /** The value of an expression in the page, or of what it promises. */
  JsonNode evaluate(String expression) {
    var answer =
        call(
            "Runtime.evaluate",
            Map.of("expression", expression, "awaitPromise", true, "returnByValue", true));
    if (answer.has("exceptionDetails")) {
      throw new AssertionError(expression + ": " + answer.path("exceptionDetails"));
    }
    return answer.path("result").path("value");
  }

  /** Waits until a condition holds in the page. */
  void await(String condition) {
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

  void press(String key, int code) {
    for (var type : List.of("keyDown", "keyUp")) {
      var event = Map.of("type", type, "key", key, "code", key, "windowsVirtualKeyCode", code);
      call("Input.dispatchKeyEvent", event);
    }
  }

  void emulate(String feature, String value) {
    var features = List.of(Map.of("name", feature, "value", value));
    call("Emulation.setEmulatedMedia", Map.of("features", features));
  }

  synchronized JsonNode call(String method, Map<String, ?> parameters) {
    var answer = new CompletableFuture<JsonNode>().orTimeout(60, TimeUnit.SECONDS);
    calls.put(++lastCall, answer);
    var call = Map.of("id", lastCall, "method", method, "params", parameters);
    tab.sendText(JSON.valueToTree(call).toString(), true).join();
    return answer.join();
  }

  @Override
  public void close() {
    tab.abort();
    process.destroy();
    process.onExit().join();
  }

  /** Puts together what comes in parts, and hands it to who asked. */
  private final class Ear implements WebSocket.Listener {
    private final StringBuilder text = new StringBuilder();

    @Override
    public @Nullable CompletionStage<?> onText(WebSocket socket, CharSequence part, boolean last) {
      text.append(part);
      if (last) {
        hear(text.toString());
        text.setLength(0);
      }
      socket.request(1);
      return null;
    }

    private void hear(String message) {
      try {
        var heard = JSON.readTree(message);
        if (heard.has("id")) {
          calls.remove(heard.path("id").asInt()).complete(heard.path("result"));
        } else if (isComplaint(heard)) {
          complaints.add(message);
        }
      } catch (JsonProcessingException e) {
        throw new UncheckedIOException(e);
      }
    }

    /** That a node is gone or refuses something is none. */
    private static boolean isComplaint(JsonNode heard) {
      var entry = heard.path("params").path("entry");
      boolean failed = heard.path("method").asText().equals("Runtime.exceptionThrown");
      boolean error = entry.path("level").asText().equals("error");
      return failed || (error && !entry.path("source").asText().equals("network"));
    }
  }
}
