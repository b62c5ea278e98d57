package io.kaiku.app.console;

import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/**
 * Takes the screenshots of the web console in {@code deploy/docs/images}, from a real demo in which
 * a peer was killed and restarted. It runs only on request: {@code mvn verify -pl deploy/app -am
 * -Dtest=Screenshots -Dscreenshots -Dsurefire.failIfNoSpecifiedTests=false}.
 */
@EnabledIfSystemProperty(named = "screenshots", matches = ".*")
class Screenshots {
  private static final Path DIRECTORY = Path.of("../docs/images");

  @Test
  @Timeout(value = 10, unit = TimeUnit.MINUTES) // includes starting and restarting JVMs
  void take() throws Exception {
    try (var console = new DemoConsole("demo", "--seconds", "600")) {
      console.browser.call(
          "Emulation.setDeviceMetricsOverride",
          Map.of("width", 1280, "height", 860, "deviceScaleFactor", 2, "mobile", false));
      console.browser.call("Emulation.setScrollbarsHidden", Map.of("hidden", true));
      console.click("us-1", "Kill", "eu-1");
      console.awaitText("us-1 joined");
      console.browser.evaluate("location.hash = ''");
      // The summary covers the last minute, so wait for a minute without incidents.
      console.awaitOverlay("notes.every((note) => atMs - note.atMs > 65e3)");
      for (var scheme : new String[] {"light", "dark"}) {
        console.browser.emulate("prefers-color-scheme", scheme);
        console.awaitOverlay(
            "atMs > " + (System.currentTimeMillis() + 2_000)); // the page redraws every second
        console.browser.saveScreenshot(DIRECTORY.resolve("console-" + scheme + ".png"));
      }
    }
  }
}
