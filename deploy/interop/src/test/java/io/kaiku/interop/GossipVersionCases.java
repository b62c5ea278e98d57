package io.kaiku.interop;

import static io.kaiku.interop.PeerProcess.is;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.Peer;
import io.kaiku.streams.RemotePeer;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Parts;
import io.kaiku.streams.topic.Topic;
import io.kaiku.streams.topic.TopicMessage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;

/**
 * Tests the features of each gossipsub version, with peer scoring enabled on both sides. The Kaiku
 * peers run in this process, so that their scores can be read.
 */
final class GossipVersionCases {
  private static final String TOPIC = "interop";

  /** Padding that makes a message large enough to trigger IDONTWANT. */
  private static final String PADDING = " ".repeat(1_100);

  private static final int BATCH = 100;

  private GossipVersionCases() {}

  /**
   * Returns the cases for an implementation. rust-libp2p cannot be limited to version 1.2 and sends
   * no signed records in peer exchange. js-libp2p does not support version 1.3.
   */
  static List<InteropCase> cases(String peer, int messages) {
    List<InteropCase> cases = new ArrayList<>();
    for (String version : List.of("1.0", "1.1", "1.2", "1.3")) {
      if (!List.of("rust 1.2", "js 1.3").contains(peer + " " + version)) {
        cases.add(
            new InteropCase(
                peer, "mesh", "gossip-" + version, () -> mesh(peer, version, messages)));
      }
    }
    if (!peer.equals("rust")) {
      cases.add(new InteropCase(peer, "we-dial", "gossip-px", () -> foreignPeerExchange(peer)));
      cases.add(new InteropCase(peer, "they-dial", "gossip-px", () -> kaikuPeerExchange(peer)));
    }
    if (peer.equals("go")) {
      cases.add(
          new InteropCase(peer, "we-dial", "gossip-parts", GossipVersionCases::partialMessages));
    }
    return cases;
  }

  /** Connects two Kaiku peers and two foreign peers in a full mesh. */
  private static String mesh(String language, String version, int messages) {
    try (var first = startForeign(language, version);
        var second = startForeign(language, version, "--seed", first.address());
        Peer one = startKaiku("", first.address(), second.address());
        Peer other = startKaiku("", first.address(), second.address(), addressOf(one))) {
      List<PeerProcess> foreign = List.of(first, second);
      // Stay in the mesh after the last event. Outside it, a peer that delivered no event first has
      // a score of zero, which the router does not list.
      var unused = List.of(one.topic(TOPIC).join(), other.topic(TOPIC).join());
      var received =
          Stream.of(one, other)
              .map(
                  peer ->
                      peer.topic(TOPIC)
                          .source(Buffer.spilling())
                          .map(message -> ((TopicMessage) message).data().utf8().strip())
                          .idleTimeout(PeerProcess.TIMEOUT)
                          .take(2L * messages)
                          .runWith(Sink.seq(), peer.system())
                          .toCompletableFuture())
              .toList();
      foreign.forEach(
          peer -> GossipCases.awaitMesh(peer, one.id().toString(), other.id().toString()));
      one.topic(TOPIC).ready(3, PeerProcess.TIMEOUT).toCompletableFuture().join();
      for (int sent = 0; sent < messages; sent += BATCH) {
        List<Integer> numbers =
            IntStream.range(sent, Math.min(messages, sent + BATCH)).boxed().toList();
        numbers.forEach(i -> first.command("publish " + TOPIC + " theirs-" + i + PADDING + "."));
        one.topic(TOPIC)
            .publishAll(numbers.stream().map(i -> Bytes.utf8("ours-" + i + PADDING)).toList())
            .toCompletableFuture()
            .join();
        second.awaitCount("events", 2 * (numbers.getLast() + 1), is("message"));
      }
      first.awaitCount("events", messages, is("message"));
      received.forEach(events -> requireOnce(events.join()));
      for (PeerProcess peer : foreign) {
        requireOnce(
            peer.events(is("message")).stream().map(event -> event.path("data").asText()).toList());
        publishUntilCredited(one, peer);
        require(
            peer.events(
                    is("score")
                        .and(about(one).or(about(other)))
                        .and(event -> event.path("score").asDouble() < 0))
                .isEmpty(),
            "a foreign peer gave a Kaiku peer a negative score");
      }
      Stream.of(one, other).forEach(peer -> awaitScores(peer, foreign));
      require(
          Stream.of(one, other)
              .flatMap(peer -> peer.router().scores().values().stream())
              .allMatch(score -> score.total() >= 0),
          "a Kaiku peer gave another peer a negative score");
      String result = messages + " events per publisher, delivered once; no score below zero";
      if (!language.equals("go")) {
        return result;
      }
      boolean sentIDontWant = !second.events(is("idontwant").and(about(other))).isEmpty();
      boolean extended = !second.events(is("extension").and(about(other))).isEmpty();
      require(
          sentIDontWant == (version.compareTo("1.2") >= 0) && extended == version.equals("1.3"),
          "IDONTWANT: " + sentIDontWant + ", test extension: " + extended);
      return result + (sentIDontWant ? "; IDONTWANT" : "") + (extended ? "; test extension" : "");
    }
  }

