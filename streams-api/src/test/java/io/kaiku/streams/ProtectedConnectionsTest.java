package io.kaiku.streams;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.hostile.harness.HostilePeer;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Connection pruning on a peer that is above its high watermark. */
class ProtectedConnectionsTest {
  @AutoClose("terminate")
  private static ActorSystem<Void> system;

  @BeforeAll
  static void start() {
    system = ActorSystem.create(Behaviors.empty(), "crowd");
  }

  @Test
  void pruningSparesSeedsMeshPeersAndProtectedPeers() throws IOException {
    try (Peer seed = peer("").startBlocking();
        Peer crowded =
            peer("kaiku.swarm.connections { low = 2, high = 5, grace = 0s, prune-interval = 100ms"
                    + " }")
                .seeds(seed.addresses().getFirst().toString())
                .startBlocking();
        HostilePeer first = HostilePeer.dial(crowded.addresses().getFirst());
        HostilePeer second = HostilePeer.dial(crowded.addresses().getFirst());
        Peer member = peer("").startBlocking();
        Peer protectedPeer = peer("").startBlocking()) {
      Wait.value(crowded.seeded());
      crowded.protect(protectedPeer.id());
      crowded.protect(protectedPeer.id()).close();
      Wait.value(protectedPeer.connect(crowded.addresses().getFirst()));
      Wait.value(member.connect(crowded.addresses().getFirst()));
      for (Peer peer : new Peer[] {crowded, member}) {
        peer.topic("t").join();
      }
      Wait.until(
          "the mesh has formed", () -> crowded.topic("t").peers().mesh().contains(member.id()));

      try (HostilePeer last = HostilePeer.dial(crowded.addresses().getFirst())) {
        Set<PeerId> needed = Set.of(seed.id(), member.id(), protectedPeer.id());
        Wait.until("the other connections are pruned", () -> connected(crowded).equals(needed));
        for (HostilePeer unprotected : List.of(first, second, last)) {
          unprotected.awaitEnd();
        }
      }
    }
  }

  private static Set<PeerId> connected(Peer peer) {
    return Wait.value(peer.peers()).stream()
        .filter(RemotePeer::connected)
        .map(RemotePeer::id)
        .collect(Collectors.toSet());
  }

  private static PeerBuilder peer(String settings) {
    return Peer.builder().system(system).listen("127.0.0.1:0").config(settings);
  }
}
