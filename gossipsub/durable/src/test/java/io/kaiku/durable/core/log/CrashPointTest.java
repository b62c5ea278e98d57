package io.kaiku.durable.core.log;

import static io.kaiku.durable.core.log.Disks.SMALL;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.store.Batches;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimDisk;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Stops a workload at each of its disk operations, from formatting to closing. The recovery that
 * follows is stopped too, at one operation or at each.
 */
class CrashPointTest {
  private static final String TOPIC = "t";

  private enum Fault {
    POWER_CUT,
    /** The page cache survives. */
    KILL,
    /** The page cache survives, but a part of it will never be written. */
    FAILED_SYNC;

    /** Runs work with this fault at one of its operations, and returns whether it got that far. */
    boolean strike(SimDisk disk, int point, Runnable work) {
      LongConsumer schedule = this == FAILED_SYNC ? disk::failSyncAfter : disk::crashAfter;
      schedule.accept(point);
      try {
        work.run();
        return false;
      } catch (StoreException.Failed failed) {
        assertThat(failed).hasMessageContaining("Input/output error");
        if (this == POWER_CUT) {
          disk.crash();
        }
        disk.mode(SimDisk.Mode.HEALTHY);
        return true;
      }
    }
  }

  @Test
  void syncedWritesSurviveAFaultAtEveryOperation() {
    assertThat(enumerate(1, 80, false)).isGreaterThan(333);
  }

  @Test
  @Tag("long")
  void syncedWritesSurviveAFaultAtEveryOperationOfFurtherHistories() {
    assertThat(enumerate(3, 80, false)).isGreaterThan(1_000);
  }

  @Test
  @Tag("long")
  void syncedWritesSurviveAFaultAtEveryOperationOfEveryRecovery() {
    assertThat(enumerate(1, 100, true)).isGreaterThan(5_000);
  }

  @Test
  void aDeletedTopicIsWholeOrGone() {
    interrupt(
        store -> store.delete(TOPIC),
        store -> store.topics().isEmpty(),
        (store, disk) -> {
          if (store.topics().isEmpty()) {
            assertThat(disk.files()).containsExactly("kaiku-store.1", "kaiku-store.2", "reserve");
          } else {
            assertThat(Batches.readAll(store.topic(TOPIC))).hasSize(15);
            assertThat(store.topic(TOPIC).state()).hasSize(1);
          }
        });
  }

  @Test
  void anUpgradeLeavesEitherVersion() {
    interrupt(
        LogStore::upgrade,
        store -> store.version() == 2,
        (store, disk) -> assertThat(Batches.readAll(store.topic(TOPIC))).hasSize(15));
  }

  /** Stops a change of a full disk at each operation. An outcome that was seen must be durable. */
  private static void interrupt(
      Consumer<LogStore> change, Predicate<LogStore> isDone, BiConsumer<LogStore, SimDisk> check) {
    SeedRunner.each(
        5,
        seed -> {
          var random = new SplittableRandom(seed);
          SimDisk original = diskWithOneTopic(random);
          for (Fault fault : Fault.values()) {
            boolean struck = true;
            for (int point = 0; struck; point++) {
              SimDisk disk = original.copy();
              disk.capacity(disk.used());
              LogStore store = LogStore.open(disk, random, SMALL);
              struck = fault.strike(disk, point, () -> change.accept(store));
              boolean done = !struck || isDone.test(LogStore.open(disk, random, SMALL));
              disk.crash();
              LogStore recovered = LogStore.open(disk, random, SMALL);
              assertThat(isDone.test(recovered)).isEqualTo(done);
              check.accept(recovered, disk);
            }
          }
        });
  }

  private static SimDisk diskWithOneTopic(SplittableRandom random) {
    var disk = new SimDisk(random);
    try (LogStore store = LogStore.open(disk, random, SMALL)) {
      store.topic(TOPIC).put(Bytes.EMPTY, Bytes.EMPTY);
      Batches.appendEvents(store.topic(TOPIC), Batches.stream(TOPIC, 1), 1, 15);
    }
    return disk;
  }

  /** Returns the number of runs in which a fault struck. */
  private static int enumerate(int seeds, int steps, boolean eachRecoveryPoint) {
    var runs = new AtomicInteger();
    SeedRunner.each(
        seeds,
        seed -> {
          for (Fault fault : Fault.values()) {
            int point = 0;
            int second = 0;
            var run = new Run(seed, point);
            while (run.work(fault, steps)) {
              runs.incrementAndGet();
              boolean struck = run.recover(eachRecoveryPoint ? second++ : point % 30);
              if (!struck || !eachRecoveryPoint) {
                point++;
                second = 0;
              }
              run = new Run(seed, point);
            }
          }
        });
    return runs.get();
  }

  private static final class Run {
    private final int point;
    private final SplittableRandom random;
    private final SimDisk disk;
    private final StoreModel model;

    Run(long seed, int point) {
      this.point = point;
      random = new SplittableRandom(seed * 100_000 + point);
      disk = new SimDisk(random);
      model = new StoreModel(TOPIC, seed);
    }

    /** Returns whether the fault struck before the end of the workload. */
    boolean work(Fault fault, int steps) {
      return fault.strike(
          disk,
          point,
          () -> {
            try (LogStore store = LogStore.open(disk, random, SMALL)) {
              TopicStore topic = store.topic(TOPIC);
              for (int step = 0; step < steps; step++) {
                model.step(topic);
              }
            }
          });
    }

    /** Recovers with a power cut after some operations. Returns whether that cut it short. */
    boolean recover(int operations) {
      disk.crashAfter(operations);
      boolean struck = false;
      try {
        check();
      } catch (StoreException.Failed failed) {
        assertThat(failed).hasMessageContaining("Input/output error");
        struck = true;
      }
      disk.crash();
      check();
      return struck;
    }

    private void check() {
      model.checkRecovered(LogStore.open(disk, random, SMALL).topic(TOPIC));
    }
  }
}
