package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.streams.testing.Poll;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class RelayedPingTest {
  @Test
  void aPeerBehindALimitedRelayAnswersPings() {
    try (Peer relay = Peer.builder().listen("127.0.0.1:0").relay(true).startBlocking();
        Peer bob = notListening().relays(relay.addresses().getFirst().toString()).startBlocking();
        Peer alice = notListening().startBlocking()) {
      Poll.until("bob has a reservation", () -> !bob.addresses().isEmpty());
      Poll.done(alice.connect(bob.addresses().getFirst()));
      List<PingResult> results = new CopyOnWriteArrayList<>();

      Poll.done(alice.ping(bob.id(), 3, Duration.ZERO, results::add));

      assertThat(results).hasSize(3).hasOnlyElementsOfType(PingResult.Pong.class);
      assertThat(Poll.done(alice.peers()))
          .filteredOn(peer -> peer.id().equals(bob.id()))
          .flatExtracting(RemotePeer::connections)
          .isNotEmpty()
          .allMatch(RemotePeer.Link::limited);
    }
  }

  /** A relayed connection is closed only when no substream is left on it. */
  @Test
  @Tag("system")
  void pingsMoveToADirectConnection() {
    try (Peer relay = Peer.builder().listen("127.0.0.1:0").relay(true).startBlocking();
        Peer bob = notListening().relays(relay.addresses().getFirst().toString()).startBlocking();
        Peer alice = Peer.builder().listen("127.0.0.1:0").startBlocking()) {
      Poll.until("bob has a reservation", () -> !bob.addresses().isEmpty());
      Poll.done(alice.connect(bob.addresses().getFirst()));
      List<PingResult> results = new CopyOnWriteArrayList<>();
      var unused = alice.ping(bob.id(), 10_000, Duration.ofMillis(100), results::add);
      Poll.until("a ping has finished", () -> !results.isEmpty());

      Poll.done(bob.connect(alice.addresses().getFirst().withoutPeerId()));

      Poll.until(
          "the relayed connection is closed",
          () ->
              Poll.done(alice.peers()).stream()
                  .flatMap(peer -> peer.connections().stream())
                  .noneMatch(RemotePeer.Link::limited));
      assertThat(results).hasOnlyElementsOfType(PingResult.Pong.class);
    }
  }

  private static PeerBuilder notListening() {
    return Peer.builder().config("kaiku.node.listen = []");
  }
}
