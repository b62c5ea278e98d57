package io.kaiku.natlab;

import static io.kaiku.natlab.DurableNode.KEEPER_AP;
import static io.kaiku.natlab.DurableNode.KEEPER_EU;
import static io.kaiku.natlab.DurableNode.KEEPER_US;
import static io.kaiku.natlab.DurableNode.SPARE_AP;

import io.kaiku.natlab.HostLayout.Host;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;

/**
 * The faults that kill new keepers while they copy the topic. Meanwhile the group must need no more
 * keepers than before, and it must complete the change once they are back.
 */
final class KeeperChanges {
  /** The least size of the topic, so that the other traffic of a new keeper is small beside it. */
  private static final long MIN_TOPIC_BYTES = 2 << 20;

  /** Exceeds the time for which a leader goes on without a majority. */
  private static final Duration DEAD_TIME = Duration.ofSeconds(10);

  private static final List<DurableNode> ADDED = List.of(KEEPER_US, KEEPER_AP);

  private KeeperChanges() {}

  /** Grows from one keeper to three. The first must work alone while the others are dead. */
  static void interruptGrowth(DurableTrial trial) throws IOException {
    Lab.require(trial.cluster.keepers.size() == 1, "the growth must be the first fault");
    killWhileCopying(trial, ADDED);
    workWithout(trial, ADDED);
  }

  /** Replaces keeper-ap. Two of the three old members must suffice while the new one is dead. */
  static void interruptReplacement(DurableTrial trial) throws IOException {
    DurableCluster cluster = trial.cluster;
    if (cluster.keepers.size() == 1) {
      startKeepers(cluster, ADDED);
      requestChange(cluster);
      awaitChange(cluster);
    }
    Lab.require(cluster.keepers.remove(KEEPER_AP), "keeper-ap has already been replaced");
    killWhileCopying(trial, List.of(SPARE_AP));
    cluster.kill(List.of(KEEPER_US));
    workWithout(trial, List.of(KEEPER_US, SPARE_AP));
    cluster.stop(KEEPER_AP);
  }

  /**
   * Adds keepers, and kills them when one has received half as many bytes as the topic has. A quota
   * stops the copy there, however fast it is.
   */
  private static void killWhileCopying(DurableTrial trial, List<DurableNode> added)
      throws IOException {
    DurableCluster cluster = trial.cluster;
    List<Host> members =
        cluster.hostsOf(DurableNode.KEEPERS.stream().filter(cluster::isRunning).toList());
    startKeepers(cluster, added);
    while (topicBytes(cluster, KEEPER_EU) < MIN_TOPIC_BYTES) {
      trial.awaitCommitted();
    }
    long bytes = topicBytes(cluster, KEEPER_EU);
    try (var quota = PacketFilter.quota(members, cluster.hostsOf(added), bytes / 2)) {
      requestChange(cluster);
      cluster.await("a new keeper copies", () -> quota.matchedShare() > 0);
      cluster.kill(added);
    }
    Lab.require(
        added.stream().map(cluster::groupLogOf).anyMatch(Files::exists),
        "no new keeper had begun to join");
    for (DurableNode keeper : added) {
      Lab.require(topicBytes(cluster, keeper) < bytes, keeper + " had copied the whole topic");
    }
  }

  private static void workWithout(DurableTrial trial, List<DurableNode> dead) {
    trial.cluster.hold(DEAD_TIME);
    trial.awaitAllWorking();
    trial.awaitCommitted();
    trial.cluster.start(dead);
    awaitChange(trial.cluster);
  }

  private static void startKeepers(DurableCluster cluster, List<DurableNode> added) {
    added.forEach(cluster::addKeeper);
    cluster.start(added);
  }

  private static void requestChange(DurableCluster cluster) {
    cluster.on(KEEPER_EU).send(cluster.membersCommand());
  }

  private static void awaitChange(DurableCluster cluster) {
    cluster.await("the group has its new members", cluster.on(KEEPER_EU)::isIdle);
  }

  private static long topicBytes(DurableCluster cluster, DurableNode keeper) throws IOException {
    return StoreDamage.segmentBytes(cluster.storeOf(keeper));
  }
}
