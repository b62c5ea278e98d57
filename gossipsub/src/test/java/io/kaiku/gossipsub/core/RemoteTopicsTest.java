package io.kaiku.gossipsub.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimPeer;
import java.util.HashSet;
import java.util.Set;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class RemoteTopicsTest {
  private static final PeerLink LINK =
      new PeerLink(Direction.INBOUND, "/meshsub/1.1.0", false, Multiaddr.of("/memory/1"));

  private final NeighbourTable peers = new NeighbourTable();
  private final Neighbour one =
      peers.add(SimPeer.numbered(1), LINK, false, new PeerScorer.PeerStats());
  private final Neighbour two =
      peers.add(SimPeer.numbered(2), LINK, false, new PeerScorer.PeerStats());

  @Test
  void findsTheSubscribersOfATopic() {
    var topics = new RemoteTopics(100, 1 << 20, 7);
    topics.add(one, "a");
    topics.add(two, "a");
    topics.add(two, "a");
    topics.add(two, "b");
    topics.remove(two, "c");
    assertThat(peers.select(topics.subscribers("a", peers.all()), peer -> true))
        .containsExactly(one, two);
    assertThat(peers.select(topics.takeSubscribers("b", peers.all()), peer -> true))
        .containsExactly(two);
    assertThat(topics.subscribers("b", peers.all()).isEmpty()).isTrue();
    topics.removePeer(one);
    assertThat(peers.select(topics.subscribers("a", peers.all()), peer -> true))
        .containsExactly(two);
    topics.remove(two, "a");
    assertThat(topics.bytes()).isZero();
  }

  @Test
  void limitsTopicsPerPeerAndReleasesThem() {
    var topics = new RemoteTopics(10_000, 1 << 20, 7);
    int accepted = 0;
    for (int i = 0; i < 100_000; i++) {
      accepted += topics.add(one, "topic " + i) ? 1 : 0;
    }
    assertThat(accepted).isEqualTo(10_000);
    assertThat(topics.bytes()).isLessThanOrEqualTo(21 * 10_000);
    topics.removePeer(one);
    assertThat(topics.bytes()).isZero();
  }

  @Test
  void everyPeerKeepsAHundredTopicsAtTheTotalLimit() {
    var topics = new RemoteTopics(10_000, 4_096, 7);
    for (int i = 0; i < 10_000; i++) {
      topics.add(one, "topic " + i);
    }
    int accepted = 0;
    for (int i = 0; i < 200; i++) {
      accepted += topics.add(two, "other " + i) ? 1 : 0;
    }
    assertThat(accepted).isEqualTo(100);
    assertThat(topics.bytes()).isLessThanOrEqualTo(2 * 4_096 + 21 * 100);
  }

  @Test
  void behavesLikeASet() {
    SeedRunner.each(
        50,
        seed -> {
          var random = new SplittableRandom(seed);
          var topics = new RemoteTopics(400, 1 << 20, seed);
          Set<String> model = new HashSet<>();
          for (int i = 0; i < 5_000; i++) {
            String topic = "topic " + random.nextInt(600);
            if (random.nextInt(4_000) > i) {
              boolean fits = model.contains(topic) || model.size() < 400;
              assertThat(topics.add(one, topic)).isEqualTo(fits);
              if (fits) {
                model.add(topic);
              }
            } else {
              topics.remove(one, topic);
              model.remove(topic);
            }
            String queried = "topic " + random.nextInt(600);
            assertThat(topics.subscribers(queried, peers.all()).get(one.index))
                .isEqualTo(model.contains(queried));
          }
          topics.removePeer(one);
          assertThat(topics.bytes()).isZero();
        });
  }
}
