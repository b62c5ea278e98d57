package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.testing.LoadBalancer;
import java.io.IOException;
import java.util.List;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** Several peers behind one seed address. */
class LoadBalancedSeedTest {
  @AutoClose("terminate")
  private final ActorSystem<Void> system = ActorSystem.create(Behaviors.empty(), "balanced");

  @Test
  void clustersThatFormedSeparatelyMerge() throws IOException {
    try (LoadBalancer balancer = new LoadBalancer();
        Peer a = start();
        Peer b = start();
        Peer c = start();
        Peer d = start()) {
      balancer.routeTo(a);
      b.seeds(balancer.address());
      Wait.until("b is connected to a", () -> connected(b) == 1);

      balancer.routeTo(c);
      d.seeds(balancer.address());

      Wait.until(
          "all peers are connected",
          () -> List.of(a, b, c, d).stream().allMatch(peer -> connected(peer) == 3));
    }
  }

  @Test
  void probesThatReachAConnectedPeerAreClosed() throws IOException {
    try (LoadBalancer balancer = new LoadBalancer();
        Peer seed = start();
        Peer peer = start()) {
      balancer.routeTo(seed);
      peer.seeds(balancer.address());

      Wait.until(
          "only the first connection is left after three probes",
          () -> balancer.accepted.get() > 3 && balancer.open.get() == 1);

      assertThat(balancer.firstClosed).isFalse();
    }
  }

  private Peer start() {
    return Peer.builder()
        .system(system)
        .config("kaiku.streams.seed.check-interval = 100ms")
        .listen("127.0.0.1:0")
        .startBlocking();
  }

  private static long connected(Peer peer) {
    return Wait.value(peer.peers()).stream().filter(RemotePeer::connected).count();
  }
}
