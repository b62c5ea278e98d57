package io.kaiku.node.guide;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.machine.Out;
import io.kaiku.node.guide.Census.Count;
import io.kaiku.node.guide.Census.Counted;
import io.kaiku.node.guide.Census.Exchange;
import io.kaiku.node.testing.Keys;
import io.kaiku.node.testing.PeerFixture;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.Topology;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class CensusTest {
  @Test
  void countsAThousandSimulatedPeers() {
    List<Integer> counted = new ArrayList<>();
    SimNetwork<Count, Exchange, Void, Counted> network =
        SimNetwork.seeded(1, (self, random) -> new Census(self));
    network.watch(
        (peer, in, out, nowMs) -> {
          for (Out<Exchange, Void, Counted> effect : out) {
            if (effect instanceof Out.Emit<Exchange, Void, Counted>(Counted(int peers))) {
              counted.add(peers);
            }
          }
        });
    network.add(1_000).wire(Topology.randomRegular(4));

    network.command(network.peer(0), new Count());
    network.runForMs(60_000);

    assertThat(counted).containsExactly(1_000);
  }

  @Test
  void countsRealPeers() throws InterruptedException {
    BlockingQueue<Integer> counted = new LinkedBlockingQueue<>();
    CensusModule census = new CensusModule(counted::add);
    try (PeerFixture peers = new PeerFixture("kaiku.node.identify-timeout = 20ms")) {
      var alice = peers.start(Keys.of(1), census);
      var bob = peers.start(Keys.of(2), new CensusModule(peersFound -> {}));
      var carol = peers.start(Keys.of(3), new CensusModule(peersFound -> {}));
      PeerFixture.connect(alice, bob);
      PeerFixture.connect(alice, carol);

      int found = 1;
      while (found < 3) {
        alice.protocol(census).tell(new Count());
        found = counted.poll(1, TimeUnit.MINUTES);
      }

      assertThat(found).isEqualTo(3);
    }
  }
}
