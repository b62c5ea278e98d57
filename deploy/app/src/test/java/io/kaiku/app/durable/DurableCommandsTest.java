package io.kaiku.app.durable;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Runs the commands against a keeper in a child process. */
@Tag("system")
class DurableCommandsTest {
  private final Path directory;
  private KaikuProcess keeper;
  private String seed;

  DurableCommandsTest(@TempDir Path directory) {
    this.directory = directory;
    keeper = startKeeper("data");
    seed = keeper.address();
  }

  @AfterEach
  void stopKeeper() {
    keeper.handle().destroyForcibly();
    var unused = keeper.exitCode();
  }

  @Test
  void aSubscriptionResumesAfterTheLastEventThatWasRead() throws IOException {
    assertThat(publish(lines(1, 500)).lines())
        .containsExactly("stored 500 events in orders, up to offset 500");

    List<String> read = new ArrayList<>();
    try (var head =
        KaikuProcess.startRaw("sub", "orders", "--subscription", "audit", "--seed", seed)) {
      try (var pipe = head.bytes()) {
        var buffer = new byte[8 << 10];
        read.addAll(
            new String(buffer, 0, pipe.read(buffer), StandardCharsets.UTF_8).lines().toList());
      }
      assertThat(head.exitCode()).isZero();
      assertThat(head.stderr()).doesNotContain("Exception");
    }
    read.addAll(
        client("sub", "orders", "--subscription", "audit", "--count", "" + (500 - read.size()))
            .lines());

    assertThat(read).containsExactlyInAnyOrderElementsOf(lines(1, 500));
  }

  @Test
  @Tag("long")
  void managesSubscriptions() {
    assertThat(publish(lines(1, 20)).exitCode()).isZero();

    assertThat(client("subscription", "create", "orders", "audit", "--from", "now").lines())
        .containsExactly("the subscription audit of orders was created (start: now)");
    assertThat(
            client("subscription", "create", "orders", "audit", "--json")
                .event("subscriptionChange")
                .path("result")
                .asText())
        .isEqualTo("unchanged");
    assertThat(client("subscription", "reset", "orders", "audit", "--from", "1h").exitCode())
        .isZero();
    var read =
        new ArrayList<>(client("sub", "orders", "--subscription", "audit", "--count", "5").lines());
    read.addAll(client("sub", "orders", "--subscription", "audit", "--count", "15").lines());
    assertThat(read).containsExactlyInAnyOrderElementsOf(lines(1, 20));

    var status = client("topic", "status", "orders", "--json");
    assertThat(status.event("keeper").path("events").asLong()).isEqualTo(20);
    assertThat(status.event("subscription").path("lag").asLong(-1)).isZero();
    assertThat(client("subscription", "delete", "orders", "audit").exitCode()).isZero();
    assertThat(client("subscription", "list", "orders").lines())
        .containsExactly("orders has no subscriptions");
  }

  @Test
  @Tag("long")
  void reportsTheLineThatWasNotStored() {
    var pub = publish(List.of("first", "x".repeat((1 << 20) + 1), "third"), "--json");

    assertThat(pub.exitCode()).isEqualTo(ExitCode.NOT_STORED);
    assertThat(pub.event("stored").path("resumeAt").asLong()).isEqualTo(2);
    assertThat(client("replay", "orders").lines()).containsExactly("first");

    var unkept = client("pub", "invoices", "x", "--durable");
    assertThat(unkept.exitCode()).isEqualTo(ExitCode.NOT_STORED);
    assertThat(unkept.stderr())
        .contains("safe to publish them again: no peer of the network is known to keep");
  }

  @Test
  @Tag("long")
  void reportsAnUnknownOutcomeWhileItsInputIsOpen() throws IOException {
    // The keeper finds out that its store has failed only when it has received the event.
    Files.move(directory.resolve("data/events"), directory.resolve("unmounted"));

    try (var pub = KaikuProcess.start("pub", "orders", "--durable", "--seed", seed)) {
      pub.write("first\n".getBytes(StandardCharsets.UTF_8));

      assertThat(pub.exitCode()).isEqualTo(ExitCode.OUTCOME_UNKNOWN);
      assertThat(pub.stderr()).contains("may or may not be stored", "its store has failed");
    }
  }

  @Test
  @Tag("long")
  @EnabledOnOs(OS.LINUX)
  void noEventIsAcknowledgedIfStdoutIsFullOrClosed() throws IOException {
    assertThat(publish(lines(1, 20)).exitCode()).isZero();
    String[] sub = {"sub", "orders", "--subscription", "audit", "--seed", seed};
    String[] replay = {"replay", "orders", "--follow", "--seed", seed};

    for (String[] command : List.of(sub, replay)) {
      try (var full = KaikuProcess.startInto(Path.of("/dev/full"), command);
          var closed = KaikuProcess.startRaw(command)) {
        closed.bytes().close();

        assertThat(full.exitCode()).isEqualTo(ExitCode.FAILED);
        assertThat(full.stderr()).contains("cannot write to stdout").doesNotContain("Exception");
        assertThat(closed.exitCode()).isZero();
        assertThat(closed.stderr()).doesNotContain("Exception");
      }
    }

    assertThat(
            client("subscription", "list", "orders", "--json")
                .event("subscription")
                .path("lag")
                .asLong())
        .isEqualTo(20);
  }

