package io.kaiku.app.admin;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.streams.Keys;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the routes of durable topics on a lone keeper. Each test has a topic of its own. */
class DurableApiTest {
  private static KeeperNode node;

  @BeforeAll
  static void start(@TempDir Path directory) throws IOException {
    node =
        new KeeperNode(
            directory,
            "durable.keep = [\"orders/eu\", managed, acked, slow, dead, gone]",
            () -> "");
  }

  @AfterAll
  static void stop() {
    node.close();
  }

  @Test
  void aReplayReturnsWhatWasPublishedAndEndsWithAMarker() throws IOException {
    var events = "/api/durable/orders%2Feu/events";
    var stored =
        node.call("POST", events + "?key=f%C3%BCr&subject=eu.placed&header=a=b", "one\n\ndata: x");
    node.call("POST", events + "?subject=us.placed", "two");

    var all = node.readAll(events);

    assertThat(summaryOf(all)).containsExactly("one\n\ndata: x", "two", "end");
    assertThat(all.getFirst().path("key").asText()).isEqualTo("für");
    assertThat(all.getFirst().path("headers").path("a").asText()).isEqualTo("b");
    assertThat(stored.properties())
        .allMatch(field -> all.getFirst().path(field.getKey()).equals(field.getValue()));
    assertThat(summaryOf(node.readAll(events + "?subject=us.*"))).containsExactly("two", "end");
    assertThat(node.readAll(events + "?limit=1&follow&from=" + stored.path("publishedMs")))
        .hasSize(2);
    assertThat(summaryOf(node.readAll(events + "?from=2200-01-01T00:00:00Z")))
        .containsExactly("end");
    try (var following = node.open(events + "?follow&subject=ap.*")) {
      node.call("POST", events + "?subject=ap.placed", "three");
      assertThat(following.next("message").path("data").asText()).isEqualTo("three");
    }
  }

  private static List<String> summaryOf(List<JsonNode> events) {
    return events.stream()
        .map(event -> event.path(event.has("data") ? "data" : "event").asText())
        .toList();
  }

  @Test
  void theStatusShowsHowSubscriptionsAreCreatedResetAndDeleted() {
    var billing = "/api/durable/managed/subscriptions/billing";
    var stored = node.call("POST", "/api/durable/managed/events", "one");

    node.call("PUT", billing, "");
    var created = subscriptionsOf("managed").path(0);
    node.call("POST", billing + "/reset?from=now", "");
    var reset = subscriptionsOf("managed").path(0);
    node.call("DELETE", billing, "");

    assertThat(created.path("lag").asLong()).isEqualTo(1);
    assertThat(created.path("oldestMs")).isEqualTo(stored.path("publishedMs"));
    assertThat(reset)
        .hasToString("{\"name\":\"billing\",\"consumers\":0,\"lag\":0,\"oldestMs\":null}");
    assertThat(subscriptionsOf("managed")).isEmpty();
    assertFails(node.send("DELETE", billing, ""), 404, "does not exist");
    assertThat(
            node.call("POST", "/api/durable/managed/give-up", "").at("/keepers/0/events").asLong())
        .isEqualTo(1);
  }

  private static JsonNode subscriptionsOf(String topic) {
    return node.call("GET", "/api/durable/" + topic, "").path("subscriptions");
  }

  @Test
  void onlyTheStatusOfKnownTopicsIsOpenToReaders() {
    var list = KaikuProcess.json(node.sendAnonymously("GET", "/api/durable").body());

    assertThat(list.path("topics")).hasSize(6).allMatch(topic -> topic.path("error").isNull());
    assertFails(node.sendAnonymously("GET", "/api/durable/other"), 404, "no keeper");
    assertThat(node.bus.peer().topics()).noneMatch(topic -> topic.name().equals("other"));
    assertThat(new DurableApi(node.bus).routes())
        .filteredOn(
            route ->
                node.sendAnonymously(route.method(), route.path().replaceAll("[{}]", ""))
                        .statusCode()
                    != 401)
        .extracting(HttpRoute::path)
        .containsExactly("/api/durable", "/api/durable/{topic}");
  }

  @Test
  void anEventThatWasSentButNotAcknowledgedGoesToTheNextConsumer() throws IOException {
    var billing = "/api/durable/acked/subscriptions/billing/events?attempts=1";
    node.call("POST", "/api/durable/acked/events?key=a", "one");
    node.call("POST", "/api/durable/acked/events?key=a", "two");
    JsonNode unacknowledged;
    try (var first = node.open(billing)) {
      settle(first.next("message"), "ack", "");
      unacknowledged = first.next("message");
    }

    try (var second = node.open(billing)) {
      var repeated = second.next("message");
      settle(repeated, "ack", "");

      assertThat(summaryOf(List.of(unacknowledged, repeated))).containsExactly("two", "two");
      assertFails(node.send("POST", pathOf(repeated, "ack"), ""), 404, "not pending");
    }
  }

