package io.kaiku.durable.core;

import io.kaiku.durable.core.store.StoreException;
import io.kaiku.simkit.Loss;
import io.kaiku.simkit.SimDisk;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Injects random faults into a world with ordered topics, and repairs them as an operator would.
 */
final class RandomFaults {
  /** Whether the clock of a keeper may jump. */
  boolean movesKeeperClock = true;

  /** The processes that are neither disturbed nor started again. */
  Predicate<SimProcess<?, ?, ?>> spared = process -> false;

  private final DurableWorld world;
  private final RandomGenerator random;

  /** The only keeper whose clock is wrong. */
  private final SimKeeper skewed;

  /** The only keeper whose data is destroyed, so that one of two copies always survives. */
  private final SimKeeper victim;

  private @Nullable SimDisk backup;

  RandomFaults(DurableWorld world) {
    this.world = world;
    this.random = world.random;
    this.skewed = world.any(world.keepers);
    this.victim = world.any(world.keepers);
  }

  /** Injects a fault that destroys nothing which is synced. */
  void disturb() {
    SimKeeper keeper =
        world.leader().filter(leader -> random.nextBoolean()).orElse(world.any(world.keepers));
    SimProcess<?, ?, ?> process = random.nextBoolean() ? keeper : world.any(world.processes);
    if (spared.test(process)) {
      return;
    }
    switch (random.nextInt(23)) {
      case 0 -> process.kill();
      case 1 -> keeper.cutPower();
      case 2 -> world.keepers.forEach(SimKeeper::cutPower);
      case 3 -> attempt(keeper::stop);
      case 4 -> process.freeze();
      case 5 -> world.partition(someProcesses().toArray(SimProcess<?, ?, ?>[]::new));
      case 6 -> process.mutedTo = someProcesses().map(other -> other.id).toList()::contains;
      case 7 -> anyClient(world.publishers).mutedTo = keeper.id::equals;
      case 8 -> world.net.loss((message, own) -> own.nextInt(5) == 0);
      case 9 ->
          (movesKeeperClock && random.nextInt(4) > 0 ? skewed : anyClient(world.publishers))
                  .clockErrorMs =
              clockErrorMs();
      case 10, 11 -> keeper.disk.crashAfter(random.nextInt(60));
      case 12 -> keeper.disk.failSyncAfter(random.nextInt(8));
      case 13 -> keeper.disk.capacity(keeper.disk.used() + random.nextInt(2_000));
      case 14 -> keeper.syncMs = random.nextInt(1_500);
      case 15 -> world.disturbsProposals = true;
      case 16 -> keeper.isLogStalled = true;
      case 17 -> {
        keeper.clingsToLead = true;
        world.partition(keeper, anyClient(world.publishers), anyClient(world.members));
      }
      case 18 -> Optional.ofNullable(keeper.log).ifPresent(log -> log.campaign(true));
      case 19 -> {
        keeper.kill();
        keeper.disk.crashAfter(random.nextInt(100));
        attempt(keeper::start);
      }
      case 20 -> keeper.hang();
      case 21 -> keeper.isLowOnSpace = true;
      default -> {
        process.kill();
        attempt(process::start);
      }
    }
  }

  /** Injects a lasting fault that concerns only one keeper. */
  void afflict(SimKeeper keeper) {
    switch (random.nextInt(8)) {
      case 0 -> keeper.kill();
      case 1 -> keeper.freeze();
      case 2 -> keeper.hang();
      case 3 -> keeper.crawl(random.nextLong(2_000, 8_000));
      case 4 -> keeper.isLowOnSpace = true;
      case 5 -> keeper.isLogFull = true;
      case 6 -> keeper.mutedTo = peer -> true;
      default -> keeper.clockErrorMs = clockErrorMs();
    }
  }

  /** Ends the fault of {@link #afflict} with a restart. */
  void cure(SimKeeper keeper) {
    keeper.kill();
    repair(keeper);
    keeper.mutedTo = peer -> false;
    keeper.thaw();
    start(keeper);
  }

  /** Destroys data of one member. The group must have three or more. */
  void destroy() {
    backup = backup == null ? victim.disk.copy() : backup;
    switch (random.nextInt(6)) {
      case 0 -> victim.wipe();
      case 1 -> attempt(() -> victim.restore(backup));
      case 2 -> {
        victim.kill();
        victim.logFiles = null;
      }
      case 3 -> victim.disk.flipBit();
      case 4 -> {
        victim.kill();
        victim.disk.flipBit();
      }
      default -> {
        victim.kill();
        victim.disk.truncateRandomFile();
      }
    }
  }

  /** Ends all faults, and starts all processes. */
  void heal() {
    world.net.heal();
    world.net.loss(Loss.none());
    world.disturbsProposals = false;
    world.keepers.forEach(this::repair);
    for (SimProcess<?, ?, ?> process : world.processes) {
      process.mutedTo = peer -> false;
      process.clockErrorMs = random.nextBoolean() ? 0 : process.clockErrorMs;
      if (!spared.test(process)) {
        process.thaw();
        start(process);
      }
    }
  }

  private void repair(SimKeeper keeper) {
    keeper.syncMs = 2;
    keeper.isLogStalled = false;
    keeper.isLogFull = false;
    keeper.isLowOnSpace = false;
    keeper.clingsToLead = false;
    keeper.disk.capacity(Long.MAX_VALUE);
    keeper.disk.crashAfter(Integer.MAX_VALUE);
    keeper.disk.failSyncAfter(Integer.MAX_VALUE);
    keeper.disk.mode(SimDisk.Mode.HEALTHY);
    if (keeper.hasFailed) {
      keeper.kill();
    }
    if (!keeper.isAlive() && random.nextBoolean()) {
      keeper.cutPower();
    }
  }

  /** A store whose format markers are both destroyed does not open, and the operator wipes it. */
  private void start(SimProcess<?, ?, ?> process) {
    try {
      process.start();
    } catch (StoreException.Failed e) {
      if (backup == null || !process.equals(victim)) {
        throw e;
      }
      victim.wipe();
      victim.start();
    }
  }

  /**
   * A lone keeper whose clock is behind by just the retention of a week rightly gives events only
   * seconds, so the days are even.
   */
  private long clockErrorMs() {
    return random.nextLong(-15, 15) * (random.nextBoolean() ? 2 * DurableWorld.DAY_MS : 60_000);
  }

  /** Returns one of some clients, or if the world has none of their kind, of the others. */
  private SimProcess<?, ?, ?> anyClient(List<? extends SimProcess<?, ?, ?>> clients) {
    return clients.isEmpty()
        ? world.any(world.processes.stream().filter(one -> !(one instanceof SimKeeper)).toList())
        : world.any(clients);
  }

  private Stream<SimProcess<?, ?, ?>> someProcesses() {
    return world.processes.stream().filter(process -> random.nextBoolean());
  }

  private static void attempt(Runnable action) {
    try {
      action.run();
    } catch (StoreException e) {
      // The keeper stays down until its disk is repaired.
    }
  }
}
