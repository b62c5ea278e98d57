package io.kaiku.lab.bench;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.lab.bench.SoakCluster.Node;
import io.kaiku.lab.bench.soak.Resource;
import io.kaiku.lab.bench.soak.ResourceSamples;
import io.kaiku.lab.bench.soak.SoakChecker;
import io.kaiku.lab.bench.soak.WorkerRole;
import io.kaiku.lab.faults.Pause;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;

/**
 * The rounds of {@code kaiku bench soak}. In each, traffic flows, visitors come and go, and one
 * process is restarted. The publishers then pause until all events have arrived, so that the
 * history can be checked, and resources are sampled in the same state each time.
 */
final class SoakRun {
  private static final int MAX_VIOLATIONS = 50;

  /** The share of the warm-up's nominal traffic and visits that must have taken place. */
  private static final double MIN_WARM_UP_SHARE = 0.75;

  private static final Duration POLL = Duration.ofMillis(100);

  /** Three minutes. Counting polls instead of time lets a busy machine take longer. */
  private static final int MAX_POLLS = 1_800;

  private final SoakOptions options;
  private final SoakCluster cluster;
  private final SoakChecker checker;
  private final Output output;
  private final SplittableRandom random;
  private final List<Restart> plannedRestarts = new ArrayList<>();

  final ResourceSamples samples = new ResourceSamples();
  final List<String> violations = new ArrayList<>();
  private long startNanos;
  private int rounds;
  private int kills;
  private boolean isWarm;

  private record Restart(WorkerRole role, boolean kills) {}

  SoakRun(SoakOptions options, SoakCluster cluster, SoakChecker checker, Output output) {
    this.options = options;
    this.cluster = cluster;
    this.checker = checker;
    this.output = output;
    this.random = new SplittableRandom(options.seed);
  }

  int rounds() {
    return rounds;
  }

  int kills() {
    return kills;
  }

  /** Runs rounds until the time is over, or there are too many violations. */
  void run() throws IOException {
    cluster.startAll();
    sample()
        .forEach(
            (process, idle) -> samples.setIdleHeap(process, idle.getOrDefault(Resource.HEAP, 0L)));
    startNanos = System.nanoTime();
    while (!isOver() && violations.size() < MAX_VIOLATIONS) {
      runRound();
    }
    writeHistograms("last");
  }

  /** The negative control goes on until it has the samples that it needs to find its leaks. */
  private boolean isOver() {
    return elapsedS() >= options.seconds && (samples.areJudged() || !options.plantsDefects);
  }

  private void runRound() throws IOException {
    long beginNanos = System.nanoTime();
    double cpuBefore = cluster.cpuSeconds();
    long sentBefore = sent();
    long visitsBefore = visits();
    int round = checker.startRound();
    cluster
        .withRole(WorkerRole.PUBLISHER)
        .forEach(node -> cluster.execute(node, "resume " + round));
    var over = new AtomicBoolean();
    var visiting =
        CompletableFuture.runAsync(
            () -> runVisits(round, beginNanos, over), Thread.ofPlatform().daemon()::start);
    String restart = options.noRestarts ? "no restart" : restart(round);
    Pause.of(partOfRound(0.1));
    pauseUntil(beginNanos, 1);
    over.set(true);
    try {
      visiting.join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof RuntimeException cause ? cause : e;
    }

    List<String> found = new ArrayList<>();
    settle().forEach(problem -> found.add("round " + round + ": " + problem));
    cluster.nodes().forEach(node -> cluster.execute(node, "check"));
    if (options.hasSites
        && !cluster.execute(Node.PUBLISHER_A, "paths").path("usesBorderNodes").asBoolean()) {
      found.add("round " + round + ": a connection has bypassed the border nodes");
    }
    found.addAll(checker.takeViolations());
    violations.addAll(found);
    rounds = round;

    if (!isWarm && hasWarmedUp()) {
      isWarm = true;
      writeHistograms("first");
    }
    Map<String, Map<Resource, Long>> sample = sample();
    double seconds = (double) (System.nanoTime() - beginNanos) / 1e9;
    double load = (double) (sent() - sentBefore) / seconds;
    if (isWarm) {
      samples.add(load, visits() - visitsBefore, sample);
    }
    printProgress(restart, load, (cluster.cpuSeconds() - cpuBefore) / seconds, sample, found);
  }

  /** Runs one visit after the other. On a busy machine, not all fit into the round. */
  private void runVisits(int round, long beginNanos, AtomicBoolean over) {
    for (int i = 0; i < options.visitors && !over.get(); i++) {
      pauseUntil(beginNanos, (double) i / options.visitors);
      cluster.execute(Node.VISITOR_HOST, "visit " + round);
    }
  }

  /** Stops a process and starts it again, and returns a description. */
  private String restart(int round) throws IOException {
    Restart restart = nextRestart();
    List<Node> candidates =
        cluster.withRole(restart.role).stream().filter(node -> !node.isResident()).toList();
    Node node = candidates.get(random.nextInt(candidates.size()));
    boolean changesKey =
        restart.role != WorkerRole.KEEPER
            && restart.role != WorkerRole.BORDER
            && random.nextBoolean();

    Pause.of(partOfRound(random.nextDouble(0.1, 0.3)));
    if (cluster.isLoneKeeper(node)) {
      checker.outage(cluster.on(node).name);
    }
    if (restart.kills) {
      checker.killed(cluster.on(node).name);
      kills++;
      cluster.on(node).kill();
    } else {
      cluster.stop(node);
    }
    if (changesKey) {
      cluster.forget(node);
    }
    Pause.of(partOfRound(random.nextDouble(0.3)));
    cluster.start(node);
    if (restart.role == WorkerRole.PUBLISHER) {
      cluster.execute(node, "resume " + round);
    }
    return (restart.kills ? "killed " : "closed ") + node + (changesKey ? ", new key" : "");
  }

