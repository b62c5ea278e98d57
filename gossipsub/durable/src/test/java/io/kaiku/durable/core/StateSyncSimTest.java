package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.DurableMessage;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Checks what waits for the sync of a consumer's lease or commit, and what does not. */
class StateSyncSimTest {
  private final DurableWorld world = DurableWorld.ordered(1, 1);
  private final SimKeeper keeper = world.keeper(0);
  private final SimPublisher publisher = world.addPublisher();
  private int grants;

  @BeforeEach
  void start() {
    world.net.latency((from, to, random) -> 1);
    world.addMember();
    publisher.publish(1);
    world.run(2_000);
    keeper.tamper =
        message -> {
          grants += message instanceof DurableMessage.Grant ? 1 : 0;
          return message;
        };
    keeper.disk.delayBackgroundSyncs(Integer.MAX_VALUE);
    publisher.publish(1);
    for (int ms = 0; ms < 2_000 && !isSyncing(); ms++) {
      world.run(1);
    }
    assertThat(isSyncing()).isTrue();
    grants = 0;
  }

  private boolean isSyncing() {
    return keeper.store.topic(DurableWorld.TOPIC).isSyncingState();
  }

  @Test
  void aGrantWaitsForTheSyncAndTheKeeperBlocksIfThatTakesLong() {
    world.run(400);
    assertThat(grants).isZero();

    world.run(400);
    assertThat(grants).isPositive();
  }

  @Test
  void aCommitThatArrivesDuringASyncWaitsForTheNextOne() {
    publisher.publish(1);
    world.run(300);

    keeper.disk.delayBackgroundSyncs(1);
    for (int ms = 0; ms < 150 && grants == 0; ms++) {
      world.run(1);
    }
    assertThat(grants).isOne();

    world.run(10);
    assertThat(grants).isGreaterThan(1);
  }

  @Test
  void eventsAreAcknowledgedMeanwhile() {
    publisher.publish(1);
    world.run(30);

    assertThat(publisher.open).isEmpty();
  }

  @Test
  void aFailedSyncGrantsNothing() {
    keeper.disk.failSyncAfter(0);
    keeper.disk.delayBackgroundSyncs(0);
    world.run(2_000);

    assertThat(grants).isZero();
  }
}
