package io.kaiku.durable.core.log;

import static io.kaiku.durable.core.log.Disks.SMALL;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimDisk;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongConsumer;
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
    FAILED_SYNC
  }

  @Test
  void syncedWritesSurviveAFaultAtEveryOperation() {
    assertThat(enumerate(3, 80, false)).isGreaterThan(1_000);
  }

  @Test
  @Tag("long")
  void syncedWritesSurviveAFaultAtEveryOperationOfEveryRecovery() {
    assertThat(enumerate(1, 100, true)).isGreaterThan(5_000);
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
      LongConsumer schedule = fault == Fault.FAILED_SYNC ? disk::failSyncAfter : disk::crashAfter;
      schedule.accept(point);
      try (LogStore store = LogStore.open(disk, random, SMALL)) {
        TopicStore topic = store.topic(TOPIC);
        for (int step = 0; step < steps; step++) {
          model.step(topic);
        }
      } catch (StoreException.Failed failed) {
        assertThat(failed).hasMessageContaining("Input/output error");
        if (fault == Fault.POWER_CUT) {
          disk.crash();
        }
        disk.mode(SimDisk.Mode.HEALTHY);
        return true;
      }
      return false;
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
