package io.kaiku.app.console;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import java.io.IOException;
import java.net.URI;
import java.util.Locale;
import java.util.concurrent.TimeUnit;

/** A running demo, with its web console opened in a browser at the URL that the demo prints. */
final class DemoConsole implements AutoCloseable {
  final Browser browser;
  final KaikuProcess demo;

  DemoConsole(String... options) throws IOException, InterruptedException {
    browser = Browser.start();
    demo = KaikuProcess.start(options);
    try {
      var urlLine = demo.awaitLine(line -> line.contains("#token="));
      browser.open(URI.create(urlLine.replaceFirst(".*(http\\S+).*", "$1")));
      awaitOverlay(
          "peers.filter(({ reports, connections }) => reports && connections.length >= 5).length"
              + " >= 6");
    } catch (RuntimeException | AssertionError e) {
      close();
      throw e;
    }
  }

  /**
   * Waits until a condition holds for {@code /api/overlay}. The serving peer may be down in the
   * meantime.
   */
  void awaitOverlay(String condition) {
    await(
        String.format(
            Locale.ROOT,
            """
            fetch('api/overlay', { headers: { Authorization: `Bearer ${sessionStorage.token}` } })
              .then((answer) => answer.json())
              .then(({ atMs, peers, notes }) => %s)
              .catch(() => false)\
            """,
            condition));
  }

  /** Waits until the page shows this text. */
  void awaitText(String text) {
    await(String.format(Locale.ROOT, "document.body.innerText.includes('%s')", text));
  }

  /**
   * Polls a condition for longer than one browser call may take, because processes may be
   * restarting.
   */
  private void await(String condition) {
    long endNanos = System.nanoTime() + TimeUnit.MINUTES.toNanos(3);
    var later = "new Promise((done) => setTimeout(done, 200)).then(() => " + condition + ")";
    while (!browser.evaluate(later).asBoolean()) {
      assertThat(endNanos - System.nanoTime())
          .as("%s: %s", condition, browser.evaluate("document.body.innerText"))
          .isPositive();
    }
  }

  /** Opens the view of a peer, selects the other peer and clicks a fault button. */
  void click(String peer, String button, String other) {
    browser.evaluate(
        String.format(
            Locale.ROOT,
            """
            fetch('api/overlay', { headers: { Authorization: `Bearer ${sessionStorage.token}` } })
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
            document.querySelector('.peer-page h2')?.textContent.endsWith('(%s)')
              && [...document.querySelectorAll('form.demo option')].some(({ text }) => text.endsWith('(%s)'))\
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
              [...elements.other.options].find(({ text }) => text.endsWith('(%s)')).selected = true;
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
