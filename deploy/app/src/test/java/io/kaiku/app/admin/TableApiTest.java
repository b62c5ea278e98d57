package io.kaiku.app.admin;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.Timers;
import io.kaiku.streams.cluster.Owner;
import io.kaiku.streams.cluster.Term;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tables through the HTTP API, whose responses must match its specification. */
class TableApiTest {
  private static final String KEYS = "/api/tables/prices/keys";

  @AutoClose private KeeperNode node;

  @BeforeEach
  void start(@TempDir Path directory) throws IOException {
    node = new KeeperNode(directory, "durable.catalogue.enabled = on", () -> "");
    assertThat(node.call("PUT", "/api/catalogue/prices?table", "").path("table").asBoolean())
        .isTrue();
  }

  @Test
  void aConditionThatIsNotMetChangesNothing() {
    String tea = KEYS + "/tea";
    String first =
        node.send("PUT", tea, "1", "If-None-Match", "*").headers().firstValue("ETag").orElseThrow();

    assertThat(node.send("PUT", tea, "2", "If-None-Match", "*").statusCode()).isEqualTo(412);
    assertThat(node.send("PUT", tea, "3", "If-Match", first).statusCode()).isEqualTo(200);
    assertThat(node.send("PUT", tea, "4", "If-Match", first).statusCode()).isEqualTo(412);
    assertThat(node.send("DELETE", tea, "", "If-Match", first).statusCode()).isEqualTo(412);
    assertThat(node.send("PUT", tea, "5", "If-Match", "*").statusCode()).isEqualTo(400);
    assertThat(node.call("GET", tea, "").path("data").asText()).isEqualTo("3");
    node.call("DELETE", tea, "");
    assertThat(node.send("GET", tea, "").statusCode()).isEqualTo(404);
  }

  @Test
  void keysAreListedInPagesAndMayHaveAnyCharacter() {
    for (String key : List.of("b", "a%2F%C3%A4%20%25+", "a", "c")) {
      node.call("PUT", KEYS + "/" + key, "value");
    }

    JsonNode page = node.call("GET", KEYS + "?limit=3", "");
    assertThat(page.findValuesAsText("key")).containsExactly("a", "a/ä %+", "b");
    JsonNode last = node.call("GET", KEYS + "?after=" + page.path("next").asText(), "");
    assertThat(last.findValuesAsText("key")).containsExactly("c");
    assertThat(last.path("next").isNull()).isTrue();
  }

  @Test
  void ownersAndTimersAreListed() {
    Timers<String> timers = node.bus.timers("prices", Codec.utf8());
    Wait.value(timers.schedule("later", Duration.ofDays(2), "2"));
    Wait.value(timers.repeat("sooner", Duration.ofDays(1), "1"));
    Owner leader = node.bus.lead("report", Term::awaitEnd);
    Wait.until("it leads", () -> !leader.terms().isEmpty());

    assertThat(node.call("GET", "/api/tables/prices/timers", "").findValuesAsText("key"))
        .containsExactly("sooner", "later");
    Wait.untilAsserted(
        () ->
            assertThat(node.call("GET", "/api/owners", "").findValuesAsText("peer"))
                .containsExactly(node.bus.id()));
    assertThat(node.sendAnonymously("GET", "/api/tables/prices/timers").statusCode())
        .isEqualTo(401);
  }

  @Test
  void theSettingsOfATableAreChangedOneAtATime() {
    assertThat(
            node.call("PATCH", "/api/catalogue/prices?keyExpiryMs=1h", "")
                .path("keyExpiryMs")
                .asLong())
        .isEqualTo(3_600_000);
    assertThat(
            node.call("PATCH", "/api/catalogue/prices?maxBytes=1GiB", "")
                .path("keyExpiryMs")
                .asLong())
        .isEqualTo(3_600_000);
    assertThat(node.call("PUT", "/api/catalogue/prices?table", "").path("result").asText())
        .isEqualTo("unchanged");
    assertThat(node.send("PUT", "/api/catalogue/prices", "").body())
        .contains("already exists as a table");

    node.call("PUT", "/api/catalogue/orders", "");
    assertThat(node.send("PATCH", "/api/catalogue/orders?keyExpiryMs=1h", "").body())
        .contains("no table");
    assertThat(node.send("PUT", "/api/tables/orders/keys/a", "1").body()).contains("not a table");
    assertThat(node.send("PUT", "/api/tables/price/keys/a", "1").body()).contains("notStored");
  }
}
