package io.kaiku.app.admin;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.harness.Wait;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.assertj.core.api.AbstractStringAssert;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the routes and the commands of replicated topics, with a lone keeper in two sites. */
class ReplicatedTopicsTest {
  private static KeeperNode eu;
  private static KeeperNode us;
  private static String admin;

  @BeforeAll
  static void start(@TempDir Path directory) throws IOException {
    eu = keeperIn("eu", directory);
    us = keeperIn("us", directory);
    Wait.value(us.bus.peer().connect(eu.bus.peer().addresses().getFirst()));
    for (KeeperNode node : List.of(eu, us)) {
      Wait.until(
          "both keepers are known",
          () -> node.call("GET", "/api/group", "").path("groups").size() == 2);
    }
    admin = " --admin " + eu.uri("/") + " --admin-token-file " + directory.resolve("eu/token");
  }

  private static KeeperNode keeperIn(String site, Path directory) throws IOException {
    return new KeeperNode(
        Files.createDirectory(directory.resolve(site)),
        "peers.data-centre = " + site + ", durable.catalogue { enabled = on, managers = all }",
        () -> "");
  }

  @AfterAll
  static void stop() {
    us.close();
    eu.close();
  }

  @Test
  void aSubscriptionReceivesTheOriginsThatItStates() throws IOException {
    String path = "/api/durable/orders";
    assertThat(eu.call("PUT", "/api/catalogue/orders?sites=us,eu,us", "").path("sites").toString())
        .isEqualTo("[\"eu\",\"us\"]");
    us.call("PUT", path + "/subscriptions/billing?origins=own", "");
    assertThat(us.send("PUT", path + "/subscriptions/audit", "").body())
        .contains("must state its origins");

    eu.call("POST", path + "/events", "created");
    try (var index = us.open(path + "/subscriptions/index/events?origins=all")) {
      assertThat(index.next("message").path("site").asText()).isEqualTo("eu");
    }
    us.call("POST", path + "/events", "cancelled");
    try (var billing = us.open(path + "/subscriptions/billing/events")) {
      assertThat(billing.next("message").path("data").asText()).isEqualTo("cancelled");
    }

    JsonNode status = us.call("GET", path, "");
    assertThat(status.path("site").asText()).isEqualTo("us");
    assertThat(status.path("otherSites").findValuesAsText("name")).containsExactly("eu");
    assertThat(status.findValuesAsText("origins")).containsExactly("own", "all");
  }

  @Test
  void aRemovedSiteKeepsItsCopyUntilThatIsDeleted() {
    String path = "/api/catalogue/stock";
    eu.call("PUT", path, "{\"sites\": [\"eu\", \"us\"], \"maxBytes\": 5000000}");
    assertThat(eu.call("POST", path + "/resume?site=us", "").path("site").asText()).isEqualTo("us");
    assertThat(eu.call("DELETE", path + "?dryRun", "").path("sites")).hasSize(2);

    JsonNode reduced = eu.call("PATCH", path + "?sites=eu&force", "");

    assertThat(reduced.path("sites")).hasSize(1);
    assertThat(reduced.path("maxBytes").asLong()).isEqualTo(5_000_000);
    for (String result : List.of("deleted", "absent")) {
      assertThat(eu.call("DELETE", path + "?site=us", "").path("result").asText())
          .isEqualTo(result);
    }
    assertThat(eu.call("POST", "/api/durable/stock/events", "x").path("offset").asInt()).isOne();
  }

  @Test
  void carelessRequestsChangeNothing() {
    String path = "/api/catalogue/local";
    eu.call("PUT", path, "");

    for (String request :
        List.of(
            "PATCH ?sites=",
            "PATCH ?sites=eu,",
            "PATCH ?force&maxAgeMs=2d",
            "DELETE ?site=",
            "DELETE ?site=eu&dryRun",
            "POST /resume",
            "POST /resume?site=eu")) {
      String[] parts = request.split(" ", 2);
      assertThat(eu.send(parts[0], path + parts[1], "").statusCode()).as(request).isEqualTo(400);
    }
    assertThat(eu.call("GET", path, "").path("sites")).isEmpty();
  }

  @Test
  @Tag("system")
  void theCommandsManageAndShowTheSites() {
    String inUs = " --data-centre us --seed " + us.bus.peer().addresses().getFirst();
    run(ExitCode.OK, "topics create news --sites us,eu" + admin).containsPattern("sites +eu,us");
    run(ExitCode.USAGE, "topics change news --sites eu," + admin).contains("name of a site");
    run(ExitCode.OK, "topics list" + admin).containsPattern("news .* eu,us");
    run(ExitCode.OK, "topics resume news --site us" + admin).contains("no longer waits");
    eu.call("POST", "/api/durable/news/events", "x");

    run(
            ExitCode.OK,
            "sub news --subscription index --origins eu --count 1 --metadata --listen "
                + KaikuProcess.LOOPBACK
                + inUs)
        .contains("offset 1, site eu");
    run(ExitCode.OK, "topics status news" + inUs)
        .contains("site: us", "index (site:eu)")
        .containsPattern("eu +0 +- +0 +ok");
    run(ExitCode.OK, "topics delete news --site eu --yes" + admin).contains("in the site eu");
    assertThat(us.call("GET", "/api/durable/news", "").path("lastOffset").asInt()).isOne();
  }

  private static AbstractStringAssert<?> run(int exitCode, String line) {
    try (var command = KaikuProcess.run(line.split(" "))) {
      String output = command.stderr() + String.join("\n", command.lines());

      assertThat(command.exitCode()).as("%s%n%s", line, output).isEqualTo(exitCode);
      return assertThat(output).as(line);
    }
  }
}
