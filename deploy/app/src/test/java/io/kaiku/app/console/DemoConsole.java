package io.kaiku.app.console;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import java.io.IOException;
import java.net.URI;
import java.util.Locale;
import java.util.concurrent.TimeUnit;

/** A demo, and its page in a browser, as the demo says to open it. */
final class DemoConsole implements AutoCloseable {
  final Browser browser;
  final KaikuProcess demo;

  DemoConsole(String... options) throws IOException, InterruptedException {
    browser = Browser.start();
    demo = KaikuProcess.start(options);
    var says = demo.awaitLine(line -> line.contains("#token="));
    browser.open(URI.create(says.replaceFirst(".*(http\\S+).*", "$1")));
    awaitOverlay(
        "peers.filter(({ reports, connections }) => reports && connections.length === 5).length ==="
            + " 6");
  }

  /** Waits until something can be said of what the API tells; its peer may be down meanwhile. */
  void awaitOverlay(String condition) {
    await(
        String.format(
            Locale.ROOT,
            """
            fetch('api/overlay')
              .then((answer) => answer.json())
              .then(({ atMs, peers, notes }) => %s)
              .catch(() => false)\
            """,
            condition));
  }

  /** Waits until this is written on the page. */
  void awaitText(String text) {
    await(String.format(Locale.ROOT, "document.body.innerText.includes('%s')", text));
  }

  /** Longer than a call of the browser may take: processes start meanwhile. */
  private void await(String condition) {
    long endNanos = System.nanoTime() + TimeUnit.MINUTES.toNanos(3);
    var later = "new Promise((done) => setTimeout(done, 200)).then(() => " + condition + ")";
    while (!browser.evaluate(later).asBoolean()) {
      assertThat(endNanos - System.nanoTime())
          .as("%s: %s", condition, browser.evaluate("document.body.innerText"))
          .isPositive();
    }
  }

  /** Opens the page of a peer, and clicks there. */
  void click(String peer, String button, String other) {
    browser.evaluate(
        String.format(
            Locale.ROOT,
            """
            fetch('api/overlay')
              .then((answer) => answer.json())
              .then(({ peers }) => {
                location.hash = `peer=${peers.find(({ name }) => name === '%s').id}`;
              })\
            """,
            peer));
    browser.await(
        String.format(
            Locale.ROOT,
            """
            document.querySelector('.peer-page h2')?.textContent === '%s'
              && [...document.querySelectorAll('form.demo option')].some(({ text }) => text === '%s')\
            """,
            peer,
            other));
    browser.evaluate(
        String.format(
            Locale.ROOT,
            """
            (() => {
              const { elements } = document.querySelector('form.demo');
              elements.answer.value = '';
              [...elements.other.options].find(({ text }) => text === '%s').selected = true;
              [...elements].find(({ innerText }) => innerText === '%s').click();
            })()\
            """,
            other,
            button));
  }

  @Override
  public void close() {
    demo.close();
    browser.close();
  }
}
