package io.kaiku.app.console;

import static io.kaiku.app.cli.ExitCode.OK;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.durable.Operator;
import io.kaiku.harness.Wait;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Follows the faults of keeper processes in the web console, from its front page. */
@Tag("long")
@Timeout(value = 10, unit = TimeUnit.MINUTES)
class KeeperFaultsConsoleTest {
  @TempDir private Path directory;
  @AutoClose private Operator user;
  @AutoClose private Browser browser;
  private ConsolePage page;

  @BeforeEach
  void prepare() throws Exception {
    user = new Operator(directory);
    browser = Browser.start();
    page = new ConsolePage(browser);
  }

  @AfterEach
  void theBrowserReportsNoErrors() {
    assertThat(browser.errors).isEmpty();
  }

  @Test
  void aGroupLosesAKeeperAndItsMajorityAndRecovers() throws Exception {
    String[] all = {"eu", "us", "ap"};
    for (String name : all) {
      user.start(name, "--keeper --name " + name + "-1", all);
    }
    user.start("office", "--name office");
    user.run(OK, "group found --prefer eu" + user.admin("eu"));
    open("office", "durable");
    for (String topic : List.of("audit", "stock", "orders")) {
      create(Map.of("name", topic));
    }
    page.submit("Create… a subscription", Map.of("name", "billing"));
    page.awaitRow("Subscriptions", "billing no running consumer");
    page.awaitRow("Durable topics", "orders 3 of 3 keepers in service");
    page.awaitRow("Members", "eu-1.* eu leader");
    page.goTo("");
    page.awaitNoProblem();
    page.awaitText("ap-1");

    user.signal("ap", "STOP");
    page.awaitRow(
        "Problems", "A keeper group needs attention: .* the keeper ap-1 does not respond");
    page.awaitRow(
        "Problems",
        "The keeper ap-1 of audit and 2 more topics needs attention: it does not respond");
    assertThat(page.textOf("Problems")).containsOnlyOnce("The keeper ap-1 of");
    page.inspect("keeper-frozen");

    user.kill("eu");
    browser.await("!document.querySelector('overlay-graph').textContent.includes('eu-1')");
    open("office", "");
    page.awaitRow("Problems", "waits for a leader.* reconnect or start \\D*(eu|ap)-1\\D*(eu|ap)-1");
    page.activate("A keeper group needs attention");
    page.awaitFocus("keeper-groups");
    page.awaitRow("Members", "eu-1.? eu it does not respond");
    page.goTo("durable=orders");
    page.awaitRow("Subscriptions", "billing the topic has no leader unknown");
    page.inspect("majority-lost");

    // No console has yet asked this keeper for the list of topics, which needs a leader.
    open("us", "durable");
    page.awaitRow("Durable topics", "orders no leader, 1 of 3 keepers in service");
    page.awaitText("Topics may be missing");

    user.signal("ap", "CONT");
    page.awaitRow("Durable topics", "orders 2 of 3 keepers in service");
    user.start("eu", "--keeper --name eu-1", all);
    open("office", "");
    page.awaitNoProblem();

    List.of(all).forEach(user::kill);
    page.awaitRow("Problems", "The state of audit( and \\d more topics?)? is unknown");
  }

  @Test
  void aSiteThatIsCutOffLagsUntilItHasCaughtUp() throws Exception {
    user.start("eu", "--keeper");
    user.start("us", "--keeper");
    open("eu", "durable");
    browser.await("document.querySelectorAll('[aria-label=Members]').length === 2");
    create(Map.of("name", "orders", "sites", "eu,us"));
    page.awaitRow("Other sites", "us in contact 0 none 0");

    user.signal("us", "STOP");
    for (int i = 0; i < 3; i++) {
      assertThat(user.post("eu", "api/durable/orders/events")).contains("\"offset\"");
    }
    page.goTo("");
    page.awaitRow("Problems", "The site us lags in orders");
    page.activate("The site us lags");
    page.awaitFocus("sites");
    page.awaitRow("Other sites", "us its keepers do not respond 3 [0-9.]+ (s|min) old");
    page.inspect("site-cut-off");
    page.click("Delete… the topic");
    page.awaitText(
        "3 events, 0 subscriptions and all dead letters in the site eu, and all that the topic has"
            + " in us.");
    browser.press("Escape", 27);

    user.signal("us", "CONT");
    page.awaitRow("Other sites", "us in contact 0 none 0");
    page.goTo("");
    page.awaitNoProblem();
  }

  /** Both clocks of the keeper jump by more than half of the seven days that it keeps events. */
  @Test
  void aSubscriptionThatHoldsBackSpaceIsFoundAndDeleted() throws IOException {
    Path clock = Files.writeString(directory.resolve("clock"), "+0");
    user.start(
        "eu",
        "--keeper -ELD_PRELOAD=/usr/$LIB/faketime/libfaketimeMT.so.1 -EFAKETIME_CACHE_DURATION=1"
            + " -EFAKETIME_DONT_FAKE_MONOTONIC=0 -EFAKETIME_TIMESTAMP_FILE="
            + clock);
    open("eu", "durable");
    create(Map.of("name", "orders"));
    page.submit("Create… a subscription", Map.of("name", "archive"));
    page.awaitRow("Subscriptions", "archive");
    assertThat(user.post("eu", "api/durable/orders/events")).contains("\"offset\":1");

    Files.move(
        Files.writeString(directory.resolve("later"), "+4d"),
        clock,
        StandardCopyOption.ATOMIC_MOVE);
    page.goTo("");

    page.awaitRow(
        "Problems", "orders cannot free its space: .* the subscription archive has not handled");
    page.inspect("space-held-back");
    page.activate("cannot free its space");
    page.awaitFocus("subscriptions");
    page.awaitRow("Subscriptions", "archive stalled: no running consumer 0 1 4 d old");
    page.submit("Delete… archive", Map.of());
    page.awaitText("The subscription has been deleted.");
    page.goTo("");
    page.awaitNoProblem();
  }

  private void open(String node, String fragment) {
    assertThat(browser.errors).isEmpty();
    browser.open(URI.create(user.url(node) + "#" + fragment + "&token=" + Operator.TOKEN));
  }

  private void create(Map<String, String> fields) {
    page.submit("Create… a topic", fields);
    Wait.untilAsserted(
        () ->
            assertThat(
                    browser
                        .evaluate("document.querySelector('dialog, #durable-topic')?.innerText")
                        .asText())
                .isEqualTo(fields.get("name")));
    browser.await("!document.querySelector('dialog') && " + ConsolePage.labelled("Keepers"));
  }
}
