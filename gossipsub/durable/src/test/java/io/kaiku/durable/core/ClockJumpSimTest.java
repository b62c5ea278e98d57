package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ClockJumpSimTest {
  private static final long YEAR_MS = 365 * 86_400_000L;
  private static final long AGE_MS = 40_000;

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void aJumpOfAllClocksDeletesNothing(int keepers) {
    var world = new DurableWorld(1, keepers);
    SimPublisher publisher = world.addPublisher();
    world.publishFor(1_000).settle();

    setClocks(world, YEAR_MS).run(11_000);
    restart(setClocks(world, 0)).run(3_000).publishFor(1_000).settle();

    assertThat(publisher.unknown).isEmpty();
    assertThat(publisher.notStored).isEmpty();
    assertThat(world.keeper(0).warnings())
        .isNotEmpty()
        .allMatch(text -> text.contains("8760 hours ahead"));
    world.assertEachKeeperHasEverything();
  }

  @Test
  void startsWithAWrongClockDeleteNothing() {
    var world = new DurableWorld(1, 1);
    world.addPublisher();
    world.publishFor(1_000).settle();

    for (int start = 0; start < 20; start++) {
      world.keeper(0).cutPower();
      restart(setClocks(world, world.random.nextLong(-YEAR_MS, YEAR_MS))).run(2_000);
    }

    setClocks(world, 0).assertEachKeeperHasEverything();
  }

  @Test
  void expiryCatchesUpAfterAnOutage() {
    DurableWorld world = worldWithShortRetention();
    world.addPublisher();
    world.publishFor(1_000).settle();
    SimKeeper keeper = world.keeper(0);
    keeper.kill();
    restart(world.run(AGE_MS));

    assertThat(
            world.runUntil(
                "the events have expired", () -> keeper.status().report().getHeld() == 0))
        .isBetween(AGE_MS / 4, AGE_MS / 2 + 2_000);
  }

  @Test
  void aClockThatStaysAheadIsFollowedAndSubscriptionsGoOn() {
    DurableWorld world = worldWithShortRetention();
    world.addPublisher();
    SimMember member = world.addMember();
    setClocks(world.run(1_000), YEAR_MS).run(2_000).publishFor(1_000).run(AGE_MS / 2);
    member.stop();
    restart(world).run(AGE_MS * 3 / 4);
    assertThat(world.keeper(0).status().report().getHeld()).isZero();

    member.start();
    assertThat(world.publishFor(1_000).settle()).matches(Verdict::isExactlyOnce);
  }

  @Test
  void aClockThatFallsBehindTheHorizonRefusesEventsThatWouldExpireAtOnce() {
    var world = new DurableWorld(1, 1);
    SimPublisher publisher = world.addPublisher();
    world.publishFor(1_000).settle();

    setClocks(world, -YEAR_MS).run(2_000).publishFor(1_000).run(1_000);
    setClocks(world, 0).run(2_000).publishFor(1_000).settle();

    assertThat(publisher.unknown).isEmpty();
    assertThat(publisher.notStored).isNotEmpty().allMatch(cause -> cause.contains("its clock"));
    world.assertEachKeeperHasEverything();
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void aStoredHorizonInTheFutureIsTakenBack(int keepers) {
    var world = new DurableWorld(1, keepers);
    Bytes horizon =
        Bytes.wrap(ByteBuffer.allocate(8).putLong(DurableWorld.EPOCH_MS + YEAR_MS).array());
    for (SimKeeper keeper : world.keepers) {
      keeper.restartAfter(store -> store.put(Bytes.wrap(new byte[] {2}), horizon));
    }
    SimPublisher publisher = world.run(30_000).addPublisher();
    world.publishFor(1_000).settle();

    assertThat(publisher.stored).isPositive();
    assertThat(world.keeper(0).warnings()).anyMatch(text -> text.contains("accepts events again"));
    world.assertEachKeeperHasEverything();
  }

  @Test
  void aKeeperWhoseClockWasAheadFromItsFirstStartRecoversWithItsConsumers() {
    var world = new DurableWorld(1, 1);
    world.keeper(0).wipe();
    SimMember member = restart(setClocks(world, YEAR_MS)).addMember();
    setClocks(world.run(2_000), 0).run(605_000);

    SimPublisher publisher = world.addPublisher();
    world.publishFor(1_000).settle();

    assertThat(member.handled).isNotEmpty().hasSize((int) publisher.stored);
  }

  private static DurableWorld worldWithShortRetention() {
    return new DurableWorld(
        1, 1, new Manifest.Retention(AGE_MS, Long.MAX_VALUE, false), Manifest.Access.OPEN);
  }

  private static DurableWorld setClocks(DurableWorld world, long errorMs) {
    world.keepers.forEach(keeper -> keeper.clockErrorMs = errorMs);
    return world;
  }

  private static DurableWorld restart(DurableWorld world) {
    world.keepers.forEach(keeper -> keeper.restart(keeper.manifest));
    return world;
  }
}
