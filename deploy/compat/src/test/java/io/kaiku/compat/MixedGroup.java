package io.kaiku.compat;

import io.kaiku.compat.probe.GroupFiles;
import io.kaiku.compat.probe.GroupPeer;
import io.kaiku.compat.probe.Pki;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;

/**
 * Runs a keeper group whose members are processes of a release and of the current build, with a
 * client of each. A leader of each version is killed while the clients publish, so that the other
 * version must take over, and it then catches up. Each version also opens the other's Raft log.
 *
 * <p>After each phase, every process must replay exactly the acknowledged events at their offsets.
 * The leader must know the first event's ID, and each client must continue the subscription that
 * the other one has used before. A fault throws an {@link IllegalStateException}.
 */
final class MixedGroup {
  private static final String CURRENT = "current";
  private static final String RELEASED = "released";

  /** Each service has only the rights that the manual requires for its role. */
  private static final String POLICY =
      """
      keeper may keep *
      shop may publish, consume orders as billing-*
      shop may manage *
      """;

  /** The extent of a run. */
  enum Variant {
    /** Each version leads, but only the leader of the release is killed. */
    SHORT,
    /** All processes have certificates and a policy, which the release has issued and signed. */
    POLICY,
    /** A member of each version loses its data, and installs a snapshot of the other version. */
    SNAPSHOTS
  }

  private final Build current;
  private final Build release;
  private final Variant variant;
  private final Replicas replicas;
  private final GroupFiles files;
  private final Pki pki;
  private final List<ProbeProcess> clients = new ArrayList<>();
  private int phases;
  private int consumed;

  private MixedGroup(Build current, Build release, Variant variant, Replicas replicas) {
    this.current = current;
    this.release = release;
    this.variant = variant;
    this.replicas = replicas;
    this.files = new GroupFiles(replicas.directory);
    this.pki = new Pki(release.classPathArgument(), replicas.directory.resolve("pki"));
  }

  static void run(Build current, Build release, Variant variant) throws Exception {
    try (var replicas = new Replicas(GroupPeer.class, List.of())) {
      var group = new MixedGroup(current, release, variant, replicas);
      try {
        group.found();
        group.requireNoTable();
        group.failOverToCurrent();
        group.requireNoTable();
        if (variant != Variant.SHORT) {
          group.failOverToRelease();
        }
        if (variant == Variant.SNAPSHOTS) {
          group.installSnapshots();
        }
        group.completeUpgrade();
      } catch (IllegalStateException e) {
        throw new IllegalStateException(e.getMessage() + replicas.warnings(), e);
      }
    }
  }

  private void found() throws Exception {
    if (variant == Variant.POLICY) {
      pki.create("keeper", "shop");
      pki.sign(POLICY);
    }
    start("eu", release);
    start("us", current);
    start("ap", current);
    clients.add(start(CURRENT, current));
    clients.add(start(RELEASED, release));
    manage("found eu");
    clients.getLast().execute("declare");
  }

  private void failOverToCurrent() throws Exception {
    killLeader("eu", "us", "ap");
    check("the current build has taken over");

    start("eu", release);
    lead("us");
    replicas.stop("ap");
    publishUnder("us");
    check("the current build leads, and needs the release for its majority");
  }

  private void failOverToRelease() throws Exception {
    start("ap", release);
    manage("replicated");
    killLeader("us", "eu", "ap");
    check("the release has taken over");

    start("us", current);
    lead("eu");
    replicas.stop("ap");
    publishUnder("eu");
    check("the release leads, and needs the current build for its majority");
  }

  private String tryTable() throws Exception {
    return String.join(" ", clients.getFirst().execute("table", "table"));
  }

  private void requireNoTable() throws Exception {
    String result = tryTable();
    require(
        result.contains("upgrade"), "the creation of a table beside the release gives: " + result);
  }

  /** The group takes tables once all its members have told the leader of their release. */
  private void completeUpgrade() throws Exception {
    for (String member : List.of("ap", "eu")) {
      if (replicas.running().containsKey(member)) {
        replicas.stop(member);
      }
      start(member, current);
      manage("replicated");
    }
    ProbeProcess.awaitUntil(
        () -> tryTable().equals("written"),
        () ->
            "the upgraded group takes no table: " + clients.getFirst().printed("table").getLast());
  }

