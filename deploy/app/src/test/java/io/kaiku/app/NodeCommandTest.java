package io.kaiku.app;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the client commands against a running node. */
@Tag("system")
class NodeCommandTest {
  private static KaikuProcess node;

  @BeforeAll
  static void start() {
    node =
        KaikuProcess.start(
            "node",
            "--listen",
            KaikuProcess.LOOPBACK,
            KaikuProcess.LOOPBACK,
            "--echo",
            "--print-events",
            "--topic",
            "news",
            "sport",
            "burst",
            "--data-centre",
            "eu",
            "--admin",
            "0",
            "--json");
  }

  @AfterAll
  static void stop() {
    node.handle().destroy();
    assertThat(node.exitCode()).isEqualTo(143);
    assertThat(node.stderr()).doesNotContain("ERROR").doesNotContain("Exception");
  }

  @Test
  void theFirstLineIsTheReadyEvent() {
    var first = node.awaitLine(line -> true);

    var peer = "[1-9A-HJ-NP-Za-km-z]+";
    var address = "/ip4/127\\.0\\.0\\.1/tcp/[1-9]\\d*/p2p/";
    assertThat(first)
        .matches(
            "\\{\"event\":\"ready\",\"peerId\":\"(PEER)\",\"addresses\":\\[\"ADDRESS\\1\",\"ADDRESS\\1\"]}"
                .replace("PEER", peer)
                .replace("ADDRESS", address));
  }

  @Test
  void ping() {
    var ping =
        KaikuProcess.run("ping", node.address(), "--count", "3", "--interval", "1", "--json");

    assertThat(ping.exitCode()).isZero();
    assertThat(ping.lines().getFirst()).startsWith("{\"event\":\"ready\",\"peerId\":\"");
    assertThat(ping.events().stream().filter(KaikuProcess.is("pong")))
        .extracting(pong -> pong.path("seq").asInt())
        .containsExactly(1, 2, 3);
    var summary = ping.event("ping");
    assertThat(summary.path("peerId")).isEqualTo(node.await("ready").path("peerId"));
    assertThat(summary.path("sent").asInt()).isEqualTo(3);
    assertThat(summary.path("received").asInt()).isEqualTo(3);
    assertThat(summary.path("minMillis").asDouble())
        .isPositive()
        .isLessThanOrEqualTo(summary.path("p99Millis").asDouble());
  }

  @Test
  void pingFailsOnAPeerIdMismatch() {
    var other = "/p2p/12D3KooWGzxzKZYveHXtpG6AsrUJBcWxHBFS2HsEoGTxrMLvKXtf";
    var ping = KaikuProcess.run("ping", node.address().replaceFirst("/p2p/.*", other));

    assertThat(ping.exitCode()).isEqualTo(4);
    assertThat(ping.stderr()).contains(node.await("ready").path("peerId").asText());
  }

  @Test
  void identify() {
    var identify = KaikuProcess.run("identify", hostAndPort(), "--json");

    assertThat(identify.exitCode()).isZero();
    var identification = identify.event("identify");
    assertThat(identification.path("peerId")).isEqualTo(node.await("ready").path("peerId"));
    assertThat(identification.path("agentVersion").asText()).startsWith("kaiku/");
    assertThat(identification.path("protocols"))
        .extracting(protocol -> protocol.asText())
        .contains("/echo/1.0.0", "/ipfs/ping/1.0.0", "/meshsub/1.1.0");
    assertThat(identification.path("addresses")).hasSize(2);
    assertThat(identification.path("observedAddress").asText()).startsWith("/ip4/127.0.0.1/tcp/");
    assertThat(identification.path("signedRecord").asBoolean()).isTrue();
  }

  @Test
  void peers() {
    var peers = KaikuProcess.run("peers", "--seed", hostAndPort(), "--json");

    assertThat(peers.exitCode()).isZero();
    assertThat(peers.event("peers").path("count").asInt()).isPositive();
    assertThat(peers.events())
        .anySatisfy(
            peer -> {
              assertThat(peer.path("peerId")).isEqualTo(node.await("ready").path("peerId"));
              assertThat(peer.path("event").asText()).isEqualTo("peer");
              assertThat(peer.path("dataCentre").asText()).isEqualTo("eu");
              assertThat(peer.path("connected").asBoolean()).isTrue();
              assertThat(peer.path("rttMillis").asDouble()).isPositive();
            });
  }

