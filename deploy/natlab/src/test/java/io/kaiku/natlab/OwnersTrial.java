package io.kaiku.natlab;

import io.kaiku.lab.faults.History;
import io.kaiku.lab.faults.HistoryEntry;
import io.kaiku.lab.faults.HistoryEntry.Kind;
import io.kaiku.lab.faults.Owners;
import io.kaiku.lab.faults.OwnersHistory;
import io.kaiku.lab.faults.Traffic;
import io.kaiku.lab.faults.WorkerHandle;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.BooleanSupplier;

/**
 * The steps of {@link OwnersCase}. The keeper and the caller are in eu, and the replicas in both
 * sites.
 */
final class OwnersTrial {
  private static final String KEEPER = "eu-keeper-1";
  private static final String CALLER = "eu-caller";

  /** The oldest replica leads, so the first leader is in the site that is cut off. */
  private static final List<String> REPLICAS = List.of("us-1", "eu-1", "eu-2");

  private final ReplicatedCluster cluster;
  private final Runnable reader;
  private final History history = History.of(/* isOrdered= */ false);
  private final OwnersHistory owners = new OwnersHistory();

  /** The keys that have answered since this set was cleared. */
  private final Set<String> answered = new HashSet<>();

  /** Each timer that has fired, with its due time. */
  private final Set<String> fired = new HashSet<>();

  private final List<Long> delaysMs = new ArrayList<>();

  OwnersTrial(ReplicatedCluster cluster) {
    this.cluster = cluster;
    reader = cluster.reader(this::record);
    cluster.startBorders();
    cluster.startKeeper(KEEPER);
    cluster.execute(KEEPER, "keeper tables");
    cluster.startService(CALLER, Lab.SMALL_JVM);
  }

  void injectFaults() {
    REPLICAS.forEach(this::start);
    cluster.execute(CALLER, "owner call");
    settle();
    Lab.step("a pause of 2 s moves and reports nothing", this::pause);

    cluster.setCut("us", true);
    awaitTakeOver("a cut", "us-1", "10", "12");
    cluster.setCut("us", false);
    settle();

    String frozen = leader();
    owners.frozen.add(cluster.on(frozen).name);
    cluster.signal("STOP", List.of(frozen));
    awaitTakeOver("SIGSTOP", frozen, "10", "12");
    cluster.signal("CONT", List.of(frozen));
    String outcome = cluster.execute(frozen, "owner write-late").path("lateWrite").asText();
    Lab.require(!outcome.equals("stored"), "the table has taken a write of the frozen leader");
    System.out.println("  its late write has failed: " + outcome);
    settle();

    String killed = leader();
    cluster.kill(List.of(killed));
    awaitTakeOver("SIGKILL", killed, "2", "12");
    start(killed);
    settle();

    Lab.step("a rolling restart fails no call, and repeats no timer", this::restartAll);
    cluster.execute(CALLER, "pause");
    cluster.await("all timers have fired", () -> update().verdictOn(Traffic.TIMER).lost() == 0);
    System.out.printf(
        Locale.ROOT,
        "  %d calls were answered and %d have an unknown outcome; %d timers have fired, %d of them"
            + " again%n",
        history.count(Kind.ACKNOWLEDGED, Traffic.ENTITY),
        failedCalls(),
        delaysMs.size(),
        repeatedTimers());
  }

  private void record(HistoryEntry entry) {
    history.record(entry);
    owners.record(entry);
    if (entry.kind() == Kind.ACKNOWLEDGED && entry.traffic() == Traffic.ENTITY) {
      answered.add(entry.event().target());
    } else if (entry.kind() == Kind.HANDLED && entry.traffic() == Traffic.TIMER) {
      fired.add(entry.event() + " " + entry.offset());
      delaysMs.add(entry.value());
    }
  }

  /** Reads the new entries, and throws at a violation. */
  private History update() {
    reader.run();
    List<String> violations = owners.takeViolations();
    Lab.require(violations.isEmpty(), violations.toString());
    Lab.require(history.verdictOn(Traffic.ENTITY).repeated() == 0, "a call has run twice");
    Lab.require(
        history.count(Kind.REFUSED, Traffic.ENTITY) == 0, "a call has not waited for its owner");
    Lab.require(history.count(Kind.FAILED, Traffic.TIMER) == 0, "a timer was not scheduled");
    return history;
  }

  private long failedCalls() {
    return update().count(Kind.FAILED, Traffic.ENTITY);
  }

  private int repeatedTimers() {
    return delaysMs.size() - fired.size();
  }

  private void start(String replica) {
    cluster.startService(replica, Lab.SMALL_JVM);
    cluster.execute(replica, "owner own");
  }

  private String leader() {
    return REPLICAS.stream()
        .filter(replica -> cluster.on(replica).get("leads") == 1)
        .findAny()
        .orElseThrow();
  }

  private long reachable() {
    return cluster.on(CALLER).get("reachable");
  }

  private long sum(List<String> replicas, String field) {
    return replicas.stream().mapToLong(replica -> cluster.on(replica).get(field)).sum();
  }

