package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.keeper.Keeper;
import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Changes;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.StreamState;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import io.kaiku.simkit.Loss;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimDisk;
import java.util.List;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Three or four keepers, two publishers and three members under random combinations of faults. */
class CombinedFaultsSimTest {

  @Test
  void noAcknowledgedEventIsLost() {
    SeedRunner.each(3, seed -> new Run(seed).check());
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
      world.keepers.stream()
          .filter(keeper -> keeper.status().version() < keeper.manifest.version())
          .forEach(SimKeeper::kill);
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
      switch (random.nextInt(22)) {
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
        case 17 -> any(world.members).maxHandlerMs = 30_000;
        case 18 -> keeper.tamper = Run::lieToReaders;
        case 19 -> addKeeper();
        case 20 -> any(world.publishers).paddingBytes = random.nextInt(1_500);
        default -> {
          victim.kill();
          victim.disk.truncateRandomFile();
        }
      }
    }

    /** Announces events that do not exist, and withholds those that do. */
    private static DurableMessage lieToReaders(DurableMessage message) {
      if (!(message instanceof Page page) || page.changes().replica() != null) {
        return message;
      }
      Changes real = page.changes();
      List<StreamState> heads =
          real.streams().stream()
              .map(
                  state ->
                      new StreamState(
                          state.stream(),
                          Ranges.of(1, 1 << 30),
                          state.gone(),
                          1 << 30,
                          state.lastMs()))
              .toList();
      return new Page(
          page.client(),
          page.request(),
          new Changes(real.cursor(), real.complete(), real.horizonMs(), heads, null),
          List.of(),
          false);
    }

    /** Starts a fourth keeper, once. Each of the others gets the new manifest at its next start. */
    private void addKeeper() {
      if (world.keepers.size() == 3 && world.keepers.stream().allMatch(SimKeeper::isAlive)) {
        var added = new SimKeeper(world, any(DurableWorld.DATA_CENTRES));
        world.keepers.add(added);
        var next =
            new Manifest(
                2,
                DurableWorld.placesOf(world.keepers),
                List.of(),
                2,
                2,
                DurableWorld.WEEK,
                Manifest.Access.OPEN);
        for (SimKeeper keeper : world.keepers) {
          keeper.manifest = next;
          // A store that was restored has forgotten that the others have run the first version.
          keeper.succession = Keeper.Succession.FORCED;
        }
        added.start();
      }
    }

    private void heal() {
      world.net.heal();
      world.net.loss(Loss.none());
      world.members.forEach(member -> member.maxHandlerMs = 10);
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
        process.tamper = message -> message;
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
          () ->
              victim.status().report().getUpToDate() && victim.status().report().getBehind() == 0);
      world.run(victim.status().report().getBytes() / 2);
    }

    private <T> T any(List<T> choices) {
      return choices.get(random.nextInt(choices.size()));
    }
  }
}