  @Test
  void pub() {
    var pub =
        KaikuProcess.runWith(
            "one\ntwo\r\nthrée",
            "pub",
            "news",
            "--seed",
            node.address(),
            "--data-centre",
            "us",
            "--event-key",
            "für",
            "--subject",
            "eu.placed",
            "--header",
            "Tenant=a=b",
            "--header",
            "n=1",
            "--json");

    assertThat(pub.exitCode()).isZero();
    var published = pub.event("published");
    assertThat(published.path("accepted").asInt()).isEqualTo(3);
    assertThat(published.path("failed").asInt()).isZero();
    assertThat(published.path("peers").asInt()).isPositive();
    assertThat(published.path("dataCentres")).extracting(name -> name.asText()).contains("eu");
    var message = node.await(event -> event.path("data").asText().equals("thrée"));
    assertThat(message.path("event").asText()).isEqualTo("message");
    assertThat(message.path("topic").asText()).isEqualTo("news");
    assertThat(message.path("from")).isEqualTo(pub.event("ready").path("peerId"));
    assertThat(message.path("dataCentre").asText()).isEqualTo("us");
    assertThat(message.path("bytes").asInt()).isEqualTo(6);
    assertThat(message.path("key").asText()).isEqualTo("für");
    assertThat(message.path("subject").asText()).isEqualTo("eu.placed");
    assertThat(message.path("headers")).hasToString("{\"tenant\":\"a=b\",\"n\":\"1\"}");
    assertThat(message.path("epoch").asText()).matches("[0-9a-f]{32}");
    assertThat(message.path("sequence").asLong()).isEqualTo(3);
    assertThat(node.await(event -> event.path("data").asText().equals("two"))).isNotNull();
  }

  @Test
  void pubTakesEventsFromItsArguments() {
    var pub =
        KaikuProcess.run(
            "-Dkaiku.streams.topics.news.ordered=off",
            "pub",
            "news",
            "an argument",
            "--seed",
            node.address());

    assertThat(pub.exitCode()).isZero();
    var message = node.await(event -> event.path("data").asText().equals("an argument"));
    assertThat(List.of("key", "subject", "epoch", "sequence"))
        .as("fields that a plain event lacks")
        .allMatch(field -> message.path(field).isNull());
  }

  @Test
  void pubFailsWithoutASubscriber() {
    var pub =
        KaikuProcess.runWith(
            "one\n", "pub", "unheard", "--seed", node.address(), "--wait", "1", "--json");

    assertThat(pub.exitCode()).isEqualTo(1);
    assertThat(pub.event("published").path("failed").asInt()).isEqualTo(1);
    var error = pub.event("error");
    assertThat(error.path("setting").asText()).isEqualTo("--wait");
    assertThat(error.path("message").asText()).contains("0 connected peers subscribe to unheard");
  }

  @Test
  void subExitsAfterCountEvents() {
    try (var sub =
        KaikuProcess.start(
            "sub", "--seed", node.address(), hostAndPort(), "sport", "--count", "2", "--json")) {
      sub.await("subscribed");
      var input = "\u0000binary".getBytes(UTF_8);
      input[0] = (byte) 0xff;
      try (var pub =
          KaikuProcess.start("pub", "sport", "--signature-policy=sign", "--seed", node.address())) {
        pub.write("goal\n".getBytes(UTF_8));
        pub.write(input);
        pub.closeStdin();
        assertThat(pub.exitCode()).isZero();
        assertThat(pub.lines()).singleElement().asString().startsWith("published 2 events to ");
      }

      assertThat(sub.exitCode()).isZero();
      assertThat(sub.events().stream().filter(KaikuProcess.is("message")))
          .extracting(event -> event.path("data").asText())
          .containsExactly("goal", "/2JpbmFyeQ==");
    }
  }

  @Test
  void subFiltersBySubjectAndPrintsMetadataAsText() {
    try (var bus = EventBus.builder().listen(KaikuProcess.LOOPBACK).startBlocking();
        var sub =
            KaikuProcess.start(
                "sub",
                "--subject",
                "eu.*",
                "--subject",
                "*.paid",
                "orders",
                "--metadata",
                "--count",
                "2",
                "--seed",
                bus.peer().addresses().getFirst().toString())) {
      var orders = bus.topic("orders", Codec.utf8());
      Wait.value(orders.ready());
      var unused =
          orders.publish("one", Meta.key("4\r\n2").subject("eu.placed").header("a", "\033[2J"));
      unused = orders.publish("filtered", Meta.none().subject("us.placed"));
      unused = orders.publish("two\n# key forged", Meta.none().subject("us.paid"));

      assertThat(sub.exitCode()).isZero();
      assertThat(sub.lines())
          .map(line -> line.replaceFirst("epoch [0-9a-f]{32}", "epoch E"))
          .containsExactly(
              "# orders from " + bus.id() + " (member), epoch E, sequence 1",
              "# key 4\\u000d\\u000a2",
              "# subject eu.placed",
              "# header a=\\u001b[2J",
              "# header content-type=text/plain; charset=utf-8",
              "one",
              "# orders from " + bus.id() + " (member), epoch E, sequence 3",
              "# subject us.paid",
              "# header content-type=text/plain; charset=utf-8",
              "two",
              "\\u0023 key forged");
    }
  }