  /** Successive rounds close and kill each role once, in a random order. */
  private Restart nextRestart() {
    if (plannedRestarts.isEmpty()) {
      for (WorkerRole role : WorkerRole.values()) {
        if (cluster.withRole(role).size() > 1) {
          plannedRestarts.add(new Restart(role, false));
          plannedRestarts.add(new Restart(role, true));
        }
      }
      Collections.shuffle(plannedRestarts, random);
    }
    return plannedRestarts.removeLast();
  }

  /**
   * Pauses the publishers, and waits until nothing is in progress. Returns what has not come to
   * rest, apart from missing events, which the checker reports.
   */
  private List<String> settle() throws IOException {
    List<String> problems = new ArrayList<>();
    for (int poll = 0; poll < MAX_POLLS; poll++) {
      problems.clear();
      for (Node publisher : cluster.withRole(WorkerRole.PUBLISHER)) {
        long open = cluster.execute(publisher, "pause").path("open").asLong();
        if (open > 0) {
          problems.add(publisher + ": " + open + " events or calls without a result");
        }
      }
      if (problems.isEmpty() && checker.isSettled()) {
        String lagging = cluster.execute(Node.PUBLISHER_A, "keepers").path("lagging").asText();
        if (!lagging.isEmpty()) {
          problems.add("not all keepers respond and have all events: " + lagging);
        }
        if (options.hasSites) {
          problems.addAll(staleTables());
        }
        if (problems.isEmpty()) {
          break;
        }
      }
      Pause.of(POLL);
    }
    return problems;
  }

  /** Describes each site whose copy of the entities' table lacks a stored write. */
  private List<String> staleTables() {
    List<String> stale = new ArrayList<>();
    for (Node reader : List.of(Node.PUBLISHER_A, Node.PUBLISHER_B, Node.SUBSCRIBER_C)) {
      JsonNode rows = cluster.execute(reader, "rows").path("rows");
      List<String> keys = checker.staleRows(key -> rows.path(key).asLong());
      if (!keys.isEmpty()) {
        stale.add("the table in " + reader.dataCentre + " lacks writes of " + keys);
      }
    }
    return stale;
  }

  private Map<String, Map<Resource, Long>> sample() {
    Map<String, Map<Resource, Long>> byProcess = new LinkedHashMap<>();
    for (Node node : cluster.residents()) {
      JsonNode response = cluster.execute(node, "sample");
      Map<Resource, Long> sample = new EnumMap<>(Resource.class);
      for (Resource resource : Resource.values()) {
        sample.put(resource, response.required(resource.label()).asLong());
      }
      byProcess.put(node.toString(), sample);
    }
    return byProcess;
  }

  private void writeHistograms(String suffix) {
    if (isWarm) {
      cluster.residents().forEach(node -> cluster.execute(node, "histogram " + suffix));
    }
  }

  private void printProgress(
      String restart,
      double load,
      double cores,
      Map<String, Map<Resource, Long>> sample,
      List<String> found) {
    var resources = JsonFields.document();
    Map<Resource, Long> totals = new EnumMap<>(Resource.class);
    sample.forEach(
        (process, values) -> {
          var fields = JsonFields.document();
          values.forEach((resource, value) -> fields.put(resource.label(), value));
          values.forEach((resource, value) -> totals.merge(resource, value, Long::sum));
          resources.put(process, fields);
        });
    output.notice(
        JsonFields.event("round")
            .put("round", rounds)
            .put("seconds", elapsedS())
            .put("restart", restart)
            .put("rate", Math.round(load))
            .put("cores", Math.round(100 * cores) / 100.0)
            .put("resources", resources)
            .put("violations", found),
        () ->
            String.format(
                Locale.ROOT,
                "round %d at %d s: %s; %.0f a second on %.2f cores; heap %.1f MiB, %d threads, %d"
                    + " descriptors%s",
                rounds,
                elapsedS(),
                restart,
                load,
                cores,
                (double) totals.getOrDefault(Resource.HEAP, 0L) / (1 << 20),
                totals.get(Resource.THREADS),
                totals.get(Resource.DESCRIPTORS),
                found.isEmpty() ? "" : "; " + String.join("; ", found)));
  }

  /** Tables fill with events and peers, so a busy machine needs longer than the nominal time. */
  private boolean hasWarmedUp() {
    double seconds = MIN_WARM_UP_SHARE * options.warmUpS();
    return elapsedS() >= options.warmUpS()
        && (double) sent() >= seconds * options.rate
        && (double) visits() >= seconds * options.visitors / options.roundS;
  }

  private long visits() {
    return checker.counts().getOrDefault("visits", 0L);
  }

  private long sent() {
    Map<String, Long> counts = checker.counts();
    return Stream.of("orderedEvents", "plainEvents", "durableEvents", "calls")
        .mapToLong(name -> counts.getOrDefault(name, 0L))
        .sum();
  }

  private long elapsedS() {
    return Duration.ofNanos(System.nanoTime() - startNanos).toSeconds();
  }

  private Duration partOfRound(double share) {
    return Duration.ofMillis(Math.round(1_000 * share * options.roundS));
  }

  private void pauseUntil(long beginNanos, double share) {
    Pause.of(partOfRound(share).minusNanos(System.nanoTime() - beginNanos));
  }
}
