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
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * Checks the guarantees of durable topics under faults. The faults run one after another on the
 * same topic and subscription. Then each keeper is cut off and replays the whole topic. The faults
 * that destroy events come last.
 */
@Command(
    name = "durable",
    description = "No acknowledged event is lost while processes, disks, links and clocks fail.")
final class DurableCase implements Callable<Integer> {
  private static final int MAX_EVENTS = 2_000_000;
  private static final int MAX_RATE = 200_000;
  private static final int MAX_EVENT_BYTES = 65_536;
  private static final int UNSUPPORTED = 77;

  @Spec private CommandSpec spec = CommandSpec.create();

  @Option(
      names = "--layout",
      paramLabel = "LAYOUT",
      description = "group or lone, which have the order topic, or publisher. Default: group.")
  private DurableLayout layout = DurableLayout.GROUP;

  @Option(
      names = "--follower",
      description =
          "Let the faults of one keeper strike a follower of the group. Default: its leader.")
  private boolean follower;

  @Option(
      names = "--max-pause",
      paramLabel = "SECONDS",
      description =
          "Fail if a publisher with a healthy majority waits longer for an acknowledgement."
              + " Default: only report the pause.")
  private int maxPauseSeconds = Integer.MAX_VALUE;

  @Option(
      names = "--event-bytes",
      paramLabel = "N",
      description =
          "The size of an event. A group takes a snapshot after each 256 MiB. Default: 32.")
  private int eventBytes = 32;

  @Option(
      names = "--faults",
      split = ",",
      paramLabel = "FAULT",
      description = "Any of ${COMPLETION-CANDIDATES}. Default: all that the layout can have.")
  private List<DurableFault> faults = List.of();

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
    if (eventBytes < Long.BYTES || eventBytes > MAX_EVENT_BYTES) {
      throw new ParameterException(
          spec.commandLine(), "--event-bytes must be 8 to " + MAX_EVENT_BYTES);
    }
    List<DurableFault> possible =
        Stream.of(DurableFault.values()).filter(fault -> fault.appliesTo(layout)).toList();
    if (!possible.containsAll(faults)) {
      throw new ParameterException(
          spec.commandLine(), "the layout " + layout + " has only the faults " + possible);
    }
    faults = faults.isEmpty() ? possible : faults;
    if (withoutSync && layout != DurableLayout.PUBLISHER) {
      throw new ParameterException(spec.commandLine(), "--without-sync needs --layout publisher");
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
    try (var cluster =
        new DurableCluster(
            layout, eventBytes, files, Duration.ofSeconds(timeoutSeconds), settings)) {
      cluster.install();
      printRow(
          "",
          "acknowledged",
          "failed",
          "pause",
          "lost",
          "reordered",
          "invented",
          "twice",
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
      if (!fault.destroysEvents(layout)) {
        run(fault, cluster);
      }
    }
    long ended = cluster.total("replays") + cluster.keepers.size();
    Lab.require(
        replayAtEachKeeperAlone(cluster).stream().allMatch(Verdict::isExactlyOnce),
        "a keeper does not have each event once and in order");
    Lab.require(cluster.total("replays") == ended, "a replay has not completed");
    for (DurableFault fault : faults) {
      if (fault.destroysEvents(layout)) {
        run(fault, cluster);
      }
    }
    if (layout.isOrdered()) {
      System.out.println(cluster.total("duplicates") + " events repeated an ID and were dropped.");
      Lab.require(cluster.total("duplicates") > 0, "no event has repeated an ID; raise --rate");
    }
    System.out.println("A pause in brackets includes a time without a healthy majority.");
  }

  private void run(DurableFault fault, DurableCluster cluster) throws IOException {
    long startNanos = System.nanoTime();
    var trial = new DurableTrial(cluster, events);
    try {
      trial.run(fault, rate, follower ? DurableNode.KEEPER_US : DurableNode.KEEPER_EU);
      Verdict verdict = cluster.histories.judgeSubscription();
      double seconds = (double) trial.longestPause().toMillis() / 1e3;
      String pause = String.format(Locale.ROOT, trial.isOutage() ? "(%.1f s)" : "%.1f s", seconds);
      print(fault.toString(), verdict, trial.failed(), pause, startNanos);
      trial.check(verdict);
      Lab.require(trial.isOutage() || seconds <= maxPauseSeconds, "publishing paused for " + pause);
    } catch (RuntimeException e) {
      throw new IllegalStateException(
          fault + ": " + Objects.requireNonNullElse(e.getMessage(), e.toString()), e);
    }
  }

  private void runWithoutSync(DurableCluster cluster) throws IOException {
    var trial = new DurableTrial(cluster, events);
    trial.warmUp(rate);
    // Each strace ends with its keeper, so the keepers sync again after the power loss.
    List<SyncFault> skips = cluster.keepers.stream().map(cluster::on).map(SyncFault::skip).toList();
    cluster.await("syncs are skipped", () -> skips.stream().allMatch(SyncFault::hasStruck));
    trial.awaitCommitted();
    DurableFault.POWER_LOSS.inject(trial);
    trial.awaitAllKeepers();
    trial.pause();
    for (DurableNode keeper : cluster.keepers) {
      trial.awaitUnavailable(keeper);
    }
    Lab.require(
        replayAtEachKeeperAlone(cluster).stream().allMatch(verdict -> verdict.lost() > 0),
        "the checker found no lost event, although the syncs were skipped");
  }

  private static List<Verdict> replayAtEachKeeperAlone(DurableCluster cluster) {
    long startNanos = System.nanoTime();
    try (var filter =
        PacketFilter.oneWay(cluster.hostsOf(cluster.nodes), cluster.hostsOf(cluster.keepers))) {
      List<Verdict> verdicts = cluster.replay(cluster.keepers);
      Lab.require(filter.matchedShare() > 0, "the keepers were not cut off");
      for (int i = 0; i < verdicts.size(); i++) {
        print("replay at " + cluster.keepers.get(i), verdicts.get(i), 0, "", startNanos);
      }
      return verdicts;
    }
  }

  private static void print(
      String name, Verdict verdict, long failed, String pause, long startNanos) {
    printRow(
        name,
        verdict.acknowledged(),
        failed,
        pause,
        verdict.lost(),
        verdict.reordered(),
        verdict.invented(),
        verdict.duplicated() + verdict.misplaced(),
        verdict.repeated(),
        verdict.fenced(),
        TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - startNanos) + " s");
  }

  private static void printRow(Object... cells) {
    System.out.printf(Locale.ROOT, "%-20s %12s %8s %9s %8s %9s %8s %6s %8s %6s %6s%n", cells);
  }
}
