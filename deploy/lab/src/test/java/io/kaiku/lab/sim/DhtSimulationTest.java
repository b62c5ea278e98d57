package io.kaiku.lab.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.lab.sim.DhtSimulation.Faults;
import io.kaiku.lab.sim.DhtSimulation.LookupReport;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests the DHT under faults and attacks. {@code kaiku sim dht} runs the same scenarios with more
 * peers.
 */
class DhtSimulationTest {
  private static final Faults NONE = new Faults("", 0, 0, 0, 0, 0, 1);

  private static LookupReport run(int peers, Faults faults) {
    return DhtSimulation.run(peers, 1, 300, faults);
  }

  @Test
  void findsEveryPeerInNearlyTheMinimumHops() {
    var report = run(5_000, NONE);

    assertThat(report.foundPercent()).isEqualTo(100);
    assertThat(report.hops()).isLessThan(1.1 * report.greedyHops());
    assertThat(report).as("the same seed").isEqualTo(run(5_000, NONE));
  }

  @Test
  void takesLessThanTwiceAsLongWithAThirdOfPeersDead() {
    var gone = run(2_000, new Faults("", 30, 0, 0, 0, 0, 1));
    var silent = run(2_000, new Faults("", 0, 30, 0, 0, 0, 1));

    assertThat(List.of(gone, silent))
        .allSatisfy(
            report -> {
              assertThat(report.foundPercent()).isEqualTo(100);
              assertThat(report.millis().p95()).isLessThan(2 * run(2_000, NONE).millis().p95());
            });
  }

  @Test
  void findsRecordsBehindSixtySybils() {
    assertThat(run(5_000, new Faults("", 0, 0, 0, 60, 0, 1)).foundPercent())
        .isGreaterThanOrEqualTo(99);
  }

  @Test
  void findsPeersWhenHalfAreHostile() {
    assertThat(run(2_000, new Faults("", 0, 0, 0, 0, 50, 3)).foundPercent())
        .isGreaterThanOrEqualTo(99);
  }

  @Test
  void findsRecordsUnderChurn() {
    assertThat(run(100, new Faults("", 0, 0, 10, 0, 0, 1)).foundPercent())
        .isGreaterThanOrEqualTo(99);
  }
}