  private void settle() {
    cluster.await(
        "each replica has its share",
        () ->
            reachable() == REPLICAS.size()
                && sum(REPLICAS, "leads") == 1
                && sum(REPLICAS, "buckets") == Long.SIZE
                && cluster.all(
                    REPLICAS, replica -> replica.get("buckets") >= Long.SIZE / REPLICAS.size()));
    awaitAnswers();
  }

  private void awaitAnswers() {
    update();
    answered.clear();
    cluster.await(
        "all keys answer",
        () -> {
          update();
          return answered.size() == Owners.ENTITIES.size();
        });
  }

  private void pause() {
    String leader = leader();
    BooleanSupplier hasChanged =
        () ->
            reachable() != REPLICAS.size()
                || sum(REPLICAS, "leads") != 1
                || !leader().equals(leader);
    cluster.signal("STOP", List.of(leader));
    boolean isNoticed = cluster.follow(Duration.ofSeconds(2), hasChanged);
    cluster.signal("CONT", List.of(leader));
    Lab.require(
        !isNoticed && !cluster.follow(Duration.ofSeconds(3), hasChanged),
        "the pause was taken for a crash");
    Lab.require(failedCalls() == 0, "a call has failed");
  }

  private void awaitTakeOver(String fault, String victim, String reportTarget, String target) {
    List<String> others = REPLICAS.stream().filter(replica -> !replica.equals(victim)).toList();
    Map<String, BooleanSupplier> pending =
        new HashMap<>(
            Map.of(
                "it is reported (target " + reportTarget + " s)",
                    () -> reachable() == others.size(),
                "another replica leads (target " + target + " s)", () -> sum(others, "leads") == 1,
                "the others own all keys (target " + target + " s)",
                    () -> sum(others, "buckets") == Long.SIZE));
    long startNanos = System.nanoTime();
    cluster.await(
        "the others have taken over after " + fault,
        () -> {
          for (String event : List.copyOf(pending.keySet())) {
            if (Objects.requireNonNull(pending.get(event)).getAsBoolean()) {
              pending.remove(event);
              System.out.printf(
                  Locale.ROOT,
                  "ok %6.1f s  after %s of %s, %s%n",
                  (System.nanoTime() - startNanos) / 1e9,
                  fault,
                  victim,
                  event);
            }
          }
          return pending.isEmpty();
        });
    awaitAnswers();
  }

  private void restartAll() {
    long unknown = failedCalls();
    int repeated = repeatedTimers();
    for (int i = 0; i < REPLICAS.size(); i++) {
      String replica = leader();
      cluster.on(replica).send("stop");
      awaitTakeOver("a clean stop", replica, "1", "1");
      cluster.stop(replica);
      start(replica);
      settle();
    }
    Lab.require(failedCalls() == unknown, "a call has failed");
    Lab.require(repeatedTimers() == repeated, "a timer was repeated");
  }

  /** Gives one replica 100,000 entities, and then another a million timers. */
  void fill() {
    WorkerHandle replica = startAlone("-Xmx256m");
    Lab.step("100,000 entities are active", () -> cluster.execute(CALLER, "owner activate 100000"));
    cluster.execute("eu-1", "owner measure");
    Lab.require(
        replica.get("entities") == 100_000, "only " + replica.get("entities") + " are left");
    System.out.println("  the replica uses " + replica.get("heapMiB") + " of 256 MiB");
    cluster.stop("eu-1");

    replica = startAlone("-Xmx512m");
    printIdleTime("without timers");
    Lab.step("1,000,000 timers wait", () -> cluster.execute(CALLER, "owner wait 1000000"));
    for (int round = 0; round < 2; round++) {
      cluster.execute(CALLER, "owner due 2000");
      cluster.await(
          "the due timers have fired",
          () -> {
            update();
            return delaysMs.size() >= 2_000;
          });
      cluster.execute("eu-1", "owner measure");
      System.out.println(
          "  2,000 have fired with a p99 of "
              + delaysMs.stream().sorted().toList().get(delaysMs.size() * 99 / 100)
              + " ms (target 1,000); the replica uses "
              + replica.get("heapMiB")
              + " MiB");
      delaysMs.clear();
    }
    printIdleTime("with the timers");
  }

  private WorkerHandle startAlone(String heap) {
    cluster.startService("eu-1", List.of(heap));
    cluster.execute("eu-1", "owner own");
    cluster.await("it owns all keys", () -> cluster.on("eu-1").get("buckets") == Long.SIZE);
    return cluster.on("eu-1");
  }

  private void printIdleTime(String state) {
    cluster.hold(Duration.ofSeconds(5));
    double replica = cluster.on("eu-1").cpuSeconds();
    double keeper = cluster.on(KEEPER).cpuSeconds();
    cluster.hold(Duration.ofSeconds(10));
    System.out.printf(
        Locale.ROOT,
        "  in 10 idle seconds %s, the replica uses %.2f s of CPU time, and the keeper %.2f s%n",
        state,
        cluster.on("eu-1").cpuSeconds() - replica,
        cluster.on(KEEPER).cpuSeconds() - keeper);
  }
}