  @Test
  @Tag("long")
  void theSuggestedCommandsClearABlockedEvent() {
    try (var bus = EventBus.builder().listen(KaikuProcess.LOOPBACK).seeds(seed).startBlocking()) {
      var orders = bus.topic("orders", Codec.utf8()).durable();
      var isFixed = new AtomicBoolean();
      var handled = new CopyOnWriteArrayList<String>();
      var unused =
          orders
              .consumer("billing")
              .retry(5, Duration.ofHours(1))
              .start(
                  message -> {
                    if (message.sequence() == 1 && !isFixed.get()) {
                      throw new IllegalStateException("declined\n\033[2J");
                    }
                    handled.add(message.value());
                  });
      List.of("bad\n", "next")
          .forEach(event -> Wait.value(orders.publish(event, Meta.key("k\033"))));
      Wait.until(
          "it is blocked",
          () ->
              Wait.value(orders.status()).subscriptions().stream()
                  .anyMatch(known -> known.blockedCount() == 1));

      var show = follow(client("topic", "status", "orders"));
      assertThat(show.lines())
          .anyMatch(line -> line.contains(bus.id() + "  "))
          .containsSequence(
              "  key       k\\u001b",
              "  error     java.lang.IllegalStateException: declined\\u000a\\u001b[2J",
              "  event     bad\\u000a");
      var skip = follow(show);
      Wait.until("the key goes on", () -> handled.contains("next"));
      var list = follow(skip);
      assertThat(list.lines()).contains("  state open");
      isFixed.set(true);
      var retry = follow(list);
      Wait.until(
          "the retry has ended",
          () -> Wait.value(orders.status()).subscriptions().getFirst().pendingRetries() == 0);

      assertThat(follow(retry).lines()).contains("  state resolved");
      assertThat(client("dead-letters", "republish", "orders", "billing", "--from", "1h").lines())
          .singleElement()
          .asString()
          .contains("published 0 dead letters", "omitted 1");
      assertThat(handled).containsExactly("next", "bad\n");
    }
  }

  /** Runs the command that another has suggested. */
  private static KaikuProcess follow(KaikuProcess previous) {
    assertThat(previous.exitCode()).as(previous.stderr()).isZero();
    String suggestion = previous.awaitStderrLine(line -> line.startsWith("  kaiku "));
    return KaikuProcess.run(suggestion.substring("  kaiku ".length()).split(" "));
  }

  @Test
  @Tag("long")
  void listsAndRepublishesDeadLetters() throws InterruptedException {
    try (var bus = EventBus.builder().listen(KaikuProcess.LOOPBACK).seeds(seed).startBlocking()) {
      var orders = bus.topic("orders", Codec.json(Integer.class)).durable();
      var letters = new CountDownLatch(2);
      var unused = orders.deadLetters("billing").start(letter -> letters.countDown());
      var unusedToo =
          orders
              .consumer("billing")
              .retry(1, Duration.ZERO)
              .start(
                  message -> {
                    throw new IllegalStateException("declined\n\033[2J");
                  });
      Wait.value(orders.publish(1, Meta.key("k").subject("eu.placed")));
      Wait.value(orders.publish(2, Meta.key("k")));
      letters.await();
    }

    List<String> listed = client("dead-letters", "list", "orders").lines();
    assertThat(listed.get(3)).startsWith("  by    12D3");
    assertThat(listed)
        .hasSize(13)
        .containsSubsequence("  event 1", "  event 2", "2 dead letters")
        .anyMatch(line -> line.startsWith("  with  key k, event ID "));
    assertThat(listed.getFirst())
        .endsWith(
            "billing, after 1 attempt: java.lang.IllegalStateException: declined\\u000a\\u001b[2J");

    assertThat(
            client(
                    "dead-letters",
                    "republish",
                    "orders",
                    "billing",
                    "--id",
                    listed.get(2).replaceFirst(".* ", ""))
                .exitCode())
        .isZero();
    assertThat(
            client("sub", "orders", "--subscription", "eu", "--subject", "eu.*", "--count", "2")
                .lines())
        .containsExactly("1", "1");

    assertThat(client("dead-letters", "retry", "orders", "biling", "--from", "1h").stderr())
        .contains("has no subscription biling");
    assertThat(client("dead-letters", "discard", "orders", "biling", "--from", "1h").stderr())
        .contains("has no subscription biling");
    assertThat(client("subscription", "delete", "orders", "billing").exitCode()).isZero();
    assertThat(client("dead-letters", "retry", "orders", "billing", "--from", "1h").stderr())
        .contains(
            "--id " + listed.get(2).replaceFirst(".* ", ""),
            "--id " + listed.get(8).replaceFirst(".* ", ""));
    assertThat(client("dead-letters", "republish", "orders", "billing", "--from", "1h").lines())
        .endsWith("published 2 dead letters again, to all subscriptions");
  }

