package io.kaiku.durable.core.log;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.store.StoreException;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimDisk;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Compares a store with a model under power cuts, kills, failed syncs, full disks and damage. */
class LogStorePropertyTest {
  private static final int SMALLEST_RECORD_BYTES = 85;

  @Test
  void losesOnlyWhatWasUnsyncedOrDamaged() {
    SeedRunner.each(40, seed -> new Run(seed).run());
  }

  @Test
  @Tag("long")
  void losesOnlyWhatWasUnsyncedOrDamagedWithManySeeds() {
    SeedRunner.each(600, seed -> new Run(seed).run());
  }

  private static final class Run {
    private final SplittableRandom random;
    private final SimDisk disk;
    private final List<StoreModel> models;
    private final LogStore.Options options;
    private final boolean withDamage;
    private LogStore store;
    private boolean mustRepair;

    Run(long seed) {
      random = new SplittableRandom(seed);
      disk = new SimDisk(random.split());
      models = List.of(new StoreModel("a", random.nextLong()), new StoreModel("b", seed));
      options =
          new LogStore.Options(
              random.nextInt(200, 6_000), random.nextInt(6_000), random.nextInt(20_000));
      // Runs without damage may lose nothing at all.
      withDamage = seed % 2 == 0;
      store = open();
    }

    void run() {
      Bytes id = store.id();
      for (int incarnation = 0; incarnation < 8; incarnation++) {
        try {
          work();
        } catch (StoreException.Failed failed) {
          assertThat(failed).hasMessageContaining("Input/output error");
        }
        restart();
        assertThat(store.id()).isEqualTo(id);
        assertThat(store.topics()).containsExactly("a", "b");
        models.forEach(model -> model.checkRecovered(store.topic(model.name)));
      }
    }

    private void work() {
      scheduleFault(150);
      int damageAt = withDamage ? random.nextInt(80) : -1;
      for (int step = random.nextInt(80); step > 0; step--) {
        if (step == damageAt) {
          damage();
        }
        if (random.nextInt(40) == 0) {
          disk.capacity(
              random.nextBoolean() ? Long.MAX_VALUE : disk.used() + random.nextInt(-500, 2_000));
        }
        if (random.nextInt(20) == 0) {
          store.sync(store.topics());
          models.forEach(StoreModel::allSynced);
        }
        StoreModel model = models.get(random.nextInt(models.size()));
        model.step(store.topic(model.name));
      }
      if (random.nextInt(4) == 0) {
        store.close();
        models.forEach(StoreModel::allSynced);
      }
    }

    private void damage() {
      long before = disk.used();
      boolean flip = random.nextInt(3) > 0;
      String file = String.valueOf(flip ? disk.flipBit() : disk.truncateRandomFile());
      for (StoreModel model : models) {
        if (file.startsWith(model.name + "-") && file.endsWith(".segment")) {
          model.batchesDamaged(flip ? 1 : 1 + (before - disk.used()) / SMALLEST_RECORD_BYTES);
        } else if (file.startsWith(model.name + "-") && file.endsWith(".state")) {
          model.stateDamaged();
        }
      }
      if (file.matches(".*\\.[12]")) {
        // The other copy may be hit next, so there must be space for the repair.
        mustRepair = true;
      }
    }

    /** Opens the store again, with or without a power cut, until recovery meets no fault. */
    private void restart() {
      if (mustRepair) {
        disk.capacity(Long.MAX_VALUE);
        mustRepair = false;
      }
      while (true) {
        if (random.nextBoolean()) {
          disk.crash();
        }
        disk.mode(SimDisk.Mode.HEALTHY);
        scheduleFault(40);
        try {
          store = open();
          disk.crashAfter(Integer.MAX_VALUE);
          disk.failSyncAfter(Integer.MAX_VALUE);
          return;
        } catch (StoreException.Failed failed) {
          assertThat(failed).hasMessageContaining("Input/output error");
        }
      }
    }

    private void scheduleFault(int withinOperations) {
      switch (random.nextInt(4)) {
        case 0 -> disk.crashAfter(random.nextInt(withinOperations));
        case 1 -> disk.failSyncAfter(random.nextInt(withinOperations / 3));
        default -> {}
      }
    }

    private LogStore open() {
      LogStore opened = LogStore.open(disk, random, options);
      models.forEach(model -> opened.topic(model.name));
      return opened;
    }
  }
}
