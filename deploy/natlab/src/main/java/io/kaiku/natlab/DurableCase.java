package io.kaiku.natlab;

import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * Checks the guarantees of durable topics under faults. The faults run one after another on the
 * same topic and subscription. At the end, each keeper is cut off and replays the whole topic.
 */
@Command(
    name = "durable",
    description = "No acknowledged event is lost while processes, disks, links and clocks fail.")
final class DurableCase implements Callable<Integer> {
  private static final int MAX_EVENTS = 2_000_000;
  private static final int MAX_RATE = 200_000;
  private static final int UNSUPPORTED = 77;

  @Spec private CommandSpec spec = CommandSpec.create();

  @Option(
      names = "--faults",
      split = ",",
      paramLabel = "FAULT",
      description = "Any of ${COMPLETION-CANDIDATES}. Default: all.")
  private List<DurableFault> faults = List.of(DurableFault.values());

  @Option(
      names = "--events",
      paramLabel = "N",
      description = "The least acknowledged events from the start of each fault. Default: 1000000.")
  private int events = 1_000_000;

  @Option(
      names = "--rate",
      paramLabel = "N",
      description = "The most events per second. Default: 70000.")
  private int rate = 70_000;

  @Option(
      names = "--timeout",
      paramLabel = "SECONDS",
      description = "The longest wait for each step of a fault. Default: 120.")
  private int timeoutSeconds = 120;

  @Option(names = "--set", paramLabel = "HOCON", description = "Further settings of all services.")
  private String settings = "";

  @Option(
      names = "--without-sync",
      description =
          "Test the lab itself: skip the keepers' syncs, and require that power-loss loses events.")
  private boolean withoutSync;

  @Option(
      names = "--directory",
      paramLabel = "DIR",
      description = "Keep the logs and disk images here. Default: keep only those of a failure.")
  private @Nullable Path directory;

  @Override
  public Integer call() throws IOException {
    if (events < 1_000
        || events > MAX_EVENTS
        || rate < 100
        || rate > MAX_RATE
        || timeoutSeconds < 1) {
      throw new ParameterException(
          spec.commandLine(),
          "--events must be 1000 to "
              + MAX_EVENTS
              + ", --rate 100 to "
              + MAX_RATE
              + ", and --timeout positive");
    }
    if (!LoopDisk.isSupported()) {
      System.err.println("This case needs loop devices: run it as root.");
      return UNSUPPORTED;
    }
    Path parent =
        Objects.requireNonNullElse(directory, Path.of(System.getProperty("java.io.tmpdir")));
    Path files =
        Files.createTempDirectory(Files.createDirectories(parent), "kaiku-durable-")
            .toAbsolutePath();
    try (var cluster = new DurableCluster(files, Duration.ofSeconds(timeoutSeconds), settings)) {
      cluster.start(DurableNode.ALL);
      printRow(
          "",
          "acknowledged",
          "failed",
          "lost",
          "reordered",
          "invented",
          "repeated",
          "fenced",
          "time");
      if (withoutSync) {
        runWithoutSync(cluster);
      } else {
        runFaults(cluster);
      }
    } catch (RuntimeException e) {
      System.out.println("FAILED: " + Objects.requireNonNullElse(e.getMessage(), e.toString()));
      System.out.println("The logs and disk images are in " + files);
      return 1;
    }
    if (directory == null) {
      Lab.delete(files);
    }
    return 0;
  }

  private void runFaults(DurableCluster cluster) throws IOException {
    for (DurableFault fault : faults) {
      long startNanos = System.nanoTime();
      var trial = new DurableTrial(cluster, events);
      try {
        trial.run(fault, rate);
        Verdict verdict = cluster.histories.judgeSubscription();
        print(fault.toString(), verdict, trial.failed(), startNanos);
        trial.check(verdict);
      } catch (RuntimeException e) {
        throw new IllegalStateException(
            fault + ": " + Objects.requireNonNullElse(e.getMessage(), e.toString()), e);
      }
    }
    long ended = cluster.total("replays") + DurableNode.KEEPERS.size();
    Lab.require(
        replayAtEachKeeperAlone(cluster).stream().allMatch(Verdict::isExactlyOnce),
        "a keeper does not have each event once and in order");
    Lab.require(cluster.total("replays") == ended, "a replay has not completed");
  }

  private void runWithoutSync(DurableCluster cluster) throws IOException {
    var trial = new DurableTrial(cluster, events);
    trial.warmUp(rate);
    // Each strace ends with its keeper, so the keepers sync again after the power loss.
    List<SyncFault> skips =
        DurableNode.KEEPERS.stream().map(cluster::on).map(SyncFault::skip).toList();
    cluster.await("syncs are skipped", () -> skips.stream().allMatch(SyncFault::hasStruck));
    trial.awaitCommitted();
    DurableFault.POWER_LOSS.inject(trial);
    trial.awaitAllKeepers();
    trial.pause();
    for (DurableNode keeper : DurableNode.KEEPERS) {
      trial.awaitUnavailable(keeper);
    }
    Lab.require(
        replayAtEachKeeperAlone(cluster).stream().allMatch(verdict -> verdict.lost() > 0),
        "the checker found no lost event, although the syncs were skipped");
  }

  private static List<Verdict> replayAtEachKeeperAlone(DurableCluster cluster) {
    long startNanos = System.nanoTime();
    try (var filter =
        PacketFilter.oneWay(
            cluster.hostsOf(DurableNode.ALL), cluster.hostsOf(DurableNode.KEEPERS))) {
      List<Verdict> verdicts = cluster.replay(DurableNode.KEEPERS);
      Lab.require(filter.matchedShare() > 0, "the keepers were not cut off");
      for (int i = 0; i < verdicts.size(); i++) {
        print("replay at " + DurableNode.KEEPERS.get(i), verdicts.get(i), 0, startNanos);
      }
      return verdicts;
    }
  }

  private static void print(String name, Verdict verdict, long failed, long startNanos) {
    printRow(
        name,
        verdict.acknowledged(),
        failed,
        verdict.lost(),
        verdict.reordered(),
        verdict.invented(),
        verdict.repeated(),
        verdict.fenced(),
        TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - startNanos) + " s");
  }

  private static void printRow(Object... cells) {
    System.out.printf(Locale.ROOT, "%-20s %12s %8s %8s %9s %8s %8s %6s %6s%n", cells);
  }
}