  private static void settle(JsonNode message, String verb, String reason) {
    node.call("POST", pathOf(message, verb), reason);
  }

  private static String pathOf(JsonNode message, String verb) {
    return "/api/deliveries/" + message.path("delivery").asText() + "/" + verb;
  }

  @Test
  void aTimeoutEndsTheStreamAndMakesNoDeadLetter() throws IOException {
    var billing = "/api/durable/slow/subscriptions/billing/events?attempts=1";
    node.call("POST", "/api/durable/slow/events", "one");

    var events = node.readAll(billing + "&timeoutMs=1");

    assertThat(events.getLast().path("error").asText()).contains("not acknowledged");
    try (var next = node.open(billing)) {
      assertThat(next.next("message").path("data").asText()).isEqualTo("one");
    }
    assertThat(summaryOf(node.readAll("/api/durable/slow/dead-letters"))).containsExactly("end");
  }

  @Test
  void aRejectedEventBecomesADeadLetterThatCanBePublishedAgain() throws IOException {
    var letters = "/api/durable/dead/dead-letters";
    node.call("POST", "/api/durable/dead/events?key=a&header=b=c", "bad");
    try (var billing =
            node.open("/api/durable/dead/subscriptions/billing/events?attempts=2&backoffMs=0");
        var listing = node.open(letters + "?follow&subscription=billing")) {
      settle(billing.next("message"), "nack", "");
      var retry = billing.next("message");
      settle(retry, "nack", "no such\r\ncustomer");
      var letter = listing.next("deadLetter");
      node.call("POST", letters + "/" + letter.path("id").asText() + "/publish", "");
      var again = billing.next("message");

      OpenApi.check("DeadLetter", letter);
      assertThat(retry.path("attempt").asInt()).isEqualTo(2);
      assertThat(letter.path("reason").asText()).endsWith("no such  customer");
      assertThat(again.path("sequence").asLong()).isEqualTo(2);
      assertThat(List.of("/data", "/key", "/headers/b"))
          .allMatch(field -> again.at(field).equals(retry.at(field)));
    }
    assertThat(node.call("GET", "/api/durable/dead", "").path("deadLetters").asLong()).isEqualTo(1);
    assertThat(summaryOf(node.readAll(letters + "?subscription=audit"))).containsExactly("end");
    assertFails(node.send("POST", letters + "/0-00/publish", ""), 404, "does not exist");
  }

  @Test
  void aConsumerLearnsThatItsSubscriptionWasDeleted() throws IOException {
    var billing = "/api/durable/gone/subscriptions/billing";
    try (var consumer = node.open(billing + "/events")) {
      consumer.next("ready");
      node.call("DELETE", billing, "");

      assertThat(consumer.next("error").path("error").asText()).contains("has been deleted");
      consumer.awaitEnd();
    }
  }

  @Test
  void theNumberOfReplaysIsLimited(@TempDir Path directory) throws IOException {
    var events = "/api/durable/orders/events";
    var clients = new ArrayList<KeeperNode.Events>();
    try (var busy = new KeeperNode(directory, "durable.keep = [orders]", () -> "")) {
      busy.call("POST", events, "one");
      for (int i = 0; i < 32; i++) {
        clients.add(busy.open(events + "?follow"));
      }
      clients.forEach(client -> client.next("message"));

      assertFails(busy.send("GET", events, ""), 503, "32 clients");
    } finally {
      for (var client : clients) {
        client.close();
      }
    }
  }

  @Test
  void invalidRequestsGetSpecificErrors() {
    Map.of(
            "GET managed/events?from=yesterday", "from must be",
            "GET managed/events?limit=0", "limit must be 1 to",
            "GET managed/events?subject=%3E.a", "misplaced wildcard",
            "GET managed/subscriptions/a/events?concurrency=65", "concurrency must be 1 to 64",
            "GET managed/subscriptions/a/events?timeoutMs=-1", "timeoutMs must be",
            "PUT managed/subscriptions/a%20b", "invalid character",
            "POST managed/subscriptions/a/reset", "needs the parameter from",
            "POST managed/dead-letters/7/publish", "invalid ID",
            "POST managed/events?header=a", "NAME=VALUE",
            "POST managed.dead/events", "reserved")
        .forEach(
            (request, error) -> {
              var parts = request.split(" ", 2);
              assertFails(node.send(parts[0], "/api/durable/" + parts[1], ""), 400, error);
            });
  }