  private void installSnapshots() throws Exception {
    start("ap", current);
    replaceDisk("us", current, "eu");
    check("the current build leads with the snapshot of the release");
    start("ap", release);
    replaceDisk("eu", release, "us");
    check("the release leads with the snapshot of the current build");
  }

  /**
   * Takes a checkpoint, for which the tables of both versions must have the same hash, wipes a
   * member, and makes it the leader when it has rejoined.
   */
  private void replaceDisk(String member, Build build, String leader) throws Exception {
    lead(leader);
    manage("checkpoint " + leader);
    ProbeProcess.awaitUntil(
        () -> files.dependsOnSnapshot(leader),
        () -> "the leader has not replaced its log with a snapshot");
    replicas.stop(member);
    for (String data : List.of("events", "group-log")) {
      WorkDirectory.delete(files.directory().resolve(member).resolve(data));
    }
    start(member, build);
    manage("replicated");
    lead(member);
    require(files.dependsOnSnapshot(member), member + " has not installed a snapshot");
    publishUnder(member);
  }

  private void killLeader(String leader, String successor, String other) throws Exception {
    atClients("leader " + files.idOf(leader));
    atClients("start");
    replicas.kill(leader);
    atClients("stop");
    atClients("leader " + files.idOf(successor) + " " + files.idOf(other));
  }

  private void publishUnder(String leader) throws Exception {
    atClients("leader " + files.idOf(leader));
    atClients("start");
    atClients("stop");
  }

  private void lead(String member) throws Exception {
    manage("prefer " + member);
    manage("replicated");
  }

  private void check(String phase) throws Exception {
    files.requireOriginalLogs();
    List<String> events = new ArrayList<>();
    for (ProbeProcess client : clients) {
      List<String> own = client.printed("acknowledged");
      requireEqual(phase + ", order of a publisher", own, byOffset(own));
      events.addAll(own);
      requireEqual(
          phase + ", is a repeated ID dropped",
          List.of("true"),
          client.execute("repeat " + RELEASED + "-0", "duplicate"));
    }
    events = byOffset(events);
    for (var process : replicas.running().entrySet()) {
      requireEqual(
          phase + ", replay at " + process.getKey(),
          events,
          process.getValue().execute("replay", "replayed"));
    }
    for (int i = 0; i < clients.size(); i++) {
      String subscription = "billing-" + (phases + i) % clients.size();
      requireEqual(
          phase + ", " + subscription,
          events.subList(consumed, events.size()),
          byOffset(clients.get(i).execute("consume " + subscription, "handled")));
    }
    consumed = events.size();
    phases++;
  }

  private static List<String> byOffset(List<String> events) {
    return events.stream()
        .sorted(
            Comparator.comparingLong(
                event -> Long.parseLong(event.substring(event.indexOf('@') + 1))))
        .toList();
  }

  private static void requireEqual(String what, List<String> expected, List<String> actual) {
    int first = Arrays.mismatch(expected.toArray(), actual.toArray());
    if (first >= 0) {
      throw new IllegalStateException(
          what
              + ": expected "
              + expected.stream().skip(first).limit(5).toList()
              + " at index "
              + first
              + ", but got "
              + actual.stream().skip(first).limit(5).toList());
    }
  }

  private static void require(boolean condition, String fault) {
    if (!condition) {
      throw new IllegalStateException(fault);
    }
  }

  private ProbeProcess start(String name, Build build) throws Exception {
    String service = GroupFiles.MEMBERS.contains(name) ? "keeper" : "shop";
    String trust = variant == Variant.POLICY ? pki.settingsWithPolicyOf(service) : "";
    ProbeProcess process = replicas.start(name, build, files.settingsOf(name) + trust);
    process.await("address");
    return process;
  }

  private void manage(String line) throws Exception {
    clients.getFirst().execute(line);
  }

  private void atClients(String line) throws Exception {
    for (ProbeProcess client : clients) {
      client.execute(line);
    }
  }
}
