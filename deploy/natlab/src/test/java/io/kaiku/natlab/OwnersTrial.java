package io.kaiku.natlab;

import io.kaiku.lab.faults.WorkerHandle;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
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
  private final OwnersHistory history;

  OwnersTrial(ReplicatedCluster cluster) {
    this.cluster = cluster;
    history = new OwnersHistory(cluster.historyFile());
    cluster.startBorders();
    cluster.startKeeper(KEEPER);
    cluster.execute(KEEPER, "tables " + OwnersService.STATE + " " + OwnersService.TIMERS);
    cluster.startService(CALLER, OwnersService.class, Lab.SMALL_JVM);
  }

  void injectFaults() {
    REPLICAS.forEach(this::start);
    cluster.execute(CALLER, "call");
    settle();
    Lab.step("a pause of 2 s moves and reports nothing", this::pause);

    cluster.setCut("us", true);
    awaitTakeOver("a cut", "us-1", "10", "12");
    cluster.setCut("us", false);
    settle();

    String frozen = leader();
    history.frozen.add(cluster.on(frozen).name);
    cluster.signal("STOP", List.of(frozen));
    awaitTakeOver("SIGSTOP", frozen, "10", "12");
    cluster.signal("CONT", List.of(frozen));
    String outcome = cluster.execute(frozen, "write-late").path("lateWrite").asText();
    Lab.require(!outcome.equals("stored"), "the table has taken a write of the frozen leader");
    System.out.println("  its late write has failed: " + outcome);
    settle();

    String killed = leader();
    cluster.kill(List.of(killed));
    awaitTakeOver("SIGKILL", killed, "2", "12");
    start(killed);
    settle();

    Lab.step("a rolling restart fails no call, and repeats no timer", this::restartAll);
    cluster.execute(CALLER, "rest");
    cluster.await("all timers have fired", () -> history.update().waiting.isEmpty());
    System.out.printf(
        Locale.ROOT,
        "  %d calls were answered and %d have an unknown outcome; %d timers have fired, %d of them"
            + " again%n",
        history.count("answered"),
        history.count("unknown"),
        history.count("fired"),
        history.count("repeated"));
  }

  private void start(String replica) {
    cluster.startService(replica, OwnersService.class, Lab.SMALL_JVM);
    cluster.execute(replica, "own");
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
    history.update().answered.clear();
    cluster.await("all keys answer", () -> history.update().answered.size() == OwnersService.KEYS);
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
    Lab.require(history.update().count("unknown") == 0, "a call has failed");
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
    int unknown = history.update().count("unknown");
    int repeated = history.count("repeated");
    for (int i = 0; i < REPLICAS.size(); i++) {
      String replica = leader();
      cluster.on(replica).send("stop");
      awaitTakeOver("a clean stop", replica, "1", "1");
      cluster.stop(replica);
      start(replica);
      settle();
    }
    Lab.require(history.count("unknown") == unknown, "a call has failed");
    Lab.require(history.count("repeated") == repeated, "a timer was repeated");
  }

  /** Gives one replica 100,000 entities, and then another a million timers. */
  void fill() {
    WorkerHandle replica = startAlone("-Xmx256m");
    Lab.step("100,000 entities are active", () -> cluster.execute(CALLER, "activate 100000"));
    cluster.execute("eu-1", "measure");
    Lab.require(
        replica.get("entities") == 100_000, "only " + replica.get("entities") + " are left");
    System.out.println("  the replica uses " + replica.get("heapMiB") + " of 256 MiB");
    cluster.stop("eu-1");

    replica = startAlone("-Xmx512m");
    printIdleTime("without timers");
    Lab.step("1,000,000 timers wait", () -> cluster.execute(CALLER, "wait 1000000"));
    for (int round = 0; round < 2; round++) {
      cluster.execute(CALLER, "due 2000");
      cluster.await("the due timers have fired", () -> cluster.on("eu-1").get("fired") >= 2_000);
      cluster.execute("eu-1", "measure");
      System.out.println(
          "  2,000 have fired with a p99 of "
              + replica.get("p99Ms")
              + " ms (target 1,000); the replica uses "
              + replica.get("heapMiB")
              + " MiB");
    }
    history.update();
    printIdleTime("with the timers");
  }

  private WorkerHandle startAlone(String heap) {
    cluster.startService("eu-1", OwnersService.class, List.of(heap));
    cluster.execute("eu-1", "own");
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