  @Test
  void aDenialIsForbidden(@TempDir Path directory) throws IOException {
    String settings =
        String.format(
            Locale.ROOT,
            "durable { keep = [orders], topic { publishers = [%1$s], managers = [%1$s] } }",
            node.bus.id());
    try (var denied = new KeeperNode(directory, settings, () -> "")) {
      assertFails(
          denied.send("POST", "/api/durable/orders/events", "one"),
          403,
          "\"outcome\":\"notStored\"");
      assertFails(
          denied.send("PUT", "/api/durable/orders/subscriptions/billing", ""), 403, "access list");
    }
  }

  @Test
  @Tag("long")
  void theBytesThatWaitForTheirKeepersAreLimited(@TempDir Path directory) throws IOException {
    var events = "/api/durable/orders/events";
    var homes = List.of(directory.resolve("first"), directory.resolve("second"));
    var ids =
        homes.stream()
            .map(home -> Keys.plain(home.resolve("data/key")).loadOrCreate().peerId())
            .toList();
    var keepers = "durable.topics.orders.keepers = " + ids;
    var event = "x".repeat(1_000_000);
    try (var first = new KeeperNode(homes.getFirst(), keepers, () -> "");
        var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      assertFails(first.send("POST", events, "x".repeat((1 << 20) + 1)), 413, "exceeds the limit");
      var responses =
          Stream.generate(
                  () ->
                      CompletableFuture.supplyAsync(
                          () -> first.send("POST", events, event), threads))
              .limit(34) // one more than fit into 32 MiB
              .toList();
      CompletableFuture.anyOf(responses.toArray(CompletableFuture[]::new)).join();
      assertThat(responses)
          .filteredOn(CompletableFuture::isDone)
          .singleElement()
          .satisfies(refused -> assertFails(refused.join(), 503, "too many events are waiting"));

      try (var second = new KeeperNode(homes.getLast(), keepers, () -> "")) {
        second
            .bus
            .peer()
            .connect(first.bus.peer().addresses().getFirst())
            .toCompletableFuture()
            .join();
        assertThat(responses)
            .filteredOn(response -> response.join().statusCode() == 200)
            .hasSize(33);
        first.call("POST", events, event);
      }
    }
  }

  @Test
  void aFailedStoreFailsTheProbesAndLeavesThePublishUnknown(@TempDir Path directory)
      throws IOException {
    try (var broken = new KeeperNode(directory, "durable.keep = [orders]", () -> "")) {
      assertThat(broken.sendAnonymously("GET", "/livez").statusCode()).isEqualTo(200);
      Files.move(directory.resolve("data/events"), directory.resolve("unmounted"));

      assertFails(
          broken.send("POST", "/api/durable/orders/events", "one"), 504, "\"outcome\":\"unknown\"");
      assertFails(broken.sendAnonymously("GET", "/livez"), 503, "event store has failed");
      assertFails(broken.sendAnonymously("GET", "/readyz"), 503, "event store has failed");
      broken.bus.close();
      assertFails(
          broken.send("POST", "/api/durable/orders/events", "two"),
          503,
          "\"outcome\":\"notStored\"");
    }
  }

  @Test
  @Tag("long")
  void withoutKeepersNothingIsStored(@TempDir Path directory) throws IOException {
    try (var alone = new KeeperNode(directory, "durable.topics.orders {}", () -> "")) {
      var published =
          CompletableFuture.supplyAsync(
              () -> alone.send("POST", "/api/durable/orders/events", "one"));

      assertThat(alone.call("GET", "/api/durable", "").at("/topics/0/error").asText())
          .contains("no peer");
      assertThat(summaryOf(alone.readAll("/api/durable/orders/events"))).containsExactly("error");
      assertFails(published.join(), 503, "\"outcome\":\"notStored\"");
    }
  }

  /** The publish times out no earlier than an idle connection does. */
  @Test
  @Tag("long")
  void aPublishThatWaitsForASecondKeeperStillGetsItsResponse(@TempDir Path directory)
      throws IOException {
    String self;
    try (var first = new KeeperNode(directory, "", () -> "")) {
      self = first.bus.id();
    }
    var keepers = "durable.topics.orders.keepers = [" + self + ", " + node.bus.id() + "]";
    try (var alone = new KeeperNode(directory, keepers, () -> "")) {
      assertFails(
          alone.send("POST", "/api/durable/orders/events", "one"),
          503,
          "\"outcome\":\"notStored\"");
      assertThat(alone.call("GET", "/api/durable/orders", "").findValuesAsText("problem"))
          .contains("it does not respond");
    }
  }

  private static void assertFails(HttpResponse<String> response, int status, String text) {
    assertThat(response.body()).contains(text);
    assertThat(response.statusCode()).as(response.body()).isEqualTo(status);
  }
}
