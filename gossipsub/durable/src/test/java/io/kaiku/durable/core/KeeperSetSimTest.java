package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Damage to keepers, and changes of their set. */
class KeeperSetSimTest {

  @Test
  void aDamagedMinorityIsRepairedAndDeletesNothing() {
    var world = new DurableWorld(1, 3);
    world.addPublisher();
    world.publishFor(5_000).settle();
    IntStream.range(0, 40).forEach(i -> world.keeper(0).disk.flipBit());
    world.run(20_000).settle();

    assertThat(world.keeper(0).events).hasAtLeastOneElementOfType(KeeperEvent.Damaged.class);
    // A flip may have hit the saved stable position, without which a keeper that runs alone holds
    // its last events back. Further events replace that record.
    world.publishFor(1_000).settle();
    world.assertEachKeeperHasEverything();
  }

  @Test
  void givingUpSparesEventsThatOtherKeepersHaveNotAnnouncedYet() {
    var world = new DurableWorld(1, 3);
    SimPublisher publisher = world.addPublisher();
    world.keeper(0).disk.capacity(world.publishFor(2_000).keeper(0).disk.used());
    publisher.paddingBytes = 10_000;
    for (int i = 0; i < 20; i++) {
      world.publishFor(200).keeper(0).giveUp();
    }
    world.keeper(0).disk.capacity(Long.MAX_VALUE);

    world.settle();
    world.assertEachKeeperHasEverything();
  }

  @Test
  void aKeeperCatchesUpOverALinkOnWhichAPageOutlastsTheTimeout() {
    var world = new DurableWorld(1, 3);
    SimPublisher publisher = world.addPublisher();
    world.keeper(2).kill();
    world.publishFor(2_000).settle();
    for (SimKeeper keeper : world.keepers) {
      keeper.delayMs =
          message -> message instanceof Page page && !page.batches().isEmpty() ? 8_000 : 0;
    }
    world.keeper(2).start();
    world.addMember();

    world.runUntil(
        "it has caught up", () -> world.keeper(2).status().report().getHeld() == publisher.stored);
    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
  }
}
