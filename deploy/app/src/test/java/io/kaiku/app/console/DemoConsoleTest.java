package io.kaiku.app.console;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** People break a real demo by its page, and see it heal. */
@Tag("system")
class DemoConsoleTest {
  /** So long that few of them wait in the pipe. */
  private static final byte[] EVENT = ("x".repeat(4_000) + "\n").getBytes(UTF_8);

  @Test
  @Timeout(value = 10, unit = TimeUnit.MINUTES) // processes start, and start again
  void everyButtonDoesWhatItSays() throws Exception {
    try (var page = new DemoConsole("demo", "--input", "-")) {
      var enough = new AtomicBoolean();
      var writer =
          Thread.ofVirtual()
              .start(
                  () -> {
                    while (!enough.get()) {
                      page.demo.write(EVENT);
                    }
                  });

      page.click("ap-2", "Slow it down", "eu-1");
      page.awaitText("Slow now.");
      page.awaitText("ap-2 missed ");
      page.awaitOverlay("peers.some(({ name, topics }) => name === 'ap-2' && topics[0].missed)");

      page.click("us-1", "Cut its link to", "eu-1");
      page.awaitText("Cut. Events go another way.");
      page.awaitText(" lost its connection to "); // either end may be named first
      page.awaitOverlay("peers.every(({ connections }) => connections.length === 5)");

      page.click("us-2", "Kill it", "eu-1");
      page.awaitText("Killed. The others close the gap.");
      page.awaitText("us-2 is gone");
      page.awaitOverlay("!peers.some(({ name }) => name === 'us-2')");
      page.awaitText("us-2 joined");

      page.click("eu-1", "Kill it", "us-2"); // which serves the page
      page.awaitText("Connection to the node lost.");
      page.awaitText("Live");
      page.awaitOverlay("peers.filter(({ reports }) => reports).length === 6");

      assertThat(page.browser.complaints).isEmpty();
      enough.set(true);
      writer.join();
      page.demo.endInput();
      assertThat(page.demo.exitCode()).isZero();
      assertThat(page.demo.lines().getLast())
          .startsWith(
              "by hand: ap-2 was slowed down, us-1 and eu-1 were cut apart, us-2 was killed,"
                  + " eu-1 was killed;");
    }
  }
}
