package io.kaiku.services.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.services.core.ReplicaWatch.Verdict;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Replicas that all watch each other. An announcement takes one tick to spread within its side of a
 * cut.
 */
class ReplicaWatchSimTest {
  private enum Health {
    RUNNING,
    KILLED,
    /** Its host has gone with it, so a dial gets no response. */
    VANISHED,
    FROZEN
  }

  private final List<Watcher> processes = new ArrayList<>();
  private final Map<PeerId, Watcher> byId = new LinkedHashMap<>();
  private final Map<PeerId, String> sites = new LinkedHashMap<>();
  private boolean isCut;
  private long probes;

  private final class Watcher implements ReplicaWatch.Prober {
    final PeerId id;
    final ReplicaWatch watch;
    final Set<PeerId> connected = new HashSet<>();
    final List<PeerId> open = new ArrayList<>();
    Health health = Health.RUNNING;
    Set<PeerId> accused;
    List<PeerId> accusations = List.of();

    Watcher(PeerId id) {
      this.id = id;
      this.watch = new ReplicaWatch(id, this);
    }

    @Override
    public boolean isConnected(PeerId replica) {
      Health other = byId.get(replica).health;
      return connected.contains(replica)
          && (!reaches(replica) || other == Health.RUNNING || other == Health.FROZEN);
    }

    @Override
    public void probe(PeerId replica) {
      probes++;
      open.add(replica);
    }

    boolean reaches(PeerId other) {
      return !isCut || sites.get(other).equals(sites.get(id));
    }

    void tick(Set<PeerId> announced) {
      open.removeIf(
          replica -> {
            Health other = reaches(replica) ? byId.get(replica).health : Health.FROZEN;
            if (other == Health.RUNNING) {
              connected.add(replica);
              watch.onResponse(replica);
            } else if (other == Health.KILLED) {
              watch.onFailure(replica, true);
            }
            return other != Health.FROZEN;
          });
      if (!announced.equals(accused)) {
        accused = announced;
        watch.update(sites, sites, announced);
      }
      if (watch.tick()) {
        accusations = watch.accusations();
      }
    }
  }

  private void start(int count, long seed) {
    var random = new SplittableRandom(seed);
    processes.clear();
    byId.clear();
    sites.clear();
    isCut = false;
    for (int i = 0; i < count; i++) {
      var process = new Watcher(SimPeer.numbered(100 * i + random.nextInt(100)));
      processes.add(process);
      byId.put(process.id, process);
      sites.put(process.id, i % 2 == 0 ? "eu" : "us");
    }
    run(2_000 + random.nextInt(1_000));
  }

  private void run(long durationMs) {
    for (long ms = 0; ms < durationMs; ms += ReplicaWatch.TICK_MS) {
      Map<String, Set<PeerId>> announced = new HashMap<>();
      for (String site : List.of("eu", "us")) {
        announced.put(
            site,
            processes.stream()
                .filter(process -> !isCut || sites.get(process.id).equals(site))
                .flatMap(process -> process.accusations.stream())
                .collect(Collectors.toCollection(LinkedHashSet::new)));
      }
      running().forEach(process -> process.tick(announced.get(sites.get(process.id))));
    }
  }

  private Stream<Watcher> running() {
    return processes.stream().filter(process -> process.health == Health.RUNNING);
  }

  private List<String> wrongVerdicts() {
    return running()
        .flatMap(
            watcher ->
                processes.stream()
                    .filter(
                        replica ->
                            watcher.watch.verdictOf(replica.id)
                                != (replica.health == Health.RUNNING && watcher.reaches(replica.id)
                                    ? Verdict.REACHABLE
                                    : Verdict.UNREACHABLE))
                    .map(
                        replica ->
                            processes.indexOf(watcher)
                                + " finds "
                                + processes.indexOf(replica)
                                + " "
                                + watcher.watch.verdictOf(replica.id)))
        .limit(5)
        .toList();
  }

  private void checkFaults(int count, long seed) {
    start(count, seed);
    assertThat(wrongVerdicts()).isEmpty();

    Watcher paused = processes.getFirst();
    paused.health = Health.FROZEN;
    for (int tick = 0; tick < 16; tick++) {
      paused.health = tick < 8 ? Health.FROZEN : Health.RUNNING;
      run(ReplicaWatch.TICK_MS);
      assertThat(processes)
          .noneMatch(watcher -> watcher.watch.verdictOf(paused.id) == Verdict.UNREACHABLE);
    }

    processes.get(1).health = Health.KILLED;
    run(2_000);
    assertThat(wrongVerdicts()).as("after a kill").isEmpty();
    processes.get(2).health = Health.VANISHED;
    run(count <= ReplicaWatch.SMALL ? 2_000 : 2_500);
    assertThat(wrongVerdicts()).as("after the loss of a host").isEmpty();
    paused.health = Health.FROZEN;
    run(10_000);
    assertThat(wrongVerdicts()).as("after a freeze").isEmpty();
    paused.health = Health.RUNNING;
    run(2_000);
    assertThat(wrongVerdicts()).as("after a thaw").isEmpty();
    isCut = true;
    run(10_000);
    assertThat(wrongVerdicts()).as("in a cut").isEmpty();
    isCut = false;
    run(7_000);
    assertThat(wrongVerdicts()).as("after a cut").isEmpty();
  }

  @ParameterizedTest
  @ValueSource(ints = {6, 16, 17, 60})
  void eachFaultIsReportedInTimeAndAPauseIsNot(int count) {
    SeedRunner.each(5, seed -> checkFaults(count, seed));
  }

  @Test
  @Tag("long")
  void eachFaultIsReportedInManyHistories() {
    SeedRunner.each(2_000, seed -> checkFaults(6 + (int) (seed % 50), seed));
  }

  @Test
  void theProbesOfAThousandServicesGrowLinearly() {
    start(100, 1);
    probes = 0;
    run(10_000);
    long ofHundred = probes;
    start(1_000, 1);
    probes = 0;

    run(10_000);

    assertThat(probes).isLessThan(11 * ofHundred);
    processes.getFirst().health = Health.KILLED;
    run(2_000);
    assertThat(wrongVerdicts()).isEmpty();
  }
}
