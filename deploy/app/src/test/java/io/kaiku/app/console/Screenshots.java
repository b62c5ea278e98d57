package io.kaiku.app.console;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/**
 * Takes the pictures of the page that are in {@code docs/images}, of a real demo in which a peer
 * was killed and came back. It runs only if asked for: {@code mvn verify -pl deploy/app -am
 * -Dtest=Pictures -Dpictures -Dsurefire.failIfNoSpecifiedTests=false}.
 */
@EnabledIfSystemProperty(named = "pictures", matches = ".*")
class Screenshots {
  private static final Path FOLDER = Path.of("docs/images");

  @Test
  @Timeout(value = 10, unit = TimeUnit.MINUTES) // processes start, and start again
  void take() throws Exception {
    try (var page = new DemoConsole("demo", "--seconds", "600")) {
      page.browser.call(
          "Emulation.setDeviceMetricsOverride",
          Map.of("width", 1280, "height", 860, "deviceScaleFactor", 2, "mobile", false));
      page.browser.call("Emulation.setScrollbarsHidden", Map.of("hidden", true));
      page.click("us-1", "Kill it", "eu-1");
      page.awaitText("us-1 joined");
      page.browser.evaluate("location.hash = ''");
      // The numbers are of the last minute, in which nothing is to happen.
      page.awaitOverlay("notes.every((note) => atMs - note.atMs > 65e3)");
      for (var scheme : new String[] {"light", "dark"}) {
        page.browser.emulate("prefers-color-scheme", scheme);
        page.awaitOverlay("atMs > " + (System.currentTimeMillis() + 2_000)); // it draws each second
        var picture = page.browser.call("Page.captureScreenshot", Map.of("format", "png"));
        Files.write(
            FOLDER.resolve("page-" + scheme + ".png"),
            Base64.getDecoder().decode(picture.path("data").asText()));
      }
    }
  }
}
