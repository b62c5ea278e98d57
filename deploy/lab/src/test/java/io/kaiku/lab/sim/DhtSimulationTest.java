package io.kaiku.lab.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.lab.sim.DhtSimulation.Faults;
import io.kaiku.lab.sim.DhtSimulation.LookupReport;
import java.util.List;
import org.junit.jupiter.api.Tag;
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
  @Tag("long")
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
  @Tag("long")
  void findsPeersWhenHalfAreHostile() {
    assertThat(run(2_000, new Faults("", 0, 0, 0, 0, 50, 3)).foundPercent())
        .isGreaterThanOrEqualTo(99);
  }

  @Test
  @Tag("long")
  void findsEveryPeerUnderSteadyChurn() {
    var report = run(3_000, Faults.ofSteadyChurn(100));

    assertThat(report.peers()).isEqualTo(3_000);
    assertThat(report.foundPercent()).isEqualTo(100);
    // A peer lives for an hour on average. It then stays in one table for half a probe cycle of 31
    // minutes, and in the union of many for a whole one.
    assertThat(report.deadPercent()).isBetween(100 * 15.5 / (60 + 15.5), 100 * 31.0 / (60 + 31));
  }

  /** Compares the sampled tables with those that the peers have maintained for an hour. */
  @Test
  @Tag("long")
  void steadyChurnIsAtLeastAsHarshAsSimulatedChurn() {
    double simulated = run(400, new Faults("", 0, 0, 100, 0, 0, 1)).deadPercent();
    double sampled = run(400, Faults.ofSteadyChurn(100)).deadPercent();

    System.out.println("requests to departed peers: " + simulated + " % and, sampled, " + sampled);
    assertThat(sampled).isBetween(simulated, 1.5 * simulated);
  }

  @Test
  @Tag("long")
  void findsRecordsUnderChurn() {
    assertThat(run(100, new Faults("", 0, 0, 10, 0, 0, 1)).foundPercent())
        .isGreaterThanOrEqualTo(99);
  }
}
