package io.kaiku.telemetry.core;

import static io.kaiku.telemetry.core.TaskFixture.PERIOD;
import static io.kaiku.telemetry.core.TaskFixture.PERIOD_MS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.simkit.Latency;
import io.kaiku.simkit.Loss;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimDisk;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.SimPeer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs reporters and both aggregators with loss, partitions, crashes and clocks that differ. */
class TelemetrySimTest {
  private static final int REPORTERS = 8;
  private static final int MIN_BATCH = 3;
  private static final int FAULTY_PERIODS = 8;

  @Test
  void faultsLoseReportsButNeverRepeatAReportOrARelease() {
    runSeeds(3);
  }

  @Test
  @Tag("long")
  void manySeeds() {
    runSeeds(150);
  }

  @Test
  void reportsAreSpreadOverThePeriodAndSkipTheFirst() throws Exception {
    var simulation = new Simulation(1);
    simulation.measures = false;
    simulation.network.runForMs(101 * PERIOD_MS);

    int[] quarters = new int[4];
    simulation.measuredMs.forEach(ms -> quarters[(int) (ms % PERIOD_MS * 4 / PERIOD_MS)]++);
    assertThat(simulation.measuredMs).allMatch(ms -> ms >= (PERIOD + 1) * PERIOD_MS);
    for (int count : quarters) {
      assertThat(count).isBetween(160, 240);
    }
  }

  private static void runSeeds(int seeds) {
    List<BatchResult> underFaults = new ArrayList<>();
    SeedRunner.each(
        seeds,
        seed -> {
          var simulation = new Simulation(seed);
          simulation.network.loss(Loss.rate(0.15));
          for (int step = 0; step < 10 * FAULTY_PERIODS; step++) {
            simulation.injectFault();
            simulation.network.runForMs(PERIOD_MS / 10);
          }
          underFaults.addAll(simulation.results.values());
          simulation.heal();
          simulation.network.runForMs(4 * PERIOD_MS);

          BatchResult afterwards = simulation.results.get(PERIOD + FAULTY_PERIODS + 2);
          assertThat(afterwards.reports()).isEqualTo(REPORTERS);
          assertThat(afterwards.withheld()).isEmpty();
          assertThat(simulation.results.values())
              .as("faults may only make a batch too small")
              .allMatch(result -> result.withheld().matches("|fewer than.*"));
        });
    assertThat(underFaults).anyMatch(result -> result.withheld().isEmpty());
  }

  private static final class Simulation {
    final SimNetwork<TelemetryCommand, TelemetryMessage, TelemetryCommand, TelemetryEvent> network;
    final Map<Long, BatchResult> results = new HashMap<>();
    final List<Long> measuredMs = new ArrayList<>();
    boolean measures = true;

    private final TaskFixture fixture;
    private final TaskConfig task;
    private final RandomGenerator random;
    private final Map<PeerId, SimDisk> disks = new HashMap<>();
    private final Map<PeerId, Long> clockOffsets = new HashMap<>();
    private final Map<Long, long[]> truth = new HashMap<>();
    private final Map<List<Object>, Bytes> uploads = new HashMap<>();
    private final Map<Long, TelemetryMessage> shares = new HashMap<>();

    Simulation(long seed) throws Exception {
      fixture =
          new TaskFixture(
              seed, TaskFixture.parameters(3, MIN_BATCH, 100, TaskFixture.LITTLE_NOISE));
      task = fixture.task;
      random = fixture.random;
      network = SimNetwork.seeded(seed, Host::new);
      network.latency(Latency.uniform(5, 3_000)).watch(this::check).told(this::onEvent);
      network.add(task.leader().peer());
      network.add(task.helper().peer());
      network.add(REPORTERS);
      network.peers().forEach(peer -> network.command(peer, new TelemetryCommand.Start()));
    }

    long clockOf(PeerId peer) {
      return PERIOD * PERIOD_MS
          + clockOffsets.computeIfAbsent(peer, id -> random.nextLong(60_000))
          + network.nowMs();
    }

    void injectFault() {
      var peer = network.peer(random.nextInt(random.nextBoolean() ? 2 : 2 + REPORTERS));
      switch (random.nextInt(6)) {
        case 0 -> crash(peer, random.nextLong(PERIOD_MS));
        case 1 -> crash(peer, 0);
        case 2 -> disks.get(peer.id()).crashAfter(random.nextInt(12));
        case 3 -> network.partition(other -> other.equals(peer));
        case 4 -> {
          if (peer.index() >= 2) { // a reporter loses its data directory
            disks.put(peer.id(), new SimDisk(random));
            crash(peer, 0);
          }
        }
        default -> network.heal();
      }
    }