  /** Stdout carries only events, so missed events are reported on stderr. */
  @Test
  void missedEventsAreReportedOnStderrAndInTheExitCode() throws IOException {
    try (var sub =
            KaikuProcess.startRaw(
                "-Dkaiku.streams.subscription.events=4",
                "-Dkaiku.streams.subscription.max-spill-bytes=1",
                "sub",
                "unread",
                "--listen",
                KaikuProcess.LOOPBACK,
                "--count",
                "10",
                "--log-format",
                "json");
        var output = new BufferedReader(new InputStreamReader(sub.bytes(), UTF_8))) {
      var address = sub.awaitStderrLine(line -> line.contains("/p2p/")).strip();
      var large = ("x".repeat(60_000) + "\n").repeat(40);
      var plain = "-Dkaiku.streams.topics.unread.ordered=off"; // or they would wait in the cache
      assertThat(KaikuProcess.runWith(large, plain, "pub", "unread", "--seed", address).exitCode())
          .isZero();
      for (int i = 0; i < 5; i++) { // four buffered events, and the one being printed
        assertThat(output.readLine()).hasSize(60_000);
      }
      try (var pub = KaikuProcess.start("pub", "unread", "--seed", address)) {
        for (int i = 5; i < 10; i++) {
          pub.write("x\n".getBytes(UTF_8));
          assertThat(output.readLine()).matches("x+");
        }
      }

      assertThat(sub.exitCode()).isEqualTo(1);
      assertThat(sub.stderr())
          .containsPattern("kaiku: missed \\d+ events of unread")
          .contains("\"topic\":\"unread\"");
    }
  }

  @Test
  void pingExitsWhenStdoutIsClosed() throws IOException {
    try (var ping =
        KaikuProcess.startRaw(
            "ping", node.address(), "--count", "1000000", "--interval", "1", "--json")) {
      assertThat(ping.bytes().read()).isPositive();
      ping.bytes().close();

      assertThat(ping.exitCode()).isZero();
    }
  }

  @Test
  void subExitsOnTheNextEventAfterStdoutIsClosed() throws IOException {
    try (var sub = KaikuProcess.startRaw("sub", "enough", "--listen", KaikuProcess.LOOPBACK)) {
      var address = sub.awaitStderrLine(line -> line.contains("/p2p/")).strip();
      sub.bytes().close();
      assertThat(KaikuProcess.runWith("x\n", "pub", "enough", "--seed", address).exitCode())
          .isZero();

      assertThat(sub.exitCode()).isZero();
    }
  }

  @Test
  void aBurstIsDeliveredFullyAndInOrderAfterPubExits() {
    int events = 10_000;
    try (var sub =
        KaikuProcess.start(
            "sub", "burst", "--seed", node.address(), "--count", "" + events, "--json")) {
      sub.await("subscribed");
      var input =
          IntStream.range(0, events)
              .mapToObj(i -> "event " + i + "\n")
              .collect(Collectors.joining());
      var pub = KaikuProcess.runWith(input, "pub", "burst", "--seed", node.address(), "--json");

      assertThat(pub.exitCode()).isZero();
      assertThat(pub.event("published").path("accepted").asInt()).isEqualTo(events);
      assertThat(sub.exitCode()).isZero();
      assertThat(sub.events().stream().filter(KaikuProcess.is("message")))
          .extracting(event -> event.path("data").asText())
          .isEqualTo(input.lines().toList());
    }
  }

  @Test
  void metricsArePrometheusText() throws Exception {
    var url = URI.create(node.await("admin").path("url").asText()).resolve("/metrics");
    assertThat(url.getHost()).isEqualTo("127.0.0.1");
    try (var client = HttpClient.newHttpClient()) {
      Wait.untilAsserted(
          () -> assertThat(get(client, url).body()).contains("kaiku_")); // Kamon's first tick
      var response = get(client, url);

      assertThat(response.statusCode()).isEqualTo(200);
      assertThat(response.headers().firstValue("Content-Type"))
          .hasValue("text/plain; version=0.0.4; charset=utf-8");
      assertThat(response.body())
          .contains("# TYPE kaiku_", "kaiku_memory_max_bytes", "jvm_memory_used_bytes");
      assertThat(get(client, url.resolve("/other")).statusCode()).isEqualTo(404);
    }
  }

  private static HttpResponse<String> get(HttpClient client, URI url)
      throws IOException, InterruptedException {
    String token = Files.readString(Path.of(node.await("token").path("file").asText())).strip();
    return client.send(
        HttpRequest.newBuilder(url).header("Authorization", "Bearer " + token).build(),
        HttpResponse.BodyHandlers.ofString());
  }

  /** Returns the node's address as host:port. */
  private static String hostAndPort() {
    return node.address().replaceFirst("/ip4/([^/]+)/tcp/(\\d+)/.*", "$1:$2");
  }
}
