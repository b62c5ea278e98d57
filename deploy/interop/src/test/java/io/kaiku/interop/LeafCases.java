package io.kaiku.interop;

import static io.kaiku.interop.PeerProcess.is;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.leaf.Leaf;
import io.kaiku.streams.Peer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Tests that a foreign subscriber, which verifies each signature, accepts the events of a leaf. */
final class LeafCases {
  private static final String TOPIC = "readings";
  private static final int STARTS = 2;
  private static final int EVENTS_PER_START = 10;

  private LeafCases() {}

  static String toSubscriber(String language) {
    try (Peer server = Peer.builder().listen(PeerProcess.LOCAL).uplinkRelay(true).startBlocking();
        var subscriber =
            PeerProcess.foreignListener(
                language, "--topic", TOPIC, "--policy", "sign", "--seed", addressOf(server))) {
      server.topic(TOPIC).ready(1, PeerProcess.TIMEOUT).toCompletableFuture().join();
      String leaf = publish(addressOf(server));
      int count = STARTS * EVENTS_PER_START;
      Set<String> received =
          subscriber.awaitCount("an event of the leaf", count, is("message")).stream()
              .map(LeafCases::describe)
              .collect(Collectors.toSet());
      if (!received.equals(
          IntStream.range(0, count).mapToObj(at -> leaf + " " + at).collect(Collectors.toSet()))) {
        throw subscriber.failed("has received " + received);
      }
      return count + " events from " + STARTS + " starts of a leaf, verified as that leaf's";
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns the PeerId of the leaf. */
  private static String publish(String server) throws IOException {
    Path directory = Files.createTempDirectory("kaiku-leaf");
    try {
      String id = "";
      for (int start = 0; start < STARTS; start++) {
        try (Leaf leaf = Leaf.builder(directory).gateways(server).open()) {
          for (int at = 0; at < EVENTS_PER_START; at++) {
            leaf.publish(TOPIC, String.valueOf(start * EVENTS_PER_START + at));
          }
          leaf.sync();
          id = leaf.id().toString();
        }
      }
      return id;
    } finally {
      try (Stream<Path> paths = Files.walk(directory)) {
        for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
          Files.delete(path);
        }
      }
    }
  }

  private static String describe(JsonNode message) {
    return message.path("from").asText() + " " + message.path("data").asText();
  }

  private static String addressOf(Peer peer) {
    return peer.addresses().getFirst().toString();
  }
}
