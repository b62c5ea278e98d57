package io.kaiku.lab.sim.gossip;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.border.core.BorderRouter.View;
import io.kaiku.gossipsub.core.rpc.StreamControl;
import io.kaiku.lab.sim.gossip.ScenarioCounters.Counter;
import io.kaiku.simkit.PartitionEventQueue.Envelope;
import io.kaiku.simkit.SeedRunner;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs event streams among services in five sites that only their border nodes connect. */
class ClosedSitesSimTest {
  private static final int SITES = 5;

  @Test
  void thirtyServicesDeliverEverythingWhileABorderNodeAndALinkFail() {
    SeedRunner.each(1, seed -> deliverEverything(30, seed));
  }

  @Test
  @Tag("long")
  void aThousandServicesDeliverEverythingWhileABorderNodeAndALinkFail() {
    SeedRunner.each(1, seed -> deliverEverything(1_000, seed));
  }

  private static void deliverEverything(int services, long seed) {
    // Events are published from 5 s to 30 s, by two services of each site.
    String overrides =
        "ordered = true, publishers = 10, messages = 250, rate = 10, drain = 5s, data-centres = "
            + SITES
            + ", peers = "
            + services;
    var scenario = new Scenario("steady", ScenarioOptions.read("steady", overrides), seed);
    var run = new Run(scenario);
    BorderNetwork borders = run.borders;

    run.until(5_000);
    for (int service = 0; service < services; service++) {
      View view = borders.view(service);
      assertThat(view.table().borders()).as("the border nodes of service %d", service).hasSize(2);
      assertThat(view.table().routes()).as("the sites of service %d", service).hasSize(SITES);
    }
    assertThat(run.paths()).hasSizeGreaterThan(services).allMatch(sites -> sites.size() == 2);

    run.until(8_000);
    assertThat(run.losses()).isZero();
    borders.network.kill(borders.network.peer(borders.border(0, 0)));
    run.until(15_000);
    int lostByKill = run.losses();
    assertThat(lostByKill).isPositive();

    borders.cut(1, 2);
    run.until(22_000);
    assertThat(run.losses()).isGreaterThan(lostByKill);
    assertThat(run.paths())
        .filteredOn(sites -> sites.containsAll(List.of("dc1", "dc2")))
        .isNotEmpty()
        .allMatch(sites -> sites.size() == 3);

    borders.heal();
    run.until(scenario.endMs());
    assertThat(run.paths()).allMatch(sites -> sites.size() == 2);

    run.services.forEach(ScenarioPeer::finish);
    ScenarioCounters counters = run.shard.counters;
    var report = new ScenarioReport(scenario, counters);
    assertThat(report.passed()).as(report.text()).isTrue();
    assertThat(counters.total(Counter.CHECKED)).isEqualTo((long) services * scenario.messages);
    // Further copies enter a site while a fault is unnoticed, so each site has at most one fault.
    double foreignEvents = scenario.messages * (SITES - 1.0) / SITES;
    for (int site = 0; site < SITES; site++) {
      long copies = run.copiesBySite[site];
      assertThat(copies / foreignEvents).as("the copies that enter dc%d", site).isBetween(1.0, 1.2);
    }
  }

  /** Advances the routers and the border nodes in steps of 1 ms, and connects them by circuits. */
  private static final class Run {
    final Shard shard;
    final BorderNetwork borders;
    final List<ScenarioPeer> services;
    final Map<List<Integer>, SimCircuit> circuits = new LinkedHashMap<>();

    /** The events that have reached each site from another one, including repairs. */
    final long[] copiesBySite = new long[SITES];

    Run(Scenario scenario) {
      shard = new Shard(scenario);
      borders = new BorderNetwork(scenario);
      services =
          IntStream.range(0, scenario.honest)
              .mapToObj(peer -> new ScenarioPeer(scenario, peer, shard))
              .toList();
    }

    void until(long endMs) {
      while (borders.network.nowMs() < endMs) {
        shard.queue.advance(data -> services.get(data.to()).onEvent(data)).forEach(this::send);
        borders.network.runForMs(1);
      }
    }

    List<List<String>> paths() {
      return circuits.values().stream().map(SimCircuit::sites).toList();
    }

    int losses() {
      return circuits.values().stream().mapToInt(SimCircuit::losses).sum();
    }

    private void send(Envelope<ScenarioEvent> data) {
      if (borders.isSameSite(data.from(), data.to())) {
        shard.queue.receive(data);
      } else {
        circuits
            .computeIfAbsent(
                List.of(Math.min(data.from(), data.to()), Math.max(data.from(), data.to())),
                pair -> new SimCircuit(borders, data.from(), data.to(), this::receive))
            .send(data);
      }
    }

    private void receive(Envelope<ScenarioEvent> data) {
      if (data.body() instanceof ScenarioEvent.Frame frame) {
        copiesBySite[data.to() % SITES] +=
            frame.rpc().messages().size()
                + frame.rpc().extensions().stream()
                    .mapToInt(
                        part ->
                            part instanceof StreamControl.Repair repair
                                ? repair.batches().size()
                                : 0)
                    .sum();
      }
      long nextStepMicros = 1_000 * (borders.network.nowMs() + 1);
      shard.queue.receive(
          new Envelope<>(nextStepMicros, data.from(), data.number(), data.to(), data.body()));
    }
  }
}
