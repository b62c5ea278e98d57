package io.kaiku.records.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.records.core.ChurnSimulation.Report;
import io.kaiku.records.core.ChurnSimulation.Scale;
import io.kaiku.simkit.SeedRunner;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Shared records on the real DHT, under churn and partitions; see {@link ChurnSimulation}. */
class ChurnSimTest {
  private static void assertReadsAreCompleteAndPrompt(Scale scale, double share) {
    SeedRunner.each(
        1,
        seed -> {
          Report report = ChurnSimulation.run(seed, scale);

          assertThat(report.acknowledged() + report.interrupted())
              .isGreaterThan(report.writes() * 99 / 100);
          assertThat(report.reads()).isGreaterThan(scale.reads() * 99 / 100);
          assertThat(report.required()).isGreaterThan(9L * report.reads());
          assertThat((double) report.prompt() / report.reads()).isGreaterThanOrEqualTo(share);
          assertThat(report.finallyComplete()).isEqualTo(scale.records());
        });
  }

  @Test
  void withFewPeers() {
    assertReadsAreCompleteAndPrompt(new Scale(80, 10, 3, 90, 3, 30, 100), 1.0);
  }

  /** An hour with only cold joins, which the properties select, takes many times as long. */
  @Test
  @Tag("long")
  @Timeout(value = 2, unit = TimeUnit.HOURS)
  void withTenThousandPeers() {
    int minutes = Integer.getInteger("kaiku.sim.minutes", 5);
    int minority = Integer.getInteger("kaiku.sim.minority-percent", 30);
    int cold = Integer.getInteger("kaiku.sim.cold-percent", 5);
    assertReadsAreCompleteAndPrompt(
        new Scale(10_000, 100, 50, 3_000, minutes, minority, cold), 0.999);
  }
}
