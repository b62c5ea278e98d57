package io.kaiku.compat;

import io.kaiku.compat.probe.FleetMember;
import io.kaiku.trust.NetworkDirectory;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.stream.IntStream;

/**
 * Runs three {@link FleetMember}s of a release and of the current build side by side, and restarts
 * them on their data directories: one is upgraded, and another is rolled back. Each version has the
 * majority of the keepers at some time. No event may be lost, and every replica must do its share.
 * An open network is then closed.
 */
final class MixedFleet {
  private static final List<String> CONSUMERS = List.of("durable", "group");

  private final Replicas all;
  private final SortedMap<String, ProbeProcess> replicas;
  private final List<String> published = new ArrayList<>();
  private final List<String> faults = new ArrayList<>();
  private int rounds;

  private MixedFleet(Replicas all) {
    this.all = all;
    this.replicas = all.running();
  }

  /**
   * Returns one line for each fault.
   *
   * @param hasPolicy whether the current peers have certificates and a policy, and admit the others
   *     by their member list
   */
  static List<String> faults(Build current, Build release, boolean hasPolicy) throws Exception {
    try (var replicas = new Replicas(FleetMember.class)) {
      var fleet = new MixedFleet(replicas);
      String settings =
          hasPolicy
              ? MixedBus.secure(
                  replicas.directory,
                  /* network= */ "",
                  "shop, @members may publish, consume, keep, call, serve * as *",
                  List.of(replicas.idOf("a"), replicas.idOf("b"), replicas.idOf("c")))
              : "";
      replicas.startGroup(release);
      replicas.start("c", current, settings);
      fleet.check("mixed");
      replicas.start("b", current, settings);
      fleet.check("upgraded");
      replicas.start("c", release);
      fleet.check("rolled-back");
      if (!hasPolicy) {
        fleet.close(current);
      }
      return fleet.faults;
    }
  }

  /**
   * Upgrades keepers whose topic still has publisher order, and kills each of them after a part of
   * the one command that converts it.
   */
  static List<String> faultsAfterMissedConversion(Build current, Build release) throws Exception {
    try (var replicas = new Replicas(FleetMember.class)) {
      var fleet = new MixedFleet(replicas);
      for (String name : Replicas.KEEPERS) {
        replicas.start(name, release);
      }
      fleet.check("released");
      for (String name : Replicas.KEEPERS) {
        replicas.start(name, current).await("ready");
      }
      fleet.checkReplays("sealed");
      for (String name : Replicas.KEEPERS) {
        var unused = replicas.command(current, "topics convert orders --timeout 0");
        replicas.kill(name);
        replicas.start(name, current).await("address");
      }
      replicas.require(current, "topics convert orders", "has one order");
      fleet.check("converted");
      return fleet.faults;
    }
  }

  /** Upgrades the clients of a lone keeper whose topic has publisher order, and then the keeper. */
  static List<String> faultsOfLoneKeeper(Build current, Build release) throws Exception {
    try (var replicas = new Replicas(FleetMember.class, List.of())) {
      var fleet = new MixedFleet(replicas);
      String keep = "kaiku.durable.keep = [orders]";
      replicas.start("a", release, keep);
      replicas.start("b", release);
      replicas.start("c", current);
      fleet.check("released-keeper");
      replicas.start("a", current, keep).await("address");
      replicas.start("c", current).await("address");
      fleet.check("upgraded-keeper");
      return fleet.faults;
    }
  }

  /** Gives each replica a ticket in one rolling restart, and then closes the network. */
  private void close(Build current) throws Exception {
    NetworkDirectory network = NetworkDirectory.findOrCreate(all.directory, "");
    network.openUntil(Instant.now().plus(Duration.ofDays(30)));
    String ticket = "kaiku.trust.ticket = " + network.issue("keeper", List.of());
    all.start("b", current, ticket);
    check("closing");
    String oldReplica = all.idOf("a");
    if (runClose(current).stream().noneMatch(line -> line.contains(oldReplica))) {
      faults.add("closing: `kaiku close` has not named a replica of the release");
    }
    all.start("a", current, ticket).await("address");
    all.start("c", current, ticket).await("ready");
    List<String> output = runClose(current);
    if (network.policy().policy().admitsAnyone()) {
      faults.add("closing: the network is still open: " + output);
    }
    check("closed");
  }

  private List<String> runClose(Build current) throws Exception {
    var environment = Map.of("KAIKU_TRUST_HOME", all.directory.toString(), "KAIKU_OPEN", "false");
    List<String> words = List.of("close", "--seed", replicas.get("b").await("address"));
    try (var command = ProbeProcess.start(current, environment, "io.kaiku.app.Main", words)) {
      return command.awaitOutput();
    }
  }

  private void check(String phase) throws Exception {
    // A replica that fails to start is reported, instead of those that wait for it.
    for (String state : List.of("address", "ready")) {
      for (ProbeProcess replica : replicas.values()) {
        replica.await(state);
      }
    }
    // Buckets move to a new replica within a few rounds.
    ProbeProcess.awaitUntil(
        () -> isShared(publishRound()), () -> phase + ": a replica gets no share of the events");
    List<String> events = publishRound();
    for (var entry : replicas.entrySet()) {
      ProbeProcess replica = entry.getValue();
      replica.execute("call " + phase);
      compare(
          phase + ", calls of " + entry.getKey(),
          List.copyOf(replicas.keySet()),
          replica.printed("response " + phase));
    }
    checkReplays(phase);
    for (String consumer : CONSUMERS) {
      compare(phase + ", " + consumer, events, handled(consumer, events));
    }
  }

  private void checkReplays(String phase) throws Exception {
    for (var entry : replicas.entrySet()) {
      entry.getValue().execute("replay " + phase);
      compare(
          phase + ", replay of " + entry.getKey(),
          published,
          entry.getValue().printed("replayed " + phase));
    }
  }

  /** Makes every replica publish, and returns the events once both consumers have handled them. */
  private List<String> publishRound() throws Exception {
    List<String> events = new ArrayList<>();
    rounds++;
    for (var replica : replicas.entrySet()) {
      String prefix = replica.getKey() + rounds;
      replica.getValue().execute("publish " + prefix);
      IntStream.range(0, FleetMember.EVENTS).forEach(i -> events.add(prefix + "-" + i));
    }
    published.addAll(events);
    for (String consumer : CONSUMERS) {
      ProbeProcess.awaitUntil(
          () -> handled(consumer, events).containsAll(events),
          () ->
              "the "
                  + consumer
                  + " consumers lost events: "
                  + MixedBus.differences(events, handled(consumer, events)));
    }
    return events;
  }

  /**
   * Returns whether every replica has handled some of the events in both roles, and none was
   * repeated.
   */
  private boolean isShared(List<String> events) {
    return CONSUMERS.stream()
        .allMatch(
            consumer ->
                handled(consumer, events).size() == events.size()
                    && replicas.values().stream()
                        .noneMatch(
                            replica -> Collections.disjoint(events, replica.printed(consumer))));
  }

  private List<String> handled(String consumer, List<String> events) {
    return replicas.values().stream()
        .flatMap(replica -> replica.printed(consumer).stream())
        .filter(Set.copyOf(events)::contains)
        .toList();
  }

  private void compare(String what, List<String> expected, List<String> actual) {
    MixedBus.differences(expected, actual).forEach(fault -> faults.add(what + ": " + fault));
  }
}
