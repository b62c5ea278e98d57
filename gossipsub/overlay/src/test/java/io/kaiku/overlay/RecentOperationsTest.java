package io.kaiku.overlay;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.overlay.core.Durations;
import io.kaiku.overlay.core.OperationReport;
import java.util.SplittableRandom;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class RecentOperationsTest {
  private static final OperationReport.Key CALL =
      new OperationReport.Key("call", "Stock", "reserve", "us");

  private final RecentOperations recent = new RecentOperations();

  @BeforeEach
  void start() {
    recent.setObserved(true);
    recent.setRecording(true, 0);
  }

  private OperationReport report(long nowMs) {
    return recent.report(nowMs, server -> true);
  }

  @Test
  void aReportCoversTheLastOneToTwoPeriods() {
    recent.add(CALL, null, 1, 1_000, true);
    assertThat(report(30_000).periodMs()).isEqualTo(30_000);
    recent.add(CALL, null, 32, 1_000, false);

    assertThat(report(59_000).periodMs()).isEqualTo(59_000);
    assertThat(report(59_000).entries().getFirst().durations().counts()).containsExactly(33L);
    assertThat(report(60_000).periodMs()).isEqualTo(30_000);
    assertThat(report(60_000).entries().getFirst().errors()).isZero();
    assertThat(report(90_000).entries()).isEmpty();
  }

  @Test
  void nothingIsKeptWithoutAWatcher() {
    recent.add(CALL, null, 1, 1_000, false);
    recent.setRecording(false, 1);
    recent.add(CALL, null, 1, 1_000, false);

    assertThat(report(2).entries()).isEmpty();
  }

  @Test
  void aPrivateServerIsNotNamed() throws MalformedException {
    String server = "12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA";
    recent.add(CALL, PeerId.parse(server), 1, 1_000, false);

    assertThat(report(1).entries().getFirst().servers()).containsExactly(server);
    assertThat(recent.report(1, peer -> false).entries().getFirst().servers()).isEmpty();
  }

  @Test
  void aFullReportKeepsTheFailingAndTheBusiest() {
    for (int i = 1; i <= 100; i++) {
      recent.add(new OperationReport.Key("publish", "t" + i, "", ""), null, i, 1_000, i == 2);
    }

    assertThat(report(1).omitted()).isTrue();
    assertThat(report(1).entries())
        .hasSize(64)
        .map(entry -> entry.key().destination())
        .startsWith("t2", "t100", "t99");
  }

  @Test
  void percentilesAreWithinATenthOfTheExactOnes() {
    for (int seed = 0; seed < 100; seed++) {
      recent.setRecording(true, 0);
      long[] nanos =
          new SplittableRandom(seed)
              .doubles(200, 5, 6 + seed % 7)
              .mapToLong(exponent -> (long) Math.pow(10, exponent))
              .sorted()
              .toArray();
      for (long duration : nanos) {
        recent.add(CALL, null, 1, duration, false);
      }
      double[] weights = new double[Durations.BUCKETS];
      report(1).entries().getFirst().durations().addTo(weights, 1);

      for (int percent : new int[] {50, 99}) {
        assertThat(Durations.percentileMs(weights, percent))
            .as("seed %d", seed)
            .isCloseTo(nanos[2 * percent - 1] / 1e6, withinPercentage(10));
      }
    }
  }
}
