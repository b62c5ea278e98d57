package io.kaiku.app.admin;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the routes of ordered topics against a lone keeper. */
class ManagementApiTest {
  @AutoClose private static KeeperNode node;

  @BeforeAll
  static void start(@TempDir Path directory) throws IOException {
    node = new KeeperNode(directory, "durable { keep = [old], catalogue.enabled = on }", () -> "");
  }

  @Test
  void theAgeAutoDiffersFromAStatedWeek() {
    String path = "/api/catalogue/week";
    assertThat(node.call("PUT", path, "").path("autoMaxAge").asBoolean()).isTrue();
    assertThat(resultOf("PUT", path + "?maxAgeMs=7d")).isEqualTo("unchanged");

    JsonNode stated = node.call("PATCH", path + "?maxAgeMs=7d", "");
    assertThat(stated.path("autoMaxAge").asBoolean()).isFalse();
    assertThat(stated.path("maxAgeMs").asLong()).isEqualTo(Duration.ofDays(7).toMillis());
    assertThat(node.send("PUT", path + "?maxAgeMs=auto", "").statusCode()).isEqualTo(409);
    assertThat(node.call("PATCH", path + "?maxAgeMs=auto", "").path("autoMaxAge").asBoolean())
        .isTrue();
  }

  @Test
  void aTopicIsCreatedOnceChangedInPartAndDeleted() {
    String path = "/api/catalogue/life";
    String self = node.bus.peer().id().toString();
    assertThat(resultOf("PUT", path + "?maxAgeMs=2d&readers=" + self)).isEqualTo("created");
    assertThat(resultOf("PUT", path + "?maxAgeMs=48h")).isEqualTo("unchanged");
    assertThat(node.send("PUT", path + "?maxAgeMs=3d", "").statusCode()).isEqualTo(409);

    JsonNode changed =
        node.call("PATCH", path, "{\"maxBytes\": \"1GiB\", \"publishers\": \"none\"}");
    assertThat(changed.path("maxBytes").asLong()).isEqualTo(1 << 30);
    assertThat(changed.path("maxAgeMs").asLong()).isEqualTo(Duration.ofDays(2).toMillis());
    assertThat(changed.path("publishers").toString()).isEqualTo("[]");
    assertThat(changed.at("/readers/0").asText()).isEqualTo(self);
    assertThat(node.sendAnonymously("GET", "/api/catalogue").body())
        .contains("life")
        .doesNotContain(self);
    assertThat(node.call("PATCH", path, "readers=auto").path("readers").isNull()).isTrue();

    assertThat(resultOf("DELETE", path + "?dryRun")).isEqualTo("unchanged");
    assertThat(resultOf("DELETE", path)).isEqualTo("deleted");
    assertThat(resultOf("DELETE", path)).isEqualTo("absent");
    assertThat(node.send("PATCH", path, "maxBytes=0").statusCode()).isEqualTo(404);
    assertThat(node.call("GET", "/api/durable?match=life", "").path("topics")).isEmpty();
  }

  @Test
  void malformedSettingsCreateNothing() {
    for (String body :
        List.of(
            "maxAge=2d",
            "maxBytes=much",
            "maxBytes=-1",
            "whenFull=drop",
            "readers=bob",
            "{\"readers\": []}",
            "copies=99",
            "maxAgeMs=soon",
            "deduplicationWindowMs=30d")) {
      assertThat(node.send("PUT", "/api/catalogue/bad", body).statusCode()).as(body).isEqualTo(400);
    }
    assertThat(node.send("GET", "/api/catalogue/bad", "").statusCode()).isEqualTo(404);
  }

  @Test
  void eventsAreDeduplicatedAndReadByOffset() {
    String path = "/api/durable/orders";
    node.call("PUT", "/api/catalogue/orders", "");
    for (int i = 1; i <= 3; i++) {
      assertThat(node.call("POST", path + "/events?eventId=e" + i, "x").path("offset").asInt())
          .isEqualTo(i);
    }
    JsonNode repeated = node.call("POST", path + "/events?eventId=e2", "x");
    assertThat(repeated.path("duplicate") + " " + repeated.path("offset")).isEqualTo("true 2");
    assertThat(
            node.call("GET", path + "/events/page?from=beginning", "").findValuesAsText("version"))
        .hasSize(3)
        .doesNotHaveDuplicates()
        .isSorted();

    JsonNode page = node.call("GET", path + "/events/page?from=offset:2&limit=1", "");
    assertThat(page.findValuesAsText("eventId")).containsExactly("e2");
    assertThat(
            node.call("GET", path + "/events/page?cursor=" + page.path("next").asText(), "")
                .findValuesAsText("offset"))
        .containsExactly("3");
    assertThat(node.send("GET", path + "/events/page?from=offset:0", "").statusCode())
        .isEqualTo(400);
    assertThat(node.call("GET", path, "").path("leader").asText())
        .isEqualTo(node.bus.peer().id().toString());
  }

  @Test
  void theListingHasPages() {
    List.of("p1", "p2", "p3").forEach(name -> node.call("PUT", "/api/catalogue/" + name, ""));

    JsonNode last = node.call("GET", "/api/durable?match=P&limit=2&page=9", "");

    assertThat(last.path("total").asInt()).isEqualTo(3);
    assertThat(last.path("page").asInt()).isEqualTo(2);
    assertThat(last.path("topics"))
        .extracting(topic -> topic.at("/status/settings/name").asText())
        .containsExactly("p3");
  }

  @Test
  void theConversionOfAnOrderedTopicChangesNothing() {
    assertThat(node.call("POST", "/api/durable/old/events", "x").path("offset").asInt()).isOne();

    assertThat(node.call("POST", "/api/catalogue/old/convert", "").path("progress").isNull())
        .isTrue();

    assertThat(node.call("POST", "/api/durable/old/events", "y").path("offset").asInt())
        .isEqualTo(2);
  }

  @Test
  void aLoneKeeperIsNotChangedByMistake() {
    String self = node.bus.peer().id().toString();
    assertThat(node.send("POST", "/api/group/add", "keeper=" + self).statusCode()).isEqualTo(409);
    assertThat(node.send("POST", "/api/group/prefer", "dataCentre=eu").statusCode()).isEqualTo(409);
    assertThat(node.send("POST", "/api/group/add", "keeper=bob").statusCode()).isEqualTo(400);
    assertThat(node.send("POST", "/api/group/remove", "keeper=" + self).statusCode())
        .isEqualTo(400);
    assertThat(node.send("POST", "/api/group/found", "").statusCode()).isEqualTo(400);

    assertThat(node.call("GET", "/api/group", "").at("/groups/0/summary").asText())
        .isEqualTo("a lone keeper: healthy");
  }

  private static String resultOf(String method, String path) {
    return node.call(method, path, "").path("result").asText();
  }
}
