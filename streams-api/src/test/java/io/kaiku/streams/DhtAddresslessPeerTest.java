package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

class DhtAddresslessPeerTest {
  @Test
  void aServerDoesNotListAConnectedPeerWithoutAddresses() {
    try (Peer server = Peer.builder().listen("127.0.0.1:0").dhtServer().startBlocking();
        Peer hidden = client(server);
        Peer seeker = client(server)) {
      Wait.value(hidden.seeded());
      List<Dht.Step> steps = new CopyOnWriteArrayList<>();

      Wait.value(seeker.dht().watchedBy(steps::add).nearest(hidden.id().bytes()));

      assertThat(steps).contains(new Dht.Step(server.id(), Dht.Step.What.ANSWERED, 0));
    }
  }

  private static Peer client(Peer server) {
    return Peer.builder()
        .config("kaiku.node.listen = []")
        .dhtClient()
        .seeds(server.addresses().getFirst().toString())
        .startBlocking();
  }
}