    void heal() {
      network.loss(Loss.none()).heal();
      disks.values().forEach(disk -> disk.crashAfter(Integer.MAX_VALUE));
      network.peers().forEach(peer -> crash(peer, 0));
    }

    private void crash(
        SimPeer<TelemetryCommand, TelemetryMessage, TelemetryCommand, TelemetryEvent> peer,
        long downMs) {
      network.kill(peer);
      network.after(
          downMs,
          () -> {
            if (!peer.alive()) {
              disks.get(peer.id()).crash();
              network.restart(peer);
              network.command(peer, new TelemetryCommand.Start());
            }
          });
    }

    private void onEvent(
        SimPeer<TelemetryCommand, TelemetryMessage, TelemetryCommand, TelemetryEvent> peer,
        TelemetryEvent event) {
      if (event instanceof TelemetryEvent.Measure(TaskConfig measured, long period)) {
        measuredMs.add(clockOf(peer.id()));
        if (measures) {
          int bucket = peer.index() % 2;
          truth.computeIfAbsent(period, unused -> new long[3])[bucket]++;
          network.command(peer, new TelemetryCommand.Measured(measured, period, bucket));
        }
      } else if (event instanceof TelemetryEvent.LeaderState state) {
        state.results().forEach(this::checkResult);
      }
    }

    private void checkResult(BatchResult result) {
      assertThat(results.computeIfAbsent(result.period(), period -> result)).isEqualTo(result);
      if (result.withheld().isEmpty()) {
        long[] measured = truth.get(result.period());
        long lost = measured[0] + measured[1] - result.reports();
        assertThat(lost).isNotNegative();
        assertThat(result.reports()).isGreaterThanOrEqualTo(MIN_BATCH);
        for (int bucket = 0; bucket < measured.length; bucket++) {
          assertThat(result.counts().get(bucket))
              .isBetween(Math.max(0, measured[bucket] - lost) - 2, measured[bucket] + 2);
        }
      }
    }

    private void check(
        SimPeer<TelemetryCommand, TelemetryMessage, TelemetryCommand, TelemetryEvent> peer,
        In<TelemetryCommand, TelemetryMessage, TelemetryCommand> in,
        Iterable<Out<TelemetryMessage, TelemetryCommand, TelemetryEvent>> effects,
        long nowMs) {
      for (var effect : effects) {
        if (effect instanceof Out.Ask(var to, long id, TelemetryMessage.Upload upload)) {
          assertThat(
                  uploads.computeIfAbsent(
                      List.of(peer.id(), upload.period()), key -> upload.report()))
              .as("one report for each reporter and period")
              .isEqualTo(upload.report());
        }
        if (effect instanceof Out.Reply(long id, TelemetryMessage.Collected share)
            && in instanceof In.Asked(var from, long same, TelemetryMessage.Collect collect)) {
          assertThat(shares.computeIfAbsent(collect.period(), period -> share))
              .as("one share for each period")
              .isEqualTo(share);
        }
      }
    }

    /** Runs a machine with its own clock, and turns an I/O error into a power cut. */
    private final class Host
        implements Machine<TelemetryCommand, TelemetryMessage, TelemetryCommand, TelemetryEvent> {
      private final PeerId self;
      private final TelemetryMachine machine;
      private boolean failed;

      Host(PeerId self, RandomGenerator own) {
        this.self = self;
        SimDisk disk = disks.computeIfAbsent(self, id -> new SimDisk(own));
        try {
          if (self.equals(task.leader().peer())) {
            machine = new LeaderMachine(List.of(fixture.leaderKeys), disk, own);
          } else if (self.equals(task.helper().peer())) {
            machine = new HelperMachine(List.of(fixture.helperKeys), disk, own, clockOf(self));
          } else {
            machine =
                new ReporterMachine(List.of(task), new ReportedPeriods(disk), own, clockOf(self));
          }
        } catch (IOException e) {
          throw new UncheckedIOException(e);
        }
      }

      @Override
      public void handle(
          In<TelemetryCommand, TelemetryMessage, TelemetryCommand> in,
          long nowMs,
          Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out) {
        try {
          if (!failed) {
            machine.handle(in, clockOf(self), out);
          }
        } catch (UncheckedIOException e) {
          failed = true;
          out.drain(discarded -> {});
          var peer = network.peers().stream().filter(one -> one.id().equals(self)).findAny();
          network.after(0, () -> crash(peer.orElseThrow(), 1_000));
        }
      }
    }
  }
}
