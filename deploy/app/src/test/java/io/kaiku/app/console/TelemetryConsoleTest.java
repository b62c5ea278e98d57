package io.kaiku.app.console;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.admin.AdminService;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.streams.Keys;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.telemetry.AggregatorDescriptor;
import io.kaiku.telemetry.TelemetryAggregator;
import io.kaiku.telemetry.TelemetryReporter;
import io.kaiku.telemetry.TelemetryResult;
import io.kaiku.telemetry.TelemetryTask;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;
import picocli.CommandLine;

/** Tests the console's view of private telemetry in a real browser, against real aggregators. */
@Tag("system")
@ResourceLock("kamon")
class TelemetryConsoleTest {
  private static final String MARKUP = "<img src=x onerror=alert(1)>\"'&";

  @TempDir Path directory;

  @Test
  void theLeaderShowsEachPeriodWithItsErrorBound() throws Exception {
    var admin = new AdminService();
    new CommandLine(admin).parseArgs("--admin=0", "--admin-auth=writes");
    admin.prepare();
    try (admin;
        var leader = CommandPeer.start(aggregator("leader"));
        var helper = aggregator("helper").system(leader.peer().system()).startBlocking()) {
      var leading = describe("leader", leader.peer());
      var helping = describe("helper", helper);
      TelemetryTask task = task("colour", leading, helping).minBatch(2).build();
      TelemetryTask tooLarge = task("rare", leading, helping).build();
      TelemetryTask helped = task("helped", helping, leading).build();
      var results = TelemetryAggregator.start(leader.peer(), List.of(task, tooLarge, helped));
      var unused = TelemetryAggregator.start(helper, List.of(task));
      for (Peer peer : List.of(leader.peer(), helper)) {
        var reporter =
            TelemetryReporter.builder(peer).label(task, () -> "red").label(tooLarge, () -> "red");
        var unusedReporter = reporter.start();
      }
      admin.showResultsOf(results);
      admin.start(leader, () -> false, TreeMap::new, List::of);

      try (var browser = Browser.start()) {
        browser.open(URI.create(admin.url().orElseThrow()));
        browser.await("document.body.innerText.includes('overlay monitoring is disabled')");
        assertThat(browser.accessibilityViolations()).isEmpty();
        browser.evaluate("document.querySelector('[href=\"#telemetry\"]').click()");
        browser.await("document.activeElement.id === 'telemetry'");
        browser.await("document.body.innerText.includes('Withheld: fewer than 100 valid reports')");
        long startMs = chooseReleasedPeriod(browser, task);

        TelemetryResult shown =
            results.results(task).stream()
                .filter(result -> result.start().toEpochMilli() == startMs)
                .findFirst()
                .orElseThrow();
        assertThat(
                browser
                    .evaluate(
                        "[...document.querySelectorAll('tbody tr')].map((row) =>"
                            + " row.innerText.replaceAll(/\\s+/g, ' ').trim())")
                    .valueStream()
                    .map(row -> row.asText()))
            .containsExactlyElementsOf(
                shown.counts().entrySet().stream()
                    .map(count -> count.getKey() + " " + count.getValue() + " ±12")
                    .toList());
        assertThat(browser.evaluate("document.body.innerText").asText())
            .contains("2 reports, 0 rejected", "This node is the helper");
        assertThat(browser.evaluate("document.images.length").asInt()).as("the logo").isEqualTo(1);
        browser.assertIsAccessibleAndFits();
        assertThat(browser.errors).isEmpty();
      }
    }
  }

  /** Waits until the page lists a period with counts, selects it, and returns its start. */
  private static long chooseReleasedPeriod(Browser browser, TelemetryTask task) {
    String select = "document.getElementById('period-" + task.id() + "')";
    String released =
        "[...(" + select + "?.options ?? [])].slice(1).find((it) => !it.text.includes('withheld'))";
    browser.await(released);
    return browser
        .evaluate(
            "{ const select = "
                + select
                + "; const { value } = "
                + released
                + "; select.value = value; select.dispatchEvent(new Event('change')); value }")
        .asLong();
  }

  private PeerBuilder aggregator(String name) {
    return Peer.builder()
        .open()
        .listen(CommandPeer.LOOPBACK)
        .dataFolder(directory.resolve(name))
        .config("streams.overlay = off");
  }

  private AggregatorDescriptor describe(String name, Peer peer) {
    return AggregatorDescriptor.of(
        Keys.plain(directory.resolve(name).resolve("key")).load(),
        peer.addresses().getFirst().toString());
  }

  private static TelemetryTask.Builder task(
      String metric, AggregatorDescriptor leader, AggregatorDescriptor helper) {
    return TelemetryTask.builder(metric, leader, helper)
        .buckets("red", MARKUP)
        .period(Duration.ofSeconds(1));
  }
}
