package io.kaiku.natlab;

import static io.kaiku.natlab.DurableNode.CONSUMER_EU;
import static io.kaiku.natlab.DurableNode.EU;
import static io.kaiku.natlab.DurableNode.KEEPER_EU;
import static io.kaiku.natlab.DurableNode.KEEPER_US;
import static io.kaiku.natlab.DurableNode.PUBLISHERS;
import static io.kaiku.natlab.DurableNode.PUBLISHER_EU;

import io.kaiku.interop.PeerProcess;
import io.kaiku.lab.faults.WorkerHandle;
import io.kaiku.natlab.HostLayout.Host;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/**
 * The faults of {@link DurableCase}. Each one checks that it has taken effect. Those that make a
 * keeper read or fetch its whole store come first, while that is small.
 */
enum DurableFault {
  STORE_WIPED,
  STORE_RESTORED,
  VOLUME_WIPED,
  VOLUME_RESTORED,
  FILES_TRUNCATED,
  BITS_FLIPPED,
  LOG_TRUNCATED,
  LOG_BITS_FLIPPED,
  KEEPER_KILLED,
  PUBLISHER_KILLED,
  PUBLISHERS_RESTARTED,
  CONSUMER_KILLED,
  DATA_CENTRE_KILLED,
  KEEPER_FROZEN,
  CLIENTS_FROZEN,
  POWER_LOSS,
  DISK_FULL,
  DISK_READ_ONLY,
  DISK_FAILING,
  DISK_SLOW,
  DISK_HUNG,
  KEEPER_CUT_OFF,
  PARTITION,
  ONE_WAY_PARTITION,
  CLOCK_JUMPS,
  SMALL_LIMITS,
  ROLLING_RESTART,
  HASTY_RESTART,
  NEW_ADDRESS,
  DOUBLE_FAULT,
  GROWTH_INTERRUPTED,
  REPLACEMENT_INTERRUPTED,
  TOPIC_FILLS_DISKS;

  /** The keeper of most faults. A publisher and a consumer have it as their nearest one. */
  private static final List<DurableNode> VICTIM = List.of(KEEPER_EU);

  private static final String SILENT = "does not respond";
  private static final String FULL = "its disk is full";
  private static final String FAILED = "its store has failed";
  private static final Duration OUTAGE = Duration.ofSeconds(5);
  private static final int SLOW_SYNC_MS = 100;
  private static final int SMALL_HEAP_MIB = 128;
  private static final int FEW_DESCRIPTORS = 256;

  /**
   * On a small disk, a group stops at 64 MiB of free space, and resumes at 96. Half of what a topic
   * takes is Raft log, so this leaves it 64 MiB that a deletion frees.
   */
  private static final long ROOM_FOR_TOPIC_BYTES = 192 << 20;

  boolean appliesTo(DurableLayout layout) {
    return switch (this) {
      case VOLUME_WIPED,
          VOLUME_RESTORED,
          LOG_TRUNCATED,
          LOG_BITS_FLIPPED,
          HASTY_RESTART,
          DOUBLE_FAULT,
          DATA_CENTRE_KILLED,
          PARTITION ->
          layout == DurableLayout.GROUP;
      case GROWTH_INTERRUPTED, REPLACEMENT_INTERRUPTED -> layout == DurableLayout.GROWING;
      case TOPIC_FILLS_DISKS -> layout == DurableLayout.SMALL_DISKS;
      default -> layout != DurableLayout.GROWING && layout != DurableLayout.SMALL_DISKS;
    };
  }

  /** Returns whether it destroys acknowledged events, which the keepers must then report. */
  boolean destroysEvents(DurableLayout layout) {
    return switch (this) {
      case STORE_WIPED, STORE_RESTORED, FILES_TRUNCATED, BITS_FLIPPED ->
          layout == DurableLayout.LONE;
      default -> this == DOUBLE_FAULT;
    };
  }

