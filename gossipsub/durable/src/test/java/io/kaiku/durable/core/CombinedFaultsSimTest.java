package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import io.kaiku.simkit.Loss;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimDisk;
import java.util.List;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Three keepers, two publishers and three members under random combinations of faults. */
class CombinedFaultsSimTest {

  @Test
  void noAcknowledgedEventIsLost() {
    SeedRunner.each(6, seed -> new Run(seed).check());
  }

  @Test
  @Tag("long")
  void noAcknowledgedEventIsLostInManyRuns() {
    SeedRunner.each(Integer.getInteger("kaiku.sim.seeds", 200), seed -> new Run(seed).check());
  }

  private static final class Run {
    private final DurableWorld world;
    private final RandomGenerator random;

    /** The only keeper whose data is destroyed, so that one of two copies always survives. */
    private final SimKeeper victim;

    /** The only keeper whose clock is wrong. */
    private final SimKeeper skewed;

    private SimDisk backup;

    Run(long seed) {
      world = new DurableWorld(seed, 3);
      random = world.random;
      victim = any(world.keepers);
      skewed = any(world.keepers);
      backup = victim.disk.copy();
      world.addPublisher();
      world.addPublisher();
      for (int i = 0; i < 3; i++) {
        world.addMember(member -> member.isPoison = event -> event.number() % 97 == 0);
      }
    }

    void check() {
      world.publishFor(random.nextInt(12_000));
      for (int i = 0; i < 25; i++) {
        injectFault();
        world.publishFor(random.nextInt(10) == 0 ? random.nextInt(15_000) : random.nextInt(1_500));
        if (random.nextInt(3) == 0) {
          heal();
        }
      }
      heal();
      world.publishFor(3_000);
      scrub();

      Verdict verdict = world.settle();

      assertThat(verdict).matches(Verdict::isAtLeastOnce);
      assertThat(verdict.fenced()).as("overlapping leases").isZero();
      assertThat(verdict.acknowledged()).isPositive();
      assertThat(world.members).allMatch(member -> member.failure.isEmpty());
      world.assertEachKeeperHasEverything();
    }

    private void injectFault() {
      SimKeeper keeper = any(world.keepers);
      SimProcess<?, ?, ?> process = any(world.processes);
      switch (random.nextInt(18)) {
        case 0 -> process.kill();
        case 1 -> keeper.cutPower();
        case 2 -> world.keepers.forEach(SimKeeper::cutPower);
        case 3 ->
            world.processes.stream()
                .filter(other -> other.dataCentre.equals(keeper.dataCentre))
                .forEach(SimProcess::kill);
        case 4 -> process.freeze();
        case 5 ->
            world.partition(
                world.processes.stream()
                    .filter(other -> random.nextBoolean())
                    .toArray(SimProcess<?, ?, ?>[]::new));
        case 6 ->
            process.mutedTo =
                world.processes.stream()
                        .filter(other -> random.nextBoolean())
                        .map(other -> other.id)
                        .toList()
                    ::contains;
        case 7 -> world.net.loss((message, own) -> own.nextInt(5) == 0);
        case 8 ->
            (process instanceof SimKeeper ? skewed : process).clockErrorMs =
                random.nextLong(-30, 30) * 86_400_000;
        case 9 -> keeper.disk.crashAfter(random.nextInt(20));
        case 10 -> keeper.disk.failSyncAfter(random.nextInt(5));
        case 11 -> keeper.disk.capacity(keeper.disk.used() + random.nextInt(4_000));
        case 12 -> keeper.syncMs = random.nextInt(3_000);
        case 13 -> victim.wipe();
        case 14 -> backup = victim.disk.copy();
        case 15 -> {
          victim.kill();
          victim.disk = backup.copy();
        }
        case 16 -> victim.disk.flipBit();
        default -> {
          victim.kill();
          victim.disk.truncateRandomFile();
        }
      }
    }

    private void heal() {
      world.net.heal();
      world.net.loss(Loss.none());
      for (SimKeeper keeper : world.keepers) {
        keeper.syncMs = 2;
        keeper.disk.capacity(Long.MAX_VALUE);
        keeper.disk.crashAfter(Integer.MAX_VALUE);
        keeper.disk.failSyncAfter(Integer.MAX_VALUE);
        keeper.disk.mode(SimDisk.Mode.HEALTHY);
        if (keeper.events.stream().anyMatch(KeeperEvent.Failed.class::isInstance)) {
          keeper.kill();
        }
        keeper.events.clear();
      }
      for (SimProcess<?, ?, ?> process : world.processes) {
        process.mutedTo = peer -> false;
        process.clockErrorMs = random.nextBoolean() ? 0 : process.clockErrorMs;
        process.thaw();
        start(process);
      }
    }

    /** A store whose format markers are both destroyed does not open, and the operator wipes it. */
    private void start(SimProcess<?, ?, ?> process) {
      try {
        process.start();
      } catch (StoreException.Failed e) {
        assertThat(process).as(e.getMessage()).isSameAs(victim);
        victim.wipe();
        victim.start();
      }
    }

    /** Waits for two passes of the slowest scrub. */
    private void scrub() {
      world.runUntil(
          "the victim has caught up",
          () -> victim.status().upToDate() && victim.status().behind() == 0);
      world.run(victim.status().bytes() / 2);
    }

    private <T> T any(List<T> choices) {
      return choices.get(random.nextInt(choices.size()));
    }
  }
}
