package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.peer.Replays;
import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.actor.TopicBackend;
import io.kaiku.durable.core.consume.Replay;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.Keys;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.StoppedKeepers;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the routes of durable topics on a lone keeper. Each test has a topic of its own. */
class DurableApiTest {
  @AutoClose private static KeeperNode node;

  @BeforeAll
  static void start(@TempDir Path directory) throws IOException {
    node =
        new KeeperNode(
            directory,
            "durable.keep = [\"orders/eu\", managed, acked, slow, dead, gone, silent, crash, stuck,"
                + " paged, hooks, patient, letters, mislabelled, waiting]",
            () -> "");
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
    assertThat(stored.path("duplicate").asBoolean(true)).isFalse();
    assertThat(stored.properties())
        .filteredOn(field -> !field.getKey().equals("duplicate"))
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
        .hasToString(
            "{\"name\":\"billing\",\"origins\":null,\"consumers\":0,\"lag\":0,\"oldestMs\":null,"
                + "\"stalled\":false,\"blockedCount\":0,\"pendingRetries\":0,\"members\":[]}");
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
  @Tag("system")
  void onlyTheStatusOfKnownTopicsIsOpenToReaders() {
    var list = KaikuProcess.json(node.sendAnonymously("GET", "/api/durable").body());

    assertThat(list.path("topics")).hasSize(15).allMatch(topic -> topic.path("error").isNull());
    assertFails(node.sendAnonymously("GET", "/api/durable/other"), 404, "no keeper");
    assertThat(node.bus.peer().topics()).noneMatch(topic -> topic.name().equals("other"));
    assertThat(new DurableApi(node.bus).routes())
        .filteredOn(
            route ->
                node.sendAnonymously(route.method(), route.path().replaceAll("[{}]", ""))
                        .statusCode()
                    != 401)
        .extracting(HttpRoute::path)
        .containsExactly(
            "/api/durable", "/api/durable/{topic}", "/api/owners", "/api/catalogue", "/api/group");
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
  void aSlowEventBecomesADeadLetterAcrossConnectionsAndItsKeyGoesOn() throws IOException {
    var billing = "/api/durable/slow/subscriptions/billing/events?attempts=2&backoffMs=0";
    node.call("POST", "/api/durable/slow/events?key=a", "slow");
    node.call("POST", "/api/durable/slow/events?key=a", "next");

    for (int i = 0; i < 2; i++) {
      assertThat(node.readAll(billing + "&timeoutMs=1").getLast().path("error").asText())
          .contains("not acknowledged");
    }

    try (var consumer = node.open(billing);
        var letters = node.open("/api/durable/slow/dead-letters?follow")) {
      assertThat(consumer.next("message").path("data").asText()).isEqualTo("next");
      var letter = letters.next("deadLetter");
      assertThat(letter.path("attempts").asInt()).isEqualTo(2);
      assertThat(letter.path("reason").asText()).contains("deadline");
    }
  }

  @Test
  void anEventThatKeepsTimingOutIsNotGivenUpByDefault() throws IOException {
    var billing = "/api/durable/patient/subscriptions/billing/events";
    node.call("POST", "/api/durable/patient/events", "slow");

    for (int attempt = 1; attempt <= 6; attempt++) {
      assertThat(
              node.readAll(billing + "?timeoutMs=1&backoffMs=0").getLast().path("error").asText())
          .contains("not acknowledged");
    }

    try (var next = node.open(billing)) {
      assertThat(next.next("message").path("attempt").asInt()).isEqualTo(7);
    }
  }

  @Test
  void aSilentClientFailsOnlyOneOfItsDeliveries() throws IOException {
    var billing =
        "/api/durable/silent/subscriptions/billing/events?attempts=1&concurrency=100&timeoutMs=1h";
    var topic = node.bus.topic("silent", Codec.utf8()).durable();
    IntStream.range(0, 100)
        .mapToObj(i -> topic.publish("" + i, Meta.key("k" + i)))
        .toList()
        .forEach(Wait::value);
    try (var silent = node.open(billing)) {
      node.call("POST", "/api/deliveries/extend?timeoutMs=1", deliveriesOf(silent, 100));
      silent.next("error");
      silent.awaitEnd();
    }

    try (var next = node.open(billing)) {
      assertThat(node.call("POST", "/api/deliveries/ack?delivery=gone", deliveriesOf(next, 99)))
          .hasToString("{\"notPending\":[\"gone\"]}");
      Wait.until("all are finished", () -> subscriptionsOf("silent").at("/0/lag").asLong() == 0);
    }
    assertThat(node.call("GET", "/api/durable/silent", "").path("deadLetters").asLong()).isOne();
  }

  /** Reads some first attempts, and returns the body of a request for them all. */
  private static String deliveriesOf(KeeperNode.Events stream, int count) {
    var messages = Stream.generate(() -> stream.next("message")).limit(count).toList();
    assertThat(messages).allMatch(message -> message.path("attempt").asInt() == 1);
    return "{\"delivery\":"
        + messages.stream().map(message -> message.path("delivery")).toList()
        + "}";
  }

  @Test
  void aDisconnectionCountsAsAnAttemptOnRequest() throws IOException {
    node.call("POST", "/api/durable/crash/events", "fatal");
    var billing = "/api/durable/crash/subscriptions/billing/events?failOnDisconnect&backoffMs=0";
    assertFails(node.send("GET", billing + "&attempts=1", ""), 400, "at least 2 attempts");
    assertFails(node.send("GET", billing + "&concurrency=2", ""), 400, "needs concurrency=1");
    for (int i = 0; i < 2; i++) {
      try (var crashing = node.open(billing + "&attempts=2")) {
        crashing.next("message");
      }
    }

    try (var letters = node.open("/api/durable/crash/dead-letters?follow")) {
      assertThat(letters.next("deadLetter").path("reason").asText()).contains("disconnected");
    }
  }

  @Test
  void aBlockedEventIsFoundSkippedAndRetriedOnce() throws IOException {
    var topic = "/api/durable/stuck";
    var billing = topic + "/subscriptions/billing";
    node.call("POST", topic + "/events?key=secret-key", "bad");
    node.call("POST", topic + "/events?key=secret-key", "invalid");
    try (var consumer = node.open(billing + "/events?backoffMs=0")) {
      node.call(
          "POST", "/api/deliveries/nack?delayMs=1h&reason=secret-error", deliveriesOf(consumer, 1));
      Wait.until(
          "it is blocked", () -> subscriptionsOf("stuck").at("/0/blockedCount").asInt() == 1);
      var blocked = node.call("GET", topic + "/blocked?subscription=billing", "").at("/blocked/0");
      var event = "?event=" + blocked.path("id").asText();
      assertThat(blocked.path("key").asText()).isEqualTo("secret-key");
      assertThat(blocked.path("error").asText()).endsWith("secret-error");
      assertThat(blocked.path("consumer"))
          .isEqualTo(subscriptionsOf("stuck").at("/0/members/0/id"));
      assertThat(node.sendAnonymously("GET", topic).body()).doesNotContain("secret");
      assertThat(valuesOf(topic + "/events/page" + event, "data")).containsExactly("bad");

      node.call("POST", billing + "/skip" + event, "");
      node.call("POST", "/api/deliveries/give-up", deliveriesOf(consumer, 1));
      awaitStates(topic, "open", "open");
      Wait.until("none is blocked", () -> valuesOf(topic + "/blocked", "id").isEmpty());
      assertFails(node.send("POST", billing + "/skip" + event, ""), 409, "not blocked");

      var letter = "/retry?letter=" + valuesOf(topic + "/dead-letters/page", "id").getFirst();
      assertFails(
          node.send("POST", topic + "/subscriptions/audit" + letter, ""),
          404,
          "has no dead letter");
      node.call("POST", billing + letter, "");
      awaitStates(topic, "retrying", "open");
      node.call("POST", "/api/deliveries/ack", deliveriesOf(consumer, 1));
      awaitStates(topic, "resolved", "open");
      assertThat(node.call("POST", billing + "/retry?from=beginning", ""))
          .hasToString("{\"retrying\":1,\"resolved\":1,\"expired\":0,\"notFound\":[]}");
      assertThat(consumer.next("message").path("data").asText()).isEqualTo("invalid");
      assertThat(node.call("POST", billing + "/discard?from=beginning", ""))
          .hasToString("{\"retrying\":0,\"resolved\":2,\"expired\":0,\"notFound\":[]}");
    }
  }

  @Test
  void aBlockedConsumerOfDeadLettersIsShownAndItsLetterSkipped() {
    var path = "/api/durable/letters";
    var topic = node.bus.topic("letters", Codec.utf8()).durable();
    Wait.value(topic.publish("bad"));
    var billing = topic.consumer("billing").startAcknowledging(event -> event.giveUp("invalid"));
    var notifier =
        topic
            .deadLetters("billing")
            .startAcknowledging(letter -> letter.retryAfter(Duration.ofHours(1), "no mail"));
    try (billing;
        notifier) {
      Wait.until(
          "it is blocked",
          () ->
              node.call("GET", path, "").at("/deadLetterSubscriptions/0/blockedCount").asInt()
                  == 1);
      var blocked = node.call("GET", path + ".dead/blocked", "").at("/blocked/0");
      assertThat(blocked.path("error").asText()).isEqualTo("no mail");

      node.call(
          "POST",
          path + ".dead/subscriptions/billing/skip?event=" + blocked.path("id").asText(),
          "");

      Wait.until(
          "it is skipped",
          () -> node.call("GET", path, "").at("/deadLetterSubscriptions/0/lag").asInt(-1) == 0);
    }
  }

  @Test
  void aRetryIgnoresALetterWhoseSubjectNamesAnotherSubscription() throws Exception {
    var path = "/api/durable/mislabelled";
    var stored = Wait.value(node.bus.topic("mislabelled", Codec.utf8()).durable().publish("paid"));
    node.call("PUT", path + "/subscriptions/billing", "");
    var reader =
        node.bus
            .peer()
            .runtime()
            .durable()
            .module()
            .replay("mislabelled", StartPoint.atOffset(1), false);
    var stream = ((Replay.Events) reader.take()).batch().stream();
    reader.close();
    var letter =
        new DeadLetterRecord(
            "billing",
            "",
            1,
            stream,
            1,
            stored.publishedAt().toEpochMilli(),
            new Batch.Entry(Bytes.utf8(""), Bytes.utf8("paid")),
            new EventRef(stream, 1));
    storeLetter("mislabelled", "audit", letter);
    awaitStates(path, "open");

    for (String subscription : List.of("audit", "billing")) {
      assertThat(
              node.call(
                  "POST", path + "/subscriptions/" + subscription + "/retry?from=beginning", ""))
          .hasToString("{\"retrying\":0,\"resolved\":0,\"expired\":0,\"notFound\":[]}");
    }
  }

  private static void storeLetter(String topic, String subject, DeadLetterRecord letter) {
    var stored = new CompletableFuture<Receipt>();
    var outcome =
        new TopicBackend.Outcome() {
          @Override
          public void onStored(StreamId stream, int index, Receipt receipt) {
            stored.complete(receipt);
          }

          @Override
          public void onFailed(DurableFailure failure) {
            stored.completeExceptionally(failure);
          }
        };
    var entry =
        new Batch.Entry(new EventAttributes("", subject, Map.of()).encode(), letter.encode());
    var runtime = node.bus.peer().runtime().durable();
    runtime
        .module()
        .publisher(DeadLetterRecord.topicFor(topic), runtime.pubSub())
        .publish(entry, -1, outcome);
    Wait.value(stored);
  }

  @Test
  void aSearchEndsAtItsTimeLimitAlthoughNoEventArrives() {
    var replay = node.bus.topic("waiting", Codec.utf8()).durable().replay(Start.beginning());

    assertThat(Replays.forEachWithin(replay.following(), Duration.ofMillis(1), event -> true))
        .isFalse();
    assertThat(Replays.forEachWithin(replay, Duration.ofHours(1), event -> true)).isTrue();
  }

  @Test
  @Tag("long")
  void aSearchOverUnavailableEventsReturnsAPartialPage(@TempDir Path directory) throws IOException {
    var events = "/api/durable/orders/events";
    try (var keeper = new KeeperNode(directory, "durable.keep = [orders]", () -> "")) {
      List.of("intact", "doomed", "later").forEach(event -> keeper.call("POST", events, event));
    }
    try (var files = Files.walk(directory)) {
      for (Path segment : files.filter(file -> file.toString().endsWith(".segment")).toList()) {
        Files.writeString(
            segment, Files.readString(segment, ISO_8859_1).replace("doomed", "zoomed"), ISO_8859_1);
      }
    }

    try (var damaged = new KeeperNode(directory, "durable.keep = [orders]", () -> "")) {
      var page = damaged.call("GET", events + "/page", "");

      assertThat(page.findValuesAsText("data")).containsExactly("intact");
      assertThat(page.path("error").asText()).contains("still waiting for events");
    }
  }

  private static void awaitStates(String topic, String... states) {
    Wait.until(
        "the states are " + List.of(states),
        () -> valuesOf(topic + "/dead-letters/page", "state").equals(List.of(states)));
  }

  private static List<String> valuesOf(String path, String field) {
    return node.call("GET", path, "").findValuesAsText(field);
  }

  @Test
  void storedEventsAreSearchedByKeyAndTimeInPages() {
    var search = "/api/durable/paged/events/page?key=k1&limit=2";
    var topic = node.bus.topic("paged", Codec.utf8()).durable();
    IntStream.range(0, 8)
        .mapToObj(i -> topic.publish("" + i, Meta.key("k" + i % 2)))
        .toList()
        .forEach(Wait::value);

    var first = node.call("GET", search, "");
    var second = node.call("GET", search + "&cursor=" + first.path("next").asText(), "");

    assertThat(first.findValuesAsText("data")).containsExactly("1", "3");
    assertThat(second.findValuesAsText("data")).containsExactly("5", "7");
    assertThat(second.path("next").isNull()).isTrue();
    long firstMs = first.at("/items/0/publishedMs").asLong();
    assertThat(valuesOf(search + "&from=" + firstMs + "&until=" + firstMs, "data")).startsWith("1");
    assertThat(valuesOf(search + "&until=" + (firstMs - 1), "data")).isEmpty();
  }

  @Test
  @Tag("long")
  void deadLettersAreListedWithoutAMajority(@TempDir Path directory) throws IOException {
    var homes = List.of(directory.resolve("first"), directory.resolve("second"));
    var keepers = foundGroup(homes);
    try (var first = new KeeperNode(homes.getFirst(), keepers, () -> "")) {
      try (var second = new KeeperNode(homes.getLast(), keepers, () -> "")) {
        connect(second, first);
        try (var consumer =
            second.open("/api/durable/orders/subscriptions/billing/events?attempts=1")) {
          second.call("POST", "/api/durable/orders/events", "bad");
          second.call("POST", pathOf(consumer.next("message"), "nack"), "");
          Wait.until(
              "it is given up",
              () ->
                  first.call("GET", "/api/durable/orders", "").at("/subscriptions/0/lag").asLong()
                      == 0);
        }
      }

      var page = first.call("GET", "/api/durable/orders/dead-letters/page", "");

      assertThat(page.findValuesAsText("state")).containsExactly("unknown");
      assertThat(page.path("error").asText()).contains("may hold further events");
    }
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
            "GET managed/subscriptions/a/events?concurrency=4097", "concurrency must be 1 to 4096",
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
  void incompleteInterventionsGetSpecificErrors() {
    var topic = "/api/durable/managed";
    assertFails(node.send("POST", "/api/deliveries/ack", ""), 400, "delivery is missing");
    assertFails(node.send("POST", topic + "/subscriptions/a/skip", ""), 400, "needs the parameter");
    assertFails(
        node.send("POST", topic + "/subscriptions/a/skip?event=7/7", ""), 400, "is invalid");
    assertFails(
        node.send("POST", topic + "/subscriptions/a/retry", ""), 400, "either letter or from");
    assertFails(node.send("GET", topic + "/blocked?subscription=a", ""), 404, "does not exist");
    assertFails(node.send("GET", topic + "/events/page?cursor=7", ""), 400, "cursor must be");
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
    var keepers = foundGroup(homes);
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
        Wait.value(second.bus.peer().connect(first.bus.peer().addresses().getFirst()));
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
    var homes = List.of(directory.resolve("first"), directory.resolve("second"));
    var keepers = foundGroup(homes);
    try (var alone = new KeeperNode(homes.getFirst(), keepers, () -> "")) {
      try (var second = new KeeperNode(homes.getLast(), keepers, () -> "")) {
        connect(second, alone);
      }
      Wait.until(
          "it has no leader",
          () -> alone.call("GET", "/api/durable/orders", "").path("leader").isNull());
      assertFails(
          alone.send("POST", "/api/durable/orders/events", "one"),
          503,
          "\"outcome\":\"notStored\"");
      assertThat(alone.call("GET", "/api/durable/orders", "").findValuesAsText("problem"))
          .contains("it does not respond");
    }
  }

  /** Founds a group of the keepers in some directories, and returns their settings. */
  private static String foundGroup(List<Path> homes) {
    List<String> ids =
        homes.stream()
            .map(home -> Keys.plain(home.resolve("data/key")).loadOrCreate().peerId().toString())
            .toList();
    StoppedKeepers.found(new StoppedKeepers.Place(homes.getFirst().resolve("data"), ""), ids, "");
    return "durable.topics.orders.keepers = " + ids;
  }

  /** Connects the keepers of a new group, and waits until both have the topic. */
  private static void connect(KeeperNode one, KeeperNode other) {
    Wait.value(one.bus.peer().connect(other.bus.peer().addresses().getFirst()));
    Wait.until(
        "the group has the topic",
        () -> one.send("GET", "/api/catalogue/orders", "").statusCode() == 200);
  }

  private static void assertFails(HttpResponse<String> response, int status, String text) {
    assertThat(response.body()).contains(text);
    assertThat(response.statusCode()).as(response.body()).isEqualTo(status);
  }
}