  /** Applies the fault while events flow, and returns when it is over. */
  void inject(DurableTrial trial) throws IOException {
    DurableCluster cluster = trial.cluster;
    if (cluster.layout == DurableLayout.LONE && destroysEvents(cluster.layout)) {
      DurableLoss.damageOnlyCopy(trial, this);
      return;
    }
    switch (this) {
      case STORE_WIPED, VOLUME_WIPED, FILES_TRUNCATED, LOG_TRUNCATED, LOG_BITS_FLIPPED -> {
        trial.publishUntil(0.2);
        cluster.kill(VICTIM);
        damage(cluster);
        cluster.start(VICTIM);
        if (this == LOG_TRUNCATED || this == LOG_BITS_FLIPPED) {
          trial.awaitLogged(VICTIM, "copy of the group's log has been moved");
        }
      }
      case STORE_RESTORED, VOLUME_RESTORED -> restore(trial);
      case BITS_FLIPPED -> flipBits(trial);
      case KEEPER_KILLED -> {
        cluster.kill(VICTIM);
        holdWithoutKeeper(trial, SILENT);
        cluster.start(VICTIM);
      }
      case PUBLISHER_KILLED -> {
        trial.publishUntil(0.2);
        cluster.kill(List.of(PUBLISHER_EU));
        Lab.require(cluster.on(PUBLISHER_EU).get("open") > 0, "the publisher had no open events");
        cluster.start(List.of(PUBLISHER_EU));
      }
      case PUBLISHERS_RESTARTED -> {
        for (DurableNode publisher :
            List.of(PUBLISHER_EU, DurableNode.PUBLISHER_US, PUBLISHER_EU)) {
          cluster.restart(List.of(publisher));
          trial.awaitAllWorking();
        }
      }
      case CONSUMER_KILLED -> killUntilTakeOver(trial, List.of(CONSUMER_EU));
      case DATA_CENTRE_KILLED -> killUntilTakeOver(trial, EU);
      case KEEPER_FROZEN -> {
        cluster.signal("STOP", VICTIM);
        holdWithoutKeeper(trial, SILENT);
        cluster.signal("CONT", VICTIM);
      }
      case CLIENTS_FROZEN -> freezeClients(trial);
      case POWER_LOSS -> cutPower(trial);
      case DISK_FULL -> fillDisks(trial);
      case DISK_READ_ONLY -> {
        cluster.diskOf(KEEPER_EU).makeReadOnly();
        holdWithFailedStore(trial);
        cluster.stop(KEEPER_EU);
        cluster.diskOf(KEEPER_EU).remount();
        cluster.start(VICTIM);
      }
      case DISK_FAILING -> {
        try (var fault = SyncFault.fail(cluster.on(KEEPER_EU))) {
          cluster.await("a sync has failed", fault::hasStruck);
          holdWithFailedStore(trial);
        }
        trial.awaitAllKeepers();
      }
      case DISK_SLOW -> {
        List<SyncFault> delays =
            majorityOf(cluster)
                .map(keeper -> SyncFault.delay(cluster.on(keeper), SLOW_SYNC_MS))
                .toList();
        try {
          cluster.await("syncs are delayed", () -> delays.stream().allMatch(SyncFault::hasStruck));
          trial.publishUntil(0.5);
        } finally {
          delays.forEach(SyncFault::close);
        }
      }
      case DISK_HUNG -> {
        cluster.diskOf(KEEPER_EU).freeze();
        try {
          holdWithoutKeeper(trial, SILENT);
          trial.awaitLogged(VICTIM, "check the disk");
        } finally {
          cluster.diskOf(KEEPER_EU).thaw();
        }
      }
      case KEEPER_CUT_OFF, ONE_WAY_PARTITION -> {
        List<Host> victim = cluster.hostsOf(VICTIM);
        List<Host> others = hostsBut(trial, VICTIM);
        try (var filter =
            this == KEEPER_CUT_OFF
                ? PacketFilter.partition(victim, others)
                : PacketFilter.oneWay(victim, others)) {
          holdWithoutKeeper(trial, SILENT);
          Lab.require(filter.matchedShare() > 0, "the cut dropped no packet");
        }
      }
      case PARTITION -> partition(trial);
      case CLOCK_JUMPS -> shiftClocks(trial);
      case SMALL_LIMITS -> limitResources(trial);
      case ROLLING_RESTART -> {
        allowOutageIfLone(trial);
        for (DurableNode node : cluster.nodes()) {
          cluster.restart(List.of(node));
          trial.awaitAllKeepers();
          if (cluster.keepers.contains(node)) {
            cluster.awaitWholeGroup();
          }
        }
      }
      case HASTY_RESTART -> {
        // Each keeper stops before the previous one has caught up, so publishers wait for that one.
        trial.allowPause();
        for (DurableNode keeper : cluster.keepers) {
          cluster.restart(List.of(keeper));
          trial.awaitAllKeepers();
        }
      }
      case NEW_ADDRESS -> {
        // Nothing listens at the address in the manifest, so all others must learn the new one.
        cluster.giveNewHost(KEEPER_EU);
        allowOutageIfLone(trial);
        cluster.restart(VICTIM);
      }
      case DOUBLE_FAULT -> DurableLoss.rollBackWhileOtherCopyIsAway(trial);
      case GROWTH_INTERRUPTED -> KeeperChanges.interruptGrowth(trial);
      case REPLACEMENT_INTERRUPTED -> KeeperChanges.interruptReplacement(trial);
      case TOPIC_FILLS_DISKS -> fillDisksWithTopic(trial);
    }
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /**
   * Checks that keeper-eu has a problem, and that publishers and consumers work without it. Without
   * a lone keeper, they must stall.
   */
  private static void holdWithoutKeeper(DurableTrial trial, String problem) {
    if (trial.cluster.layout == DurableLayout.LONE) {
      trial.allowOutage();
      trial.awaitStall(OUTAGE);
      return;
    }
    trial.awaitProblem(KEEPER_EU, problem);
    trial.awaitAllWorking();
    trial.publishUntil(0.5);
  }

  private static void holdWithFailedStore(DurableTrial trial) {
    holdWithoutKeeper(trial, FAILED);
    trial.awaitGrowth("live", VICTIM);
    trial.awaitLogged(VICTIM, "; check the disk");
  }

  private static void allowOutageIfLone(DurableTrial trial) {
    if (trial.cluster.layout == DurableLayout.LONE) {
      trial.allowOutage();
    }
  }

  /** Returns keepers of which each acknowledgement needs one. */
  private static Stream<DurableNode> majorityOf(DurableCluster cluster) {
    return Stream.of(KEEPER_EU, KEEPER_US).filter(cluster.keepers::contains);
  }

  /** Alters the files of keeper-eu. A restore needs an earlier {@link #backUp}. */
  void damage(DurableCluster cluster) throws IOException {
    switch (this) {
      case STORE_WIPED, VOLUME_WIPED -> StoreDamage.wipe(directoriesAt(cluster));
      case STORE_RESTORED, VOLUME_RESTORED -> StoreDamage.rollBack(directoriesAt(cluster));
      case FILES_TRUNCATED -> StoreDamage.truncate(cluster.storeOf(KEEPER_EU));
      case BITS_FLIPPED -> StoreDamage.flipBits(cluster.storeOf(KEEPER_EU));
      case LOG_TRUNCATED -> StoreDamage.truncateGroupLog(cluster.groupLogOf(KEEPER_EU));
      case LOG_BITS_FLIPPED -> StoreDamage.flipBitsInGroupLog(cluster.groupLogOf(KEEPER_EU));
      default -> throw new IllegalStateException(this + " damages no file");
    }
  }

  void backUp(DurableCluster cluster) {
    StoreDamage.backUp(cluster, KEEPER_EU, directoriesAt(cluster));
  }

  private List<Path> directoriesAt(DurableCluster cluster) {
    return this == VOLUME_WIPED || this == VOLUME_RESTORED
        ? cluster.volumeOf(KEEPER_EU)
        : List.of(cluster.storeOf(KEEPER_EU));
  }

  private void restore(DurableTrial trial) throws IOException {
    DurableCluster cluster = trial.cluster;
    backUp(cluster);
    trial.publishUntil(0.2);
    trial.awaitCommitted();
    cluster.kill(VICTIM);
    damage(cluster);
    // A vote of the restored keeper in the election that follows its end would be a double fault.
    trial.awaitCommitted();
    cluster.start(VICTIM);
  }

  /** The scrubber takes a day for a pass, so a replay must find the damage. */
  private static void flipBits(DurableTrial trial) throws IOException {
    trial.publishUntil(0.2);
    StoreDamage.flipBits(trial.cluster.storeOf(KEEPER_EU));
    trial.finishPublishing();
    trial.awaitSettled();
    var verdict = trial.cluster.replay(VICTIM).getFirst();
    Lab.require(verdict.isExactlyOnce(), "a replay at the damaged keeper has " + verdict);
    trial.awaitLogged(VICTIM, "are damaged");
  }

  private static void killUntilTakeOver(DurableTrial trial, List<DurableNode> victims) {
    trial.allowRepeats();
    trial.cluster.kill(victims);
    trial.awaitTakeOver();
    trial.cluster.start(victims);
  }

  private static void freezeClients(DurableTrial trial) {
    List<DurableNode> victims = List.of(PUBLISHER_EU, CONSUMER_EU);
    trial.allowFailedPublishes(victims);
    trial.allowRepeats();
    trial.allowOneLateCall();
    trial.cluster.signal("STOP", victims);
    trial.awaitTakeOver();
    trial.cluster.signal("CONT", victims);
  }

  /** Cuts the power of all keepers. The publishers do not send acknowledged events again. */
  private static void cutPower(DurableTrial trial) {
    trial.allowOutage();
    trial.publishUntil(0.2);
    trial.cluster.kill(trial.cluster.keepers);
    trial.cluster.keepers.forEach(keeper -> trial.cluster.diskOf(keeper).cutPower());
    trial.cluster.start(trial.cluster.keepers);
  }

  /**
   * A minority of full disks stops nothing. A majority stops durable publishing, and nothing else.
   */
  private static void fillDisks(DurableTrial trial) {
    DurableCluster cluster = trial.cluster;
    cluster.diskOf(KEEPER_EU).fill();
    holdWithoutKeeper(trial, FULL);
    trial.awaitLogged(VICTIM, "has no space left");
    if (cluster.keepers.contains(KEEPER_US)) {
      Lab.require(trial.failed() == 0, "publishes have failed with only one full disk");
      trial.allowFailedPublishes(PUBLISHERS);
      cluster.diskOf(KEEPER_US).fill();
    }
    cluster.await(
        "the publishers' errors say '" + FULL + "'",
        () -> cluster.all(PUBLISHERS, one -> one.text("lastFailure").contains(FULL)));
    trial.awaitGrowth("live", trial.cluster.keepers);
    trial.awaitCommitted();
    majorityOf(cluster).forEach(keeper -> cluster.diskOf(keeper).free());
  }

  /** A second topic fills all disks. Its deletion must end the outage, without a restart. */
  private static void fillDisksWithTopic(DurableTrial trial) {
    DurableCluster cluster = trial.cluster;
    trial.publishUntil(1);
    trial.allowFailedPublishes(PUBLISHERS);
    cluster.keepers.forEach(keeper -> cluster.diskOf(keeper).leaveFree(ROOM_FOR_TOPIC_BYTES));
    String refusal = cluster.execute(KEEPER_EU, "keeper fill bulk").path("refusal").asText();
    Lab.require(refusal.contains(FULL), "the filling has ended with " + refusal);
    cluster.keepers.forEach(keeper -> trial.awaitProblem(keeper, FULL));
    trial.awaitStall(OUTAGE);
    cluster.execute(KEEPER_US, "keeper delete bulk");
  }

  private static void partition(DurableTrial trial) {
    DurableCluster cluster = trial.cluster;
    trial.allowFailedPublishes(EU);
    trial.allowRepeats();
    try (var filter = PacketFilter.partition(cluster.hostsOf(EU), hostsBut(trial, EU))) {
      trial.awaitProblem(KEEPER_EU, SILENT);
      long acknowledged = cluster.on(PUBLISHER_EU).get("acknowledged");
      trial.awaitTakeOver();
      Lab.require(filter.matchedShare() > 0, "the cut dropped no packet");
      Lab.require(
          cluster.on(PUBLISHER_EU).get("acknowledged") == acknowledged,
          "events were acknowledged within one data centre");
    }
  }

  /** Moves the time of day in eu far beyond the retention, then into the past, and then back. */
  private static void shiftClocks(DurableTrial trial) throws IOException {
    DurableCluster cluster = trial.cluster;
    // A peer takes a forward jump for a suspension of its host, so its timeouts and leases end.
    trial.allowFailedPublishes(EU);
    allowOutageIfLone(trial);
    trial.allowRepeats();
    Path file = Files.writeString(cluster.directory.resolve("clock"), "+0d");
    cluster.restart(
        EU,
        "env",
        "LD_PRELOAD=/usr/$LIB/faketime/libfaketimeMT.so.1",
        "FAKETIME_TIMESTAMP_FILE=" + file,
        "FAKETIME_CACHE_DURATION=1",
        "FAKETIME_DONT_FAKE_MONOTONIC=1",
        "FAKETIME_FORCE_MONOTONIC_FIX=0");
    trial.awaitAllWorking();
    for (int days : new int[] {365, -30, 0}) {
      Path next =
          Files.writeString(file.resolveSibling("next"), String.format(Locale.ROOT, "%+dd", days));
      Files.move(next, file, StandardCopyOption.ATOMIC_MOVE);
      cluster.await(
          "the clocks are wrong by " + days + " days",
          () ->
              EU.stream()
                  .map(node -> cluster.on(node).get("clockMs") - System.currentTimeMillis())
                  .allMatch(errorMs -> Math.round(errorMs / 86_400e3) == days));
      if (days < 0 && cluster.layout == DurableLayout.LONE) {
        // Events with such a timestamp would expire as soon as the only clock is corrected.
        trial.awaitProblem(KEEPER_EU, "correct the clock");
      } else {
        trial.awaitCommitted();
        trial.awaitAllWorking();
      }
    }
  }

  /**
   * Limits the processes in eu, next to a busy loop, and opens too many connections to the keeper.
   */
  private static void limitResources(DurableTrial trial) throws IOException {
    DurableCluster cluster = trial.cluster;
    allowOutageIfLone(trial);
    cluster.restart(
        EU,
        "prlimit",
        "--nofile=" + FEW_DESCRIPTORS,
        "env",
        "_JAVA_OPTIONS=-Xmx" + SMALL_HEAP_MIB + "m");
    for (DurableNode node : EU) {
      WorkerHandle process = cluster.on(node);
      Lab.require(
          process.get("maxHeap") <= (long) SMALL_HEAP_MIB << 20
              && Lab.contains(
                  Path.of("/proc/" + process.pid() + "/limits"), " " + FEW_DESCRIPTORS + " "),
          node + " runs without the limits");
    }
    trial.awaitAllKeepers();
    List<Socket> idle = new ArrayList<>();
    PeerProcess busy = PeerProcess.start("busy loop", List.of("sh", "-c", "while :; do :; done"));
    try {
      while (idle.size() < 2 * FEW_DESCRIPTORS) {
        idle.add(new Socket(cluster.hostsOf(VICTIM).getFirst().address(), 4001));
      }
      trial.awaitAllKeepers();
      trial.awaitAllWorking();
    } finally {
      busy.kill();
      for (Socket socket : idle) {
        socket.close();
      }
    }
  }

  private static List<Host> hostsBut(DurableTrial trial, List<DurableNode> excluded) {
    return trial.cluster.hostsOf(
        trial.cluster.nodes().stream().filter(node -> !excluded.contains(node)).toList());
  }
}
