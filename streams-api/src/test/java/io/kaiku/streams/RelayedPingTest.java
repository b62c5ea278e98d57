package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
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
      Wait.until("bob has a reservation", () -> !bob.addresses().isEmpty());
      Wait.value(alice.connect(bob.addresses().getFirst()));
      List<PingResult> results = new CopyOnWriteArrayList<>();

      Wait.value(alice.ping(bob.id(), 3, Duration.ZERO, results::add));

      assertThat(results).hasSize(3).hasOnlyElementsOfType(PingResult.Pong.class);
      assertThat(Wait.value(alice.peers()))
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
      Wait.until("bob has a reservation", () -> !bob.addresses().isEmpty());
      Wait.value(alice.connect(bob.addresses().getFirst()));
      List<PingResult> results = new CopyOnWriteArrayList<>();
      var unused = alice.ping(bob.id(), 10_000, Duration.ofMillis(100), results::add);
      Wait.until("a ping has finished", () -> !results.isEmpty());

      Wait.value(bob.connect(alice.addresses().getFirst().withoutPeerId()));

      Wait.until(
          "the relayed connection is closed",
          () ->
              Wait.value(alice.peers()).stream()
                  .flatMap(peer -> peer.connections().stream())
                  .noneMatch(RemotePeer.Link::limited));
      assertThat(results).hasOnlyElementsOfType(PingResult.Pong.class);
    }
  }

  private static PeerBuilder notListening() {
    return Peer.builder().config("kaiku.node.listen = []");
  }
}
