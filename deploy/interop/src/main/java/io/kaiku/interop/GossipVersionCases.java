package io.kaiku.interop;

import static io.kaiku.interop.PeerProcess.is;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.Peer;
import io.kaiku.streams.RemotePeer;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Overflow;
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
 * Each version of gossipsub with all that it has, and with scores on both sides. Ours are peers in
 * this process, so that their scores can be read.
 */
final class GossipVersionCases {
  private static final String TOPIC = "interop";

  /** Large enough for IDONTWANT. */
  private static final String PADDING = " ".repeat(1_100);

  private static final int BATCH = 100;

  private GossipVersionCases() {}

  /** rust-libp2p cannot be held to 1.2, and exchanges no signed records; js-libp2p has no 1.3. */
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
      cases.add(new InteropCase(peer, "we-dial", "gossip-px", () -> theyIntroduce(peer)));
      cases.add(new InteropCase(peer, "they-dial", "gossip-px", () -> weIntroduce(peer)));
    }
    if (peer.equals("go")) {
      cases.add(new InteropCase(peer, "we-dial", "gossip-parts", GossipVersionCases::parts));
    }
    return cases;
  }

  /** Two of ours and two of theirs, each connected with each. */
  private static String mesh(String language, String version, int messages) {
    try (var first = theirs(language, version);
        var second = theirs(language, version, "--seed", first.address());
        Peer one = ours("", first.address(), second.address());
        Peer other = ours("", first.address(), second.address(), addressOf(one))) {
      List<PeerProcess> foreign = List.of(first, second);
      var heard =
          Stream.of(one, other)
              .map(
                  peer ->
                      peer.topic(TOPIC)
                          .source(Buffer.of(Overflow.BACKPRESSURE))
                          .map(message -> ((TopicMessage) message).data().utf8().strip())
                          .idleTimeout(PeerProcess.PATIENCE)
                          .take(2L * messages)
                          .runWith(Sink.seq(), peer.system())
                          .toCompletableFuture())
              .toList();
      foreign.forEach(
          peer -> GossipCases.awaitMesh(peer, one.id().toString(), other.id().toString()));
      one.topic(TOPIC).ready(3, PeerProcess.PATIENCE).toCompletableFuture().join();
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
      heard.forEach(events -> requireOnce(events.join()));
      for (PeerProcess peer : foreign) {
        requireOnce(
            peer.events(is("message")).stream().map(event -> event.path("data").asText()).toList());
        peer.await(
            "a merit of ours",
            is("score")
                .and(about(one).or(about(other)))
                .and(event -> event.path("score").asDouble() > 0));
        require(
            peer.events(
                    is("score")
                        .and(about(one).or(about(other)))
                        .and(event -> event.path("score").asDouble() < 0))
                .isEmpty(),
            "they find fault with us");
      }
      Stream.of(one, other).forEach(peer -> awaitScores(peer, foreign));
      require(
          Stream.of(one, other)
              .flatMap(peer -> peer.router().scores().values().stream())
              .allMatch(score -> score.total() >= 0),
          "we find fault with them");
      String result = messages + " events of each, each once; no score below zero";
      if (!language.equals("go")) {
        return result;
      }
      boolean declined = !second.events(is("idontwant").and(about(other))).isEmpty();
      boolean extended = !second.events(is("extension").and(about(other))).isEmpty();
      require(
          declined == (version.compareTo("1.2") >= 0) && extended == version.equals("1.3"),
          "IDONTWANT: " + declined + ", test extension: " + extended);
      return result + (declined ? "; IDONTWANT" : "") + (extended ? "; test extension" : "");
    }
  }

  /** A peer of theirs without a mesh prunes us, and names another. */
  private static String theyIntroduce(String language) {
    try (var seed = theirs(language, "1.1", "--mesh", "off");
        var named = theirs(language, "1.1", "--seed", seed.address())) {
      seed.await("a subscriber", is("subscribed"));
      seed.await("its record", is("identified"));
      try (Peer us = ours("", seed.address())) {
        var unused = us.topic(TOPIC).join();
        GossipCases.awaitMesh(named, us.id().toString());
        require(hasDialed(us, named), "the named peer has dialed us; we have not used their PRUNE");
      }
    }
    return "we are in a mesh with the peer that their PRUNE has named";
  }

  /** Scores are published at a heartbeat, and the first one may come after the last event. */
  private static void awaitScores(Peer us, List<PeerProcess> foreign) {
    var wanted = foreign.stream().map(PeerProcess::peerId).toList();
    Source.tick(Duration.ZERO, Duration.ofMillis(50), us.router())
        .map(router -> router.scores().keySet().stream().map(Object::toString).toList())
        .filter(scored -> scored.containsAll(wanted))
        .takeWithin(PeerProcess.PATIENCE)
        .runWith(Sink.headOption(), us.system())
        .thenAccept(found -> require(found.isPresent(), "we have no score for one of their peers"))
        .toCompletableFuture()
        .join();
  }

  private static boolean hasDialed(Peer us, PeerProcess them) {
    return us.peers().toCompletableFuture().join().stream()
        .filter(peer -> peer.id().toString().equals(them.peerId()))
        .flatMap(peer -> peer.connections().stream())
        .anyMatch(RemotePeer.Link::outbound);
  }

  private static String weIntroduce(String language) {
    try (Peer seed =
        ours("kaiku.gossipsub.mesh { d = 0, d-low = 0, d-high = 0, d-score = 0, d-out = 0 }")) {
      var unused = seed.topic(TOPIC).join();
      try (var named = theirs(language, "1.1", "--seed", addressOf(seed))) {
        named.await("our subscription", is("subscribed"));
        try (var late = theirs(language, "1.1", "--seed", addressOf(seed))) {
          GossipCases.awaitMesh(late, named.peerId());
        }
      }
    }
    return "they are in a mesh with the peer that our PRUNE has named";
  }

  private static String parts() {
    try (var them = theirs("go", "1.3", "--topic", "parts");
        Peer us = ours("", them.address())) {
      var back =
          new CompletableFuture<Parts.Part>()
              .orTimeout(PeerProcess.PATIENCE.toSeconds(), TimeUnit.SECONDS);
      Topic topic = us.topic("parts");
      Parts parts = topic.exchangeParts((from, part) -> back.complete(part));
      topic.ready(1, PeerProcess.PATIENCE).toCompletableFuture().join();
      var part =
          new Parts.Part(Bytes.utf8("block 7"), Bytes.utf8("cell 3"), Bytes.utf8("00010000"));
      require(
          parts.send(parts.peers().getFirst(), part) && back.join().equals(part),
          "another part has come back");
    }
    return "a partial message there and back";
  }

  private static PeerProcess theirs(String language, String version, String... more) {
    return PeerProcess.foreignListener(
        language, PeerProcess.join(List.of("--topic", TOPIC, "--gossip", version), more));
  }

  private static Peer ours(String settings, String... seeds) {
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

  private static void require(boolean holds, String otherwise) {
    if (!holds) {
      throw new InteropException(otherwise);
    }
  }
}