  /**
   * A foreign peer with an empty mesh prunes a Kaiku peer and suggests another peer (peer
   * exchange).
   */
  private static String foreignPeerExchange(String language) {
    try (var seed = startForeign(language, "1.1", "--mesh", "off");
        var suggested = startForeign(language, "1.1", "--seed", seed.address())) {
      seed.await("a subscriber", is("subscribed"));
      seed.await("its record", is("identified"));
      try (Peer kaiku = startKaiku("", seed.address())) {
        var unused = kaiku.topic(TOPIC).join();
        GossipCases.awaitMesh(suggested, kaiku.id().toString());
        require(
            hasDialed(kaiku, suggested),
            "the suggested peer dialed Kaiku, so Kaiku did not use the peers in the PRUNE");
      }
    }
    return "Kaiku joined the mesh of the peer suggested in a foreign PRUNE";
  }

  /** Scores are published at a heartbeat, and the first one may come after the last event. */
  private static void awaitScores(Peer kaiku, List<PeerProcess> foreign) {
    var wanted = foreign.stream().map(PeerProcess::peerId).toList();
    Source.tick(Duration.ZERO, Duration.ofMillis(50), kaiku.router())
        .map(router -> router.scores().keySet().stream().map(Object::toString).toList())
        .filter(scored -> scored.containsAll(wanted))
        .takeWithin(PeerProcess.TIMEOUT)
        .runWith(Sink.headOption(), kaiku.system())
        .thenAccept(
            found -> require(found.isPresent(), "Kaiku has no score for one of the foreign peers"))
        .toCompletableFuture()
        .join();
  }

  /**
   * Publishes single events until a foreign peer has a positive score for the publisher. Only first
   * deliveries count, and a whole burst may reach that peer sooner through another one.
   */
  private static void publishUntilCredited(Peer kaiku, PeerProcess foreign) {
    Predicate<JsonNode> credited =
        is("score").and(about(kaiku)).and(event -> event.path("score").asDouble() > 0);
    Source.tick(Duration.ZERO, Duration.ofMillis(100), foreign.peerId())
        .takeWhile(id -> foreign.events(credited).isEmpty())
        .zipWithIndex()
        .mapAsync(
            1,
            tick ->
                kaiku
                    .topic(TOPIC)
                    .publish(Bytes.utf8("single-" + tick.second() + "-for-" + tick.first())))
        .takeWithin(PeerProcess.TIMEOUT)
        .run(kaiku.system())
        .toCompletableFuture()
        .join();
    require(!foreign.events(credited).isEmpty(), "a foreign peer gave Kaiku no positive score");
  }

  private static boolean hasDialed(Peer kaiku, PeerProcess foreign) {
    return kaiku.peers().toCompletableFuture().join().stream()
        .filter(peer -> peer.id().toString().equals(foreign.peerId()))
        .flatMap(peer -> peer.connections().stream())
        .anyMatch(RemotePeer.Link::outbound);
  }

  private static String kaikuPeerExchange(String language) {
    try (Peer seed =
        startKaiku(
            "kaiku.gossipsub.mesh { d = 0, d-low = 0, d-high = 0, d-score = 0, d-out = 0 }")) {
      var unused = seed.topic(TOPIC).join();
      try (var suggested = startForeign(language, "1.1", "--seed", addressOf(seed))) {
        suggested.await("Kaiku's subscription", is("subscribed"));
        try (var late = startForeign(language, "1.1", "--seed", addressOf(seed))) {
          GossipCases.awaitMesh(late, suggested.peerId());
        }
      }
    }
    return "the foreign peer joined the mesh of the peer suggested in Kaiku's PRUNE";
  }

  private static String partialMessages() {
    try (var foreign = startForeign("go", "1.3", "--topic", "parts");
        Peer kaiku = startKaiku("", foreign.address())) {
      var echoed =
          new CompletableFuture<Parts.Part>()
              .orTimeout(PeerProcess.TIMEOUT.toSeconds(), TimeUnit.SECONDS);
      Topic topic = kaiku.topic("parts");
      Parts parts = topic.exchangeParts((from, part) -> echoed.complete(part));
      topic.ready(1, PeerProcess.TIMEOUT).toCompletableFuture().join();
      var part =
          new Parts.Part(Bytes.utf8("block 7"), Bytes.utf8("cell 3"), Bytes.utf8("00010000"));
      require(
          parts.send(parts.peers().getFirst(), part) && echoed.join().equals(part),
          "the partial message was not sent or was echoed incorrectly");
    }
    return "a partial message was echoed";
  }

  private static PeerProcess startForeign(String language, String version, String... options) {
    return PeerProcess.foreignListener(
        language, PeerProcess.join(List.of("--topic", TOPIC, "--gossip", version), options));
  }

  private static Peer startKaiku(String settings, String... seeds) {
    return Peer.builder().config(settings).listen(PeerProcess.LOCAL).seeds(seeds).startBlocking();
  }

  private static String addressOf(Peer peer) {
    return peer.addresses().getFirst().toString();
  }

  private static Predicate<JsonNode> about(Peer peer) {
    return event -> event.path("peerId").asText().equals(peer.id().toString());
  }

  private static void requireOnce(List<String> events) {
    require(Set.copyOf(events).size() == events.size(), "an event was handled twice");
  }

  private static void require(boolean condition, String message) {
    if (!condition) {
      throw new InteropException(message);
    }
  }
}
