package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Kills and pauses that would take too long with real processes. */
class ProcessFaultsSimTest {
  private final DurableWorld world = new DurableWorld(1, 3);

  @BeforeEach
  void startClients() {
    for (int i = 0; i < 2; i++) {
      world.addPublisher();
      world.addMember();
    }
    world.run(Leases.DURATION_MS).publishFor(2_000);
  }

  @Test
  @Tag("long")
  void aKillEveryTenSecondsForTenMinutesLosesNothing() {
    for (int i = 0; i < 60; i++) {
      SimProcess<?, ?, ?> victim =
          world.processes.get(world.random.nextInt(world.processes.size()));
      world.publishers.forEach(publisher -> publisher.publish(10));
      world.run(world.random.nextInt(200));
      victim.kill();
      world.publishFor(1_000);
      victim.start();
      world.publishFor(1_000).run(4_000);
      assertThat(world.keepers)
          .allMatch(
              keeper ->
                  keeper.status().report().getUpToDate()
                      && keeper.status().report().getBehind() == 0);
      world.run(4_000);
    }
    assertThat(world.settle()).matches(verdict -> verdict.isAtLeastOnce() && verdict.fenced() == 0);
    world.assertEachKeeperHasEverything();
  }

  @ParameterizedTest
  @ValueSource(longs = {5_000, 60_000, 600_000})
  void aFrozenDataCentreStopsNoOtherAndDoesNotActOnItsOldView(long frozenMs) {
    List<SimProcess<?, ?, ?>> frozen =
        List.of(world.keeper(0), world.publishers.getFirst(), world.members.getFirst());
    SimPublisher running = world.publishers.getLast();
    long stored = running.stored;
    int handled = world.members.getLast().handled.size();
    frozen.forEach(SimProcess::freeze);
    world.publishFor(2_000).run(frozenMs - 4_000).publishFor(2_000);
    assertThat(running.stored).isGreaterThan(stored);
    assertThat(world.members.getLast().handled).hasSizeGreaterThan(handled);
    frozen.forEach(SimProcess::thaw);
    assertThat(world.publishFor(2_000).settle())
        .matches(verdict -> verdict.isAtLeastOnce() && verdict.fenced() == 0);
    assertThat(running.notStored).isEmpty();
    assertThat(running.unknown).isEmpty();
    world.assertEachKeeperHasEverything();
  }

  @Test
  void aPauseOfThreeSecondsFailsNoPublishAndRepeatsNoEvent() {
    for (SimProcess<?, ?, ?> process : world.processes) {
      process.freeze();
      world.publishFor(3_000);
      process.thaw();
      world.publishFor(1_000);
    }
    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
    assertThat(world.publishers)
        .allMatch(publisher -> publisher.notStored.isEmpty() && publisher.unknown.isEmpty());
    assertThat(world.keepers)
        .allMatch(
            keeper -> keeper.status().report().getSubscriptionsList().getFirst().getMembers() == 2);
  }
}
