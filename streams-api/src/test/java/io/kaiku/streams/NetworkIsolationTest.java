package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Peers with different network names reject each other in either direction, and both report it. */
@ResourceLock(CapturedLog.LOCK)
class NetworkIsolationTest {

  @AutoClose("terminate")
  private static ActorSystem<Void> system;

  @BeforeAll
  static void start() {
    system = ActorSystem.create(Behaviors.empty(), "networks");
  }

  @ParameterizedTest
  @ValueSource(strings = {"127.0.0.1:0", "/memory/0"})
  void peersOfDifferentNetworksRejectEachOther(String listen) {
    try (CapturedLog logged = new CapturedLog();
        Peer production = peer(listen).network("production").startBlocking();
        Peer staging = peer(listen).network("staging").startBlocking()) {
      var address = production.addresses().getFirst().withoutPeerId();

      assertThatThrownBy(() -> Wait.value(staging.connect(address)))
          .cause()
          .isInstanceOf(KaikuException.Unreachable.class)
          .hasMessageContaining(
              "the remote peer belongs to network production, but this peer belongs to staging")
          .hasMessageContaining("; check the seeds and the network name");
      logged.awaitLine(
          staging.id().toString(),
          "belongs to network staging, but this peer belongs to production");
      assertThat(Wait.value(production.peers())).noneMatch(RemotePeer::connected);
    }
  }

  @Test
  void seedOfAnotherNetworkIsLogged() {
    try (CapturedLog logged = new CapturedLog();
        Peer production = peer("127.0.0.1:0").network("production").startBlocking();
        Peer staging =
            peer("127.0.0.1:0")
                .network("staging")
                .seeds(production.addresses().getFirst().toString())
                .startBlocking()) {
      logged.awaitLine(
          "seed " + production.addresses().getFirst(), "belongs to network production");
      assertThatThrownBy(() -> Wait.value(staging.seeded()))
          .cause()
          .hasMessageContaining("belongs to network production, but this peer belongs to staging");
    }
  }

  @Test
  void anOpenNetworkAcceptsAPeerWithoutANetworkName() {
    try (Peer production = peer("127.0.0.1:0").network("production").open().startBlocking();
        Peer member = peer("127.0.0.1:0").network("production").open().startBlocking();
        Peer nameless = peer("127.0.0.1:0").open().startBlocking()) {
      var address = production.addresses().getFirst();
      assertThat(Wait.value(member.connect(address))).isNotNull();
      assertThat(Wait.value(nameless.connect(address))).isNotNull();
      assertThat(Wait.value(production.connect(nameless.addresses().getFirst()))).isNotNull();
    }
  }

  private static PeerBuilder peer(String listen) {
    return Peer.builder().system(system).listen(listen);
  }
}
