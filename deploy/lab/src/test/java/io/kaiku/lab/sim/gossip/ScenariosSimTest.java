package io.kaiku.lab.sim.gossip;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.lab.LabProcess;
import io.kaiku.lab.sim.gossip.ScenarioCounters.Counter;
import java.io.IOException;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs every gossipsub scenario, with fewer peers than {@code kaiku sim} uses. */
class ScenariosSimTest {
  private static ScenarioReport run(String name, String overrides, int threads) {
    var scenario = new Scenario(name, ScenarioOptions.read(name, overrides), 1);
    return new ScenarioReport(
        scenario, new GossipSimulation(scenario, threads, null).run(share -> {}));
  }

  private static ScenarioReport passed(String name, String overrides) {
    ScenarioReport report = run(name, overrides, 1);
    assertThat(report.passed()).as(report.text()).isTrue();
    return report;
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "steady",
        "churn",
        "partition",
        "loss",
        "mixed-bandwidth",
        "slow-consumers",
        "large-messages"
      })
  void deliversEverythingWithAtMostOneDuplicate(String name) {
    assertThat(passed(name, "peers = 100").copiesPerDelivery()).isBetween(1.0, 2.0);
  }

  @Test
  void orderedStreamsAreCompleteUnderChurnWithAnyNumberOfThreads() {
    String overrides = "peers = 120, churn = 1, outages = 1";
    ScenarioReport report = passed("streams-churn", overrides);

    assertThat(report.counters().total(Counter.CRASHES)).isPositive();
    assertThat(report.counters().total(Counter.REPAIRED)).isPositive();
    assertThat(report.counters().total(Counter.HISTORIES)).isGreaterThan(120);
    assertThat(report.allReachedMs()).isBetween(40.0, (double) report.latencyMs(1));
    assertThat(run("streams-churn", overrides, 3).document().json())
        .isEqualTo(report.document().json());
  }

  @Test
  void aPeerThatFailsWhileItDialsCanConnectAgain() {
    String overrides =
        "peers = 300, churn = 1, outages = 1, faults-from = 0s, latency { min = 150ms, max = 200ms"
            + " }";

    assertThat(run("streams-churn", overrides, 1).streamFaults().values()).containsOnly(0L);
  }

  @Test
  void orderedStreamsAreRepairedAfterHeavyLoss() {
    ScenarioReport report =
        run("streams", "peers = 40, messages = 20, loss = 0.5, megabits = [10], drain = 60s", 1);

    assertThat(report.streamFaults().values()).containsOnly(0L);
    assertThat(report.counters().total(Counter.CHECKED)).isEqualTo(40 * 20);
    assertThat(report.counters().total(Counter.REPAIRED)).isPositive();
  }

  @ParameterizedTest
  @CsvSource({"gossipsub.ordering.retention = 1s, missed", "drain = 0s, lost"})
  void anUnrepairedOutageFailsTheRun(String override, String fault) {
    ScenarioReport report =
        run("streams-churn", "peers = 60, outages = 1, messages = 40, rate = 10, " + override, 1);

    assertThat(report.streamFaults().get(fault)).as(report.text()).isPositive();
    assertThat(report.passed()).isFalse();
  }

  @ParameterizedTest
  @CsvSource({
    "attack.sybils = 1, do not attack event streams",
    "gossipsub.topic.ordered = off, does not allow event streams",
    "detection = 3s, shorter than downtime"
  })
  void anImpossibleScenarioIsRejected(String override, String error) {
    assertThatThrownBy(() -> run("streams-churn", override, 1)).hasMessageContaining(error);
  }

  @Test
  void twentySybilsPerPeerCannotEclipseTheNetwork() {
    twentySybilsPerPeerCannotPreventDelivery("eclipse-network");
  }

  @ParameterizedTest
  @Tag("long")
  @ValueSource(
      strings = {
        "eclipse-one",
        "eclipse-publishers",
        "censorship",
        "degradation",
        "cold-boot",
        "attack-at-dawn",
        "poisoned-peer-exchange",
        "false-bridges"
      })
  void twentySybilsPerPeerCannotPreventDelivery(String name) {
    assertThat(passed(name, "peers = 40, messages = 30").sybilShares())
        .anyMatch(share -> share > 0.2);
  }

  @ParameterizedTest
  @CsvSource({
    "ihave-flood, broken_promise",
    "iwant-flood, iwant_flood",
    "idontwant-flood, idontwant_flood",
    "graft-flood, graylisted",
    "ip-colocation, graylisted",
    "score-laundering, graylisted"
  })
  @Tag("long")
  void spamIsRejected(String name, String reason) {
    assertThat(passed(name, "peers = 8, messages = 10, attack.from = 5s").rejections())
        .containsKey(reason);
  }

  /**
   * The sybils are a minority of the meshes after two decay periods of 44 s, and later disappear.
   */
  @Test
  @Tag("long")
  void sybilsArePrunedAfterACovertFlash() {
    List<Double> shares =
        passed("covert-flash", "peers = 20, messages = 400, attack.from = 30s").sybilShares();
    assertThat(shares.get(29)).isGreaterThan(0.8);
    assertThat(shares.subList(30 + 88, shares.size())).allMatch(share -> share < 0.5);
    assertThat(shares.getLast()).isLessThan(0.05);
  }

  @Test
  @Tag("long")
  void withoutP3ACovertFlashDelaysMessagesForSomeSeconds() {
    List<Double> latencies =
        passed(
                "covert-flash",
                "peers = 40, messages = 230, attack.from = 90s,"
                    + " gossipsub.topic.score.mesh-deliveries.threshold = 0")
            .meanLatenciesMs();
    double before = Collections.max(latencies.subList(80, 90));
    assertThat(latencies.get(90)).isGreaterThan(2 * before);
    assertThat(latencies.subList(110, 120).stream().mapToDouble(ms -> ms).sum() / 10)
        .isLessThan(1.2 * before);
  }

  @Test
  void withoutGossipAnEclipseSucceeds() {
    assertThat(
            run(
                    "cold-boot",
                    "peers = 40, messages = 30, gossipsub.gossip { d-lazy = 0, factor = 0 }",
                    1)
                .passed())
        .isFalse();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "peers = 9",
        "peers = 30, sizes = [100]",
        "peers = 120",
        "peers = 60, churn = 0.5"
      })
  void anEventEntersEachDataCentreAboutOnce(String overrides) {
    assertThat(
            passed("data-centres", overrides + ", messages = 200, rate = 10").copiesPerDataCentre())
        .isBetween(1.0, 1.2);
  }

  @Test
  @Tag("system")
  void threeProcessesGiveTheSameReportAsOneThread(@TempDir Path directory) throws IOException {
    String overrides =
        "peers = 20, messages = 4, begin = 2s, loss = 0.1, latency.min = 70ms, attack.sybils = 2,"
            + " sizes = [1KiB, 300KiB]";
    assertSameInThreeProcesses("steady", overrides, directory);
  }

  @Test
  @Tag("long")
  void orderedStreamsAreRepairedAcrossProcesses(@TempDir Path directory) throws IOException {
    assertSameInThreeProcesses(
        "streams-churn", "peers = 60, churn = 1, outages = 1, latency.min = 70ms", directory);
  }

  private static void assertSameInThreeProcesses(String name, String overrides, Path directory)
      throws IOException {
    ScenarioReport alone = run(name, overrides, 1);
    // Below the ephemeral range, so that no other socket takes a port before its process binds it.
    String cluster =
        IntStream.range(19_000, 20_000)
            .filter(ScenariosSimTest::isFree)
            .limit(3)
            .mapToObj(port -> "127.0.0.1:" + port)
            .collect(Collectors.joining(","));
    var members =
        Stream.of("0", "1", "2")
            .map(
                member ->
                    new LabProcess(
                        directory,
                        "sim",
                        name,
                        "--set",
                        overrides,
                        "--cluster",
                        cluster,
                        "--member",
                        member))
            .toList();
    try {
      for (var member : members) {
        assertThat(member.output()).isEqualTo(alone.text());
      }
    } finally {
      members.forEach(LabProcess::close);
    }
    assertThat(run(name, overrides, 5).svg()).isEqualTo(alone.svg());
  }

  @Test
  void aMisspeltKeyIsRejected() {
    assertThatThrownBy(() -> ScenarioOptions.read("steady", "attack.sybil = 3"))
        .hasMessageContaining("did you mean attack.sybils?");
  }

  private static boolean isFree(int port) {
    try (var probe = new ServerSocket(port)) {
      return probe.isBound();
    } catch (IOException inUse) {
      return false;
    }
  }
}
