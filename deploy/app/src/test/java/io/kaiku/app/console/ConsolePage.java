package io.kaiku.app.console;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.node.TextNode;
import io.kaiku.harness.Wait;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** Reads and operates the web console in a browser. It finds the parts by their ARIA labels. */
public final class ConsolePage {
  private final Browser browser;

  public ConsolePage(Browser browser) {
    this.browser = browser;
  }

  /** Returns an expression for the element with a label. */
  public static String labelled(String label) {
    return "document.querySelector('[aria-label=\"" + label + "\"]')";
  }

  /** Returns the content of a part in one line, including what is folded, or an empty string. */
  public String textOf(String label) {
    browser.evaluate("document.querySelector('problem-list details')?.setAttribute('open', '')");
    return browser.evaluate(labelled(label) + "?.innerText.replace(/\\s+/g, ' ') ?? ''").asText();
  }

  public void awaitRow(String label, String pattern) {
    Wait.untilAsserted(
        () ->
            assertThat(textOf(label)).as("%s %s", label, browser.errors).containsPattern(pattern));
  }

  public void awaitText(String text) {
    Wait.untilAsserted(
        () -> assertThat(browser.evaluate("document.body?.innerText").asText()).contains(text));
  }

  public void awaitNoProblem() {
    awaitRow("Problems", "^No subscriber, durable topic or keeper needs attention.$");
  }

  public void goTo(String fragment) {
    browser.evaluate("location.hash = " + new TextNode(fragment));
  }

  /** Moves to a link or a button with the keyboard, and activates it. */
  public void activate(String text) {
    String isFocused =
        "document.activeElement.matches('a, button') && document.activeElement.innerText.includes("
            + new TextNode(text)
            + ")";
    Wait.until(
        "the focus is on " + text,
        () -> {
          browser.press("Tab", 9);
          return browser.evaluate(isFocused).asBoolean();
        });
    browser.press("Enter", 13);
  }

  /** Waits until an element has the focus, and can be seen without scrolling. */
  public void awaitFocus(String id) {
    browser.await(
        "document.activeElement.id === '"
            + id
            + "' && (({ top, bottom }) => top >= 0 && bottom <= innerHeight)"
            + "(document.activeElement.getBoundingClientRect())");
  }

  public void click(String label) {
    var button = "document.querySelector('button[aria-label=\"" + label + "\"]')";
    browser.await(button + " && (" + button + ".focus(), " + button + ".click(), true)");
  }

  public void submit(String label, Map<String, String> fields) {
    click(label);
    submitDialog(fields);
  }

  public void submitDialog(Map<String, String> fields) {
    submitForm("document.querySelector('dialog[open] form')", fields);
  }

  public void submitForm(String form, Map<String, String> fields) {
    fields.forEach(
        (name, value) ->
            browser.evaluate(form + ".elements." + name + ".value = " + new TextNode(value)));
    browser.evaluate(form + ".requestSubmit()");
  }

  /**
   * Checks that the page is accessible, fits a phone, and has interpreted no markup. The system
   * property {@code screenshots.directory} makes it save what it sees.
   */
  public void inspect(String name) throws IOException {
    assertThat(browser.evaluate("document.images.length").asInt()).as("only the logo").isEqualTo(1);
    String directory = System.getProperty("screenshots.directory");
    for (var variant : List.of("narrow", "dark", "light")) {
      boolean isNarrow = variant.equals("narrow");
      browser.call(
          "Emulation.setDeviceMetricsOverride",
          Map.of(
              "width",
              isNarrow ? 390 : 1280,
              "height",
              1400,
              "deviceScaleFactor",
              1,
              "mobile",
              false));
      browser.emulate("prefers-color-scheme", isNarrow ? "light" : variant);
      if (isNarrow) {
        browser.await("document.documentElement.scrollWidth <= innerWidth");
      } else {
        assertThat(browser.accessibilityViolations()).as("%s, %s", name, variant).isEmpty();
      }
      if (directory != null) {
        browser.evaluate("scrollTo(0, 0)");
        browser.saveScreenshot(Path.of(directory, name + "-" + variant + ".png"));
      }
    }
  }
}
