package io.kaiku.gossipsub.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Runs the sealing rule with the real routers of three data centres. */
class SealingSimTest {
  private final StreamNetwork world = StreamNetwork.dataCentres(1);
  private final StreamPeer publisher = world.peer(0);

  /** Publishes for 100 ms, and returns the number of batches that this has sealed. */
  private int publish(int eventsPerMs) {
    int before = publisher.sealedBatches;
    for (int ms = 0; ms < 100; ms++) {
      IntStream.range(0, eventsPerMs).forEach(event -> publisher.offer());
      world.poke(0);
      world.run(1);
    }
    return publisher.sealedBatches - before;
  }

  @Test
  void batchesGrowWhileALinkIsFullAndEveryEventArrivesInOrder() {
    publisher.network.ackTimeoutMs = 80;
    world.lose(0.01);
    assertThat(publish(3)).isBetween(100, 101);

    publisher.network.busy.add(world.peer(1).id);
    assertThat(publish(3)).isOne();

    publisher.network.busy.clear();
    assertThat(publish(0)).isOne();
    world.run(5_000).assertComplete();
    assertThat(world.peer(8).received).isEqualTo(600);
  }
}
