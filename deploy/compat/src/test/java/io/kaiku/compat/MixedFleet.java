package io.kaiku.compat;

import io.kaiku.compat.probe.FleetMember;
import io.kaiku.lab.faults.Pause;
import io.kaiku.trust.NetworkDirectory;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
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

  private final SortedMap<String, ProbeProcess> replicas;
  private final List<String> published = new ArrayList<>();
  private final List<String> faults = new ArrayList<>();
  private int rounds;

  private MixedFleet(SortedMap<String, ProbeProcess> replicas) {
    this.replicas = replicas;
  }

  /**
   * Returns one line for each fault.
   *
   * @param hasPolicy whether the current peers have certificates and a policy, and admit the others
   *     by their member list
   */
  static List<String> faults(Build current, Build release, boolean hasPolicy) throws Exception {
    try (var work = new WorkDirectory();
        var replicas = new Replicas(FleetMember.class, work.path())) {
      var fleet = new MixedFleet(replicas.running());
      String settings =
          hasPolicy
              ? MixedBus.secure(
                  work.path(),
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
        fleet.close(replicas, current, work.path());
      }
      return fleet.faults;
    }
  }

  /**
   * Upgrades keepers whose topic still has publisher order, and kills each of them after a part of
   * the one command that converts it.
   */
  static List<String> faultsAfterMissedConversion(Build current, Build release) throws Exception {
    try (var work = new WorkDirectory();
        var replicas = new Replicas(FleetMember.class, work.path())) {
      var fleet = new MixedFleet(replicas.running());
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
    try (var work = new WorkDirectory();
        var replicas = new Replicas(FleetMember.class, work.path(), List.of())) {
      var fleet = new MixedFleet(replicas.running());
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
  private void close(Replicas restarted, Build current, Path home) throws Exception {
    NetworkDirectory network = NetworkDirectory.findOrCreate(home, "");
    network.openUntil(Instant.now().plus(Duration.ofDays(30)));
    String ticket = "kaiku.trust.ticket = " + network.issue("keeper", List.of());
    restarted.start("b", current, ticket);
    check("closing");
    if (runClose(current, home).stream().noneMatch(line -> line.contains(idOfOldReplica()))) {
      faults.add("closing: `kaiku close` has not named a replica of the release");
    }
    restarted.start("a", current, ticket).await("address");
    restarted.start("c", current, ticket).await("ready");
    List<String> output = runClose(current, home);
    if (network.policy().policy().admitsAnyone()) {
      faults.add("closing: the network is still open: " + output);
    }
    check("closed");
  }

  private String idOfOldReplica() {
    String address = Objects.requireNonNull(replicas.get("a")).printed("address").getFirst();
    return address.substring(address.lastIndexOf('/') + 1);
  }

  private List<String> runClose(Build current, Path home) throws Exception {
    String seed = Objects.requireNonNull(replicas.get("b")).await("address");
    try (var command =
        new ProbeProcess(
            "kaiku close",
            Map.of("KAIKU_TRUST_HOME", home.toString(), "KAIKU_OPEN", "false"),
            List.of(
                "-cp",
                current.classPathArgument(),
                "io.kaiku.app.Main",
                "close",
                "--seed",
                seed))) {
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
    long deadline = System.nanoTime() + ProbeProcess.TIMEOUT.toNanos();
    while (!isShared(publishRound())) {
      if (System.nanoTime() - deadline > 0) {
        throw new IllegalStateException(phase + ": a replica gets no share of the events");
      }
      Pause.of(Duration.ofMillis(250));
    }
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
    long deadline = System.nanoTime() + ProbeProcess.TIMEOUT.toNanos();
    for (String consumer : CONSUMERS) {
      while (!handled(consumer, events).containsAll(events)) {
        if (System.nanoTime() - deadline > 0) {
          throw new IllegalStateException(
              "the "
                  + consumer
                  + " consumers lost events: "
                  + MixedBus.differences(events, handled(consumer, events)));
        }
        Pause.of(Duration.ofMillis(50));
      }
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
