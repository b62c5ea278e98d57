package io.kaiku.natlab;

import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Checks the guarantees of durable topics under faults. The faults run one after another on the
 * same topic and subscription. Then each keeper is cut off and replays the whole topic. The faults
 * that destroy events come last.
 */
@Command(
    name = "durable",
    description = "No acknowledged event is lost while processes, disks, links and clocks fail.")
final class DurableCase extends FaultCase {
  private static final int MAX_EVENTS = 2_000_000;
  private static final int MAX_RATE = 200_000;
  private static final int MIN_EVENT_BYTES = 32;
  private static final int MAX_EVENT_BYTES = 65_536;
  private static final int UNSUPPORTED = 77;

  /** The longest wait for each step of a fault. */
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  @Option(
      names = "--layout",
      paramLabel = "LAYOUT",
      description =
          "group, lone, growing or small-disks, which have the order topic, or publisher. Default:"
              + " group.")
  private DurableLayout layout = DurableLayout.GROUP;

  @Option(
      names = "--follower",
      description =
          "Let the faults of one keeper strike a follower of the group. Default: its leader.")
  private boolean follower;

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

  @Option(names = "--set", paramLabel = "HOCON", description = "Further settings of all services.")
  private String settings = "";

  @Option(
      names = "--without-sync",
      description =
          "Test the lab itself: skip the keepers' syncs, and require that power-loss loses events.")
  private boolean withoutSync;

  @Override
  public Integer call() throws IOException {
    requireOption(
        events >= 1_000 && events <= MAX_EVENTS, "--events must be 1000 to " + MAX_EVENTS);
    requireOption(rate >= 100 && rate <= MAX_RATE, "--rate must be 100 to " + MAX_RATE);
    requireOption(
        eventBytes >= MIN_EVENT_BYTES && eventBytes <= MAX_EVENT_BYTES,
        "--event-bytes must be " + MIN_EVENT_BYTES + " to " + MAX_EVENT_BYTES);
    List<DurableFault> possible =
        Stream.of(DurableFault.values()).filter(fault -> fault.appliesTo(layout)).toList();
    requireOption(
        possible.containsAll(faults), "the layout " + layout + " has only the faults " + possible);
    faults = faults.isEmpty() ? possible : faults;
    requireOption(
        !withoutSync || layout == DurableLayout.LONE, "--without-sync needs --layout lone");
    if (!LoopDisk.isSupported()) {
      System.err.println("This case needs loop devices: run it as root.");
      return UNSUPPORTED;
    }
    System.out.println("A pause in brackets includes a time without a healthy majority.");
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
    runUntilFailure(
        files -> new DurableCluster(layout, eventBytes, files, TIMEOUT, settings), steps());
    return summarise();
  }

  private List<Step<DurableCluster>> steps() {
    List<Step<DurableCluster>> steps = new ArrayList<>();
    steps.add(new Step<>("start", DurableCluster::install));
    if (withoutSync) {
      steps.add(new Step<>("power-loss without syncs", this::runWithoutSync));
      return steps;
    }
    faults.stream()
        .filter(fault -> !fault.destroysEvents(layout))
        .map(this::stepOf)
        .forEach(steps::add);
    steps.add(new Step<>("replays", DurableCase::checkReplays));
    faults.stream()
        .filter(fault -> fault.destroysEvents(layout))
        .map(this::stepOf)
        .forEach(steps::add);
    steps.add(new Step<>("repeated IDs", DurableCase::checkIdsWereRepeated));
    return steps;
  }

  private Step<DurableCluster> stepOf(DurableFault fault) {
    return new Step<>(fault.toString(), cluster -> run(fault, cluster));
  }

  private static void checkReplays(DurableCluster cluster) {
    long ended = cluster.total("replays") + cluster.keepers.size();
    Lab.require(
        replayAtEachKeeperAlone(cluster).stream().allMatch(Verdict::isExactlyOnce),
        "a keeper does not have each event once and in order");
    Lab.require(cluster.total("replays") == ended, "a replay has not completed");
  }

  private static void checkIdsWereRepeated(DurableCluster cluster) {
    System.out.println(cluster.total("deduplicated") + " events repeated an ID and were dropped.");
    Lab.require(cluster.total("deduplicated") > 0, "no event has repeated an ID; raise --rate");
  }

  private void run(DurableFault fault, DurableCluster cluster) throws IOException {
    long startNanos = System.nanoTime();
    var trial = new DurableTrial(cluster, events);
    trial.run(fault, rate, follower ? DurableNode.KEEPER_US : DurableNode.KEEPER_EU);
    Verdict verdict = cluster.history.judgeSubscription();
    double seconds = (double) trial.longestPause().toMillis() / 1e3;
    String pause = String.format(Locale.ROOT, trial.isOutage() ? "(%.1f s)" : "%.1f s", seconds);
    print(fault.toString(), verdict, trial.failed(), pause, startNanos);
    trial.check(verdict);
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
    trial.awaitLogged(cluster.keepers, "acknowledged events");
    Lab.require(
        replayAtEachKeeperAlone(cluster).stream().allMatch(verdict -> verdict.lost() > 0),
        "the checker found no lost event, although the syncs were skipped");
  }

  private static List<Verdict> replayAtEachKeeperAlone(DurableCluster cluster) {
    long startNanos = System.nanoTime();
    try (var filter =
        PacketFilter.oneWay(cluster.hostsOf(cluster.nodes()), cluster.hostsOf(cluster.keepers))) {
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
    System.out.printf(Locale.ROOT, "%-23s %12s %8s %9s %8s %9s %8s %6s %8s %6s %6s%n", cells);
  }
}