  @Test
  @Tag("long")
  void aKeeperStartsOnTheBackupOfARunningOne() {
    assertThat(publish(lines(1, 300)).exitCode()).isZero();
    assertThat(client("subscription", "create", "orders", "audit").exitCode()).isZero();
    assertThat(KaikuProcess.run("store", "verify", path("data")).stderr()).contains("is in use");

    var backup = KaikuProcess.run("store", "backup", path("data"), path("backup"), "--json");
    assertThat(backup.event("backup").path("events").asLong()).isEqualTo(300);
    assertThat(KaikuProcess.run("store", "verify", path("backup")).exitCode()).isZero();
    restartKeeper("backup");

    assertThat(
            client("subscription", "list", "orders", "--json")
                .event("subscription")
                .path("lag")
                .asLong())
        .isEqualTo(300);
    assertThat(publish(lines(301, 310)).exitCode()).isZero();
    assertThat(client("replay", "orders").lines()).isEqualTo(lines(1, 310));
  }

  @Test
  @Tag("long")
  void findsDamageAndGivesItUp() throws IOException {
    String peerId = keeper.await("ready").path("peerId").asText();
    assertThat(publish(List.of("doomed")).exitCode()).isZero();
    assertThat(publish(List.of("intact")).exitCode()).isZero();
    assertThat(client("replay", "orders").lines()).hasSize(2);
    keeper.handle().destroy();
    assertThat(keeper.exitCode()).isEqualTo(143);
    try (var files = Files.walk(directory)) {
      for (Path segment : files.filter(file -> file.toString().endsWith(".segment")).toList()) {
        Files.writeString(
            segment,
            Files.readString(segment, StandardCharsets.ISO_8859_1).replace("doomed", "zoomed"),
            StandardCharsets.ISO_8859_1);
      }
    }

    var verify = KaikuProcess.run("store", "verify", path("data"), "--json");
    assertThat(verify.exitCode()).isEqualTo(ExitCode.FAILED);
    assertThat(verify.event("damagedStream").path("events").asLong()).isOne();

    var backup = KaikuProcess.run("store", "backup", path("data"), path("backup"));
    assertThat(backup.exitCode()).isEqualTo(ExitCode.FAILED);
    assertThat(backup.stderr()).contains("has only what is intact");
    assertThat(
            KaikuProcess.run("topic", "list", path("backup"), "--json")
                .await("storedTopic")
                .path("events")
                .asLong())
        .isOne();

    restartKeeper("data");
    assertThat(keeper.await("ready").path("peerId").asText()).isEqualTo(peerId);
    keeper.awaitStderrLine(line -> line.contains("are damaged"));
    assertThat(client("store", "give-up", "orders").stderr())
        .contains("1 event of orders", "--yes");
    assertThat(client("store", "give-up", "orders", "--yes").lines())
        .containsExactly("gave up 1 event of orders");
    assertThat(client("replay", "orders").lines()).containsExactly("intact");
  }

  @Test
  @Tag("long")
  void explainsAForgottenOption() {
    assertThat(KaikuProcess.run("pub", "orders", "x", "--durable").stderr())
        .contains("specify a keeper");
    stopKeeper();

    keeper =
        KaikuProcess.start("node", "--data-dir", path("data"), "--listen", KaikuProcess.LOOPBACK);

    assertThat(keeper.awaitStderrLine(line -> line.contains("keeps no topic"))).contains("--keep");
  }

  private KaikuProcess startKeeper(String data) {
    return KaikuProcess.start(
        "node",
        "--keep",
        "orders,refunds",
        "--data-dir",
        path(data),
        "--listen",
        KaikuProcess.LOOPBACK,
        "--json");
  }

  private void restartKeeper(String data) {
    stopKeeper();
    keeper = startKeeper(data);
    seed = keeper.address();
  }

  private String path(String name) {
    return directory.resolve(name).toString();
  }

  private KaikuProcess publish(List<String> lines, String... options) {
    var command =
        Stream.concat(Stream.of("pub", "orders", "--durable", "--seed", seed), Stream.of(options));
    return KaikuProcess.runWith(String.join("\n", lines), command.toArray(String[]::new));
  }

  private KaikuProcess client(String... arguments) {
    return KaikuProcess.run(
        Stream.concat(Stream.of(arguments), Stream.of("--seed", seed)).toArray(String[]::new));
  }

  private static List<String> lines(int first, int last) {
    return IntStream.rangeClosed(first, last).mapToObj(String::valueOf).toList();
  }
}
