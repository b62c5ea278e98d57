package io.kaiku.app.console;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Injects faults into a real demo through its web console, and checks that the mesh recovers. */
@Tag("long")
class DemoConsoleTest {
  /** An input line that is so large that only a few fit into the pipe's buffer. */
  private static final byte[] EVENT = ("x".repeat(4_000) + "\n").getBytes(UTF_8);

  private static final String ALL_CONNECTED =
      "peers.every(({ reports, connections }) => reports && connections.length === 5)";

  @Test
  @Timeout(value = 10, unit = TimeUnit.MINUTES) // includes starting and restarting JVMs
  void theDurableTopicIsShownWithItsSubscriptionsAndItsStuckEvent() throws Exception {
    try (var console = new DemoConsole("demo", "--seconds", "600", "--rate", "5")) {
      console.browser.evaluate("location.hash = 'durable'");
      console.awaitText("payments");
      console.browser.evaluate("location.hash = 'durable=payments'");
      console.awaitText("audit");
      console.awaitText("the demo declines this payment");
      console.browser.evaluate("location.hash = 'services'");
      console.awaitText("stock");

      assertThat(console.browser.errors).isEmpty();
    }
  }

  @Test
  @Timeout(value = 10, unit = TimeUnit.MINUTES) // includes starting and restarting JVMs
  void eachFaultButtonWorks() throws Exception {
    try (var console = new DemoConsole("demo", "--input", "-")) {
      console.demo.write("first\n\nthird with \"quotes\"\n".getBytes(UTF_8));
      var lines = new AtomicLong(3);
      var stop = new AtomicBoolean();
      var writer =
          Thread.ofVirtual()
              .start(
                  () -> {
                    while (!stop.get()) {
                      console.demo.write(EVENT);
                      lines.incrementAndGet();
                    }
                  });

      // The service in eu reaches those in us and ap through the border nodes.
      console.awaitOverlay(
          "peers.find(({ name }) => name === 'eu-2').connections"
              + ".filter(({ transport }) => transport === 'relay').length >= 2");

      console.click("ap-2", "Slow down", "eu-1");
      console.awaitText("Slowed down.");

      console.click("us-1", "Disconnect from", "eu-1");
      console.awaitText("Disconnected. Events take another path.");
      console.awaitText(" lost its connection to "); // either end may be named first

      console.click("eu-2", "Disconnect from", "eu-1"); // its only border node
      console.awaitText("Disconnected. Events take another path.");
      console.awaitOverlay("peers.find(({ name }) => name === 'eu-1').connections.length < 5");
      // A killed peer is not shown as gone while the last report of a cut-off one still names it.
      console.awaitOverlay(ALL_CONNECTED);

      console.click("us-2", "Kill", "eu-1");
      console.awaitText("Killed. The mesh will recover.");
      console.awaitText("us-2 is gone");
      console.awaitOverlay("!peers.some(({ name }) => name === 'us-2')");
      console.awaitText("us-2 joined");
      console.awaitOverlay(ALL_CONNECTED);

      console.click("eu-1", "Kill", "us-2"); // eu-1 serves the web console
      console.awaitText("Connection to the node lost.");
      console.awaitText("Live");
      console.awaitOverlay("peers.filter(({ reports }) => reports).length === 6");

      console.browser.evaluate("location.hash = ''");
      console.awaitText("orders (order-"); // the key of a traced event

      assertThat(console.browser.errors).isEmpty();
      stop.set(true);
      writer.join();
      console.demo.closeStdin();
      assertThat(console.demo.exitCode()).isZero();
      var summary = console.demo.awaitLine(line -> line.contains(" events published, "));
      assertThat(summary)
          .startsWith(lines + " events published, ")
          .contains("; 0 lost, 0 duplicated, 0 reordered;");
      assertThat(Long.parseLong(summary.split(" ")[3]))
          .as("deliveries")
          .isBetween(2 * lines.get(), 5 * lines.get());
      assertThat(console.demo.lines())
          .as("a p99 of at least a second, which the slowdown guarantees")
          .anyMatch(line -> line.matches("  ap-2 .* \\d{4,}\\.\\d\\d"));
      assertThat(console.demo.lines().getLast())
          .startsWith(
              "injected faults: ap-2 was slowed down, us-1 and eu-1 were disconnected, eu-2 and"
                  + " eu-1 were disconnected, us-2 was killed, eu-1 was killed;");
    }
  }
}
