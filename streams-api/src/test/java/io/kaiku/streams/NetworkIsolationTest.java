package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.streams.testing.CapturedLog;
import io.kaiku.streams.testing.Poll;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Networks keep apart, whoever dials whom, and both sides say so. */
@ResourceLock(CapturedLog.LOCK)
class NetworkIsolationTest {

  private static ActorSystem<Void> system;

  @BeforeAll
  static void start() {
    system = ActorSystem.create(Behaviors.empty(), "networks");
  }

  @AfterAll
  static void stop() {
    system.terminate();
  }

  @ParameterizedTest
  @ValueSource(strings = {"127.0.0.1:0", "/memory/0"})
  void anotherNetworkIsRefusedByBothSides(String listen) {
    try (CapturedLog logged = new CapturedLog();
        Peer production = peer(listen).network("production").startBlocking();
        Peer staging = peer(listen).network("staging").startBlocking()) {
      var there = production.addresses().getFirst().withoutPeerId();

      assertThatThrownBy(() -> Poll.done(staging.connect(there)))
          .cause()
          .isInstanceOf(KaikuException.Unreachable.class)
          .hasMessageContaining("the peer there is of network production, this one of staging")
          .hasMessageContaining("; check the seeds and the network name");
      logged.has(staging.id().toString(), "of network staging, this one of production");
      assertThat(Poll.done(production.peers())).noneMatch(RemotePeer::connected);
    }
  }

  @Test
  void aSeedOfAnotherNetworkIsWarnedOf() {
    try (CapturedLog logged = new CapturedLog();
        Peer production = peer("127.0.0.1:0").network("production").startBlocking();
        Peer staging =
            peer("127.0.0.1:0")
                .network("staging")
                .seeds(production.addresses().getFirst().toString())
                .startBlocking()) {
      logged.has("seed " + production.addresses().getFirst(), "of network production");
      assertThatThrownBy(() -> Poll.done(staging.seeded()))
          .cause()
          .hasMessageContaining("of network production, this one of staging");
    }
  }

  @Test
  void whoNamesNoNetworkIsOfEveryOne() {
    try (Peer production = peer("127.0.0.1:0").network("production").startBlocking();
        Peer member = peer("127.0.0.1:0").network("production").startBlocking();
        Peer nameless = peer("127.0.0.1:0").startBlocking()) {
      var there = production.addresses().getFirst();
      assertThat(Poll.done(member.connect(there))).isNotNull();
      assertThat(Poll.done(nameless.connect(there))).isNotNull();
      assertThat(Poll.done(production.connect(nameless.addresses().getFirst()))).isNotNull();
    }
  }

  private static PeerBuilder peer(String listen) {
    return Peer.builder().system(system).listen(listen);
  }
}
