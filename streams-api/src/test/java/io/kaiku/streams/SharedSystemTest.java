package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;

import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.Test;

class SharedSystemTest {
  @Test
  void eachPeerRunsInItsOwnSystemWhenTwoSystemsHaveTheSameName() {
    ActorSystem<Void> first = ActorSystem.create(Behaviors.empty(), "same-name");
    ActorSystem<Void> second = ActorSystem.create(Behaviors.empty(), "same-name");
    try (Peer one = Peer.builder().system(first).listen().startBlocking();
        Peer other = Peer.builder().system(second).listen().startBlocking()) {
      assertThat(one.system()).isSameAs(first);
      assertThat(other.system()).isSameAs(second);
    } finally {
      first.terminate();
      second.terminate();
    }
  }
}
