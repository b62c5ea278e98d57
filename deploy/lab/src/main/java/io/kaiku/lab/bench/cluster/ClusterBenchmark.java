package io.kaiku.lab.bench.cluster;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.compare.BenchCase;
import io.kaiku.lab.bench.compare.BenchTrial;
import io.kaiku.lab.bench.compare.Benchmark;
import io.kaiku.lab.bench.compare.Figures;
import io.kaiku.lab.bench.compare.Metric;
import io.kaiku.lab.bench.process.WorkerClassPath;
import io.kaiku.lab.bench.process.WorkerProcess;
import io.kaiku.lab.bench.worker.DeliveryFaults;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import picocli.CommandLine.Command;

/** Shows how the cost of each member grows with the size of a cluster. */
@Command(
    name = "cluster",
    description =
        "Time to join, deliveries, and the cost per member of clusters of real buses. Exits with 1"
            + " if an event or a member is missing.")
public final class ClusterBenchmark extends Benchmark {
  private static final BenchCase WHOLE = BenchCase.titled("cluster");

  /** How long an event may take to reach all members before it counts as missed. */
  private static final int DELIVERY_TIMEOUT_S = 120;

  /** The time for the first reports of all members: their interval, and at least 5 s. */
  private static final int MEMBERS_PER_SECOND = 40;

  private static final int MIN_WATCH_WARM_UP_S = 5;

  private final Supplier<List<Integer>> peers =
      options.numbers("--peers", "20,60,200", 3, 1_000).help("Sizes of the clusters");
  private final Supplier<Integer> dataCentres =
      options.number("--data-centres", 5, 1, 32).help("Number of data centres");
  private final Supplier<Integer> jvms =
      options.number("--jvms", 2, 1, 10).help("Number of processes that share the buses");
  private final Supplier<Integer> rate =
      options.number("--rate", 10, 1, 10_000).help("Events per second of all buses together");
  private final Supplier<Integer> seconds =
      options.seconds("--seconds", 30, 1, 600).help("Duration of each of the three phases");
  private final Supplier<Integer> warmUpS =
      options.seconds("--warm-up", 30, 0, 600).help("Pause between the join and the first phase");
  private final Supplier<List<String>> jvmOptions =
      options.jvmOptions("An option for the JVMs that run the buses. Repeatable");
  private final List<JsonFields> clusters = new ArrayList<>();

  private enum Phase implements BenchCase {
    IDLE,
    PUBLISHING,
    WATCHED;

    String label() {
      return name().toLowerCase(Locale.ROOT);
    }

    @Override
    public String title() {
      return label() + ", per member";
    }
  }

  @Override
  protected void run() throws IOException {
    var rounds =
        Stream.of(Phase.values()).map(phase -> new BenchTrial.Round(phase, seconds.get())).toList();
    for (int size : peers.get()) {
      compare(WHOLE, List.of(size + " peers"), rounds, name -> new Run(name, size));
    }
  }

  @Override
  protected void addResults(JsonFields json) {
    json.put("clusters", clusters);
  }

  /**
   * Describes everything that went wrong in a cluster.
   *
   * @param reporting the members whose reports the watcher had at the end
   * @param responding the members that responded to the watcher's call to all providers
   */
  static List<String> failures(int peers, DeliveryFaults faults, int reporting, int responding) {
    List<String> failures = new ArrayList<>();
    if (!faults.equals(DeliveryFaults.NONE)) {
      failures.add("the events of " + peers + " peers had faults: " + faults.describe());
    }
    if (reporting != peers) {
      failures.add("the overlay monitor had reports of " + reporting + " of " + peers + " peers");
    }
    if (responding != peers) {
      failures.add("a call to all providers reached " + responding + " of " + peers + " peers");
    }
    return failures;
  }

  /**
   * One cluster in {@link ClusterWorker}s. The first member is the seed of all others, and the last
   * one watches the network in the last phase.
   */
  private final class Run implements BenchTrial {
    private final String column;
    private final int size;
    private final List<WorkerProcess> workers = new ArrayList<>();
    private final List<JsonFields> phases = new ArrayList<>();

    /** The live heap of all workers before they have members. */
    private long emptyHeapBytes;

    private double joinSeconds;

    Run(String column, int size) {
      this.column = column;
      this.size = size;
    }

    @Override
    public void warmUp(Figures figures) throws IOException {
      var jvm = new ArrayList<>(WorkerProcess.plainJava());
      jvm.addAll(jvmOptions.get());
      // Kamon is among the optional libraries, and holds the counters.
      jvm.addAll(List.of("-cp", WorkerClassPath.kaiku(true)));
      while (workers.size() < Math.min(size, jvms.get())) {
        workers.add(WorkerProcess.startWorker(jvm, "cluster", List.of(size, dataCentres.get())));
      }
      executeAll("load-classes");
      emptyHeapBytes = heapBytes();
      joinSeconds = join();
      executeAll("run", warmUpS.get(), 0);
    }

    /**
     * Starts all members, and returns the seconds until each has received an event of every other.
     */
    private double join() {
      long startNanos = System.nanoTime();
      String seed = workers.getFirst().execute("seed").required("address").asText();
      for (WorkerProcess worker : workers) {
        worker.send(
            IntStream.range(1, size)
                .filter(member -> workerOf(member).equals(worker))
                .mapToObj(member -> " " + member)
                .collect(Collectors.joining("", "start " + seed, "")));
      }
      workers.forEach(WorkerProcess::receive);
      executeAll("subscribed");
      executeAll("publish");
      // The final check counts the faults, which accumulate.
      var unused = awaitDelivery(published());
      return (System.nanoTime() - startNanos) / 1e9;
    }

    /** Assigns consecutive members to a worker, so that each data centre spans the workers. */
    private WorkerProcess workerOf(int member) {
      return workers.get(member * workers.size() / size);
    }

    @Override
    public void round(BenchTrial.Round round, Figures figures) {
      var phase = (Phase) round.workload();
      if (phase == Phase.WATCHED) {
        workerOf(size - 1).execute("watch");
        executeAll("run", MIN_WATCH_WARM_UP_S + size / MEMBERS_PER_SECOND, rate.get());
      }
      List<JsonNode> before = sample();
      double cpuBefore = WorkerProcess.cpuSecondsOf(workers);
      long startNanos = System.nanoTime();
      executeAll("run", round.seconds(), phase == Phase.IDLE ? 0 : rate.get());
      double elapsed = (System.nanoTime() - startNanos) / 1e9;
      double cpuSeconds = WorkerProcess.cpuSecondsOf(workers) - cpuBefore;
      List<JsonNode> after = sample();
      var cost =
          new ClusterPhase(
              phase.label(), elapsed, cpuSeconds, heapBytes() - emptyHeapBytes, before, after);
      cost.addTo(figures);
      phases.add(cost.json());
    }

    @Override
    public void finish(Figures figures) {
      List<Long> published = published();
      DeliveryFaults faults = awaitDelivery(published);
      JsonNode census = workerOf(size - 1).execute("census");
      int reporting = census.required("reporting").asInt();
      int responding = census.required("responding").asInt();
      long deliveries = size * published.stream().mapToLong(Long::longValue).sum();
      figures.put(Metric.cost("joinSeconds", "s to join"), joinSeconds);
      figures.put(Metric.rate("deliveries", "deliveries"), (double) deliveries);
      faults
          .byName()
          .forEach(
              (name, count) -> figures.put(Metric.cost(name, "  " + name), count.doubleValue()));
      figures.put(Metric.rate("reporting", "members in the overlay monitor"), reporting);
      figures.put(Metric.rate("responding", "providers that responded"), responding);
      var json =
          JsonFields.document()
              .put("peers", size)
              .put("joinSeconds", Math.round(10 * joinSeconds) / 10.0)
              .put("deliveries", deliveries);
      clusters.add(
          faults
              .addTo(json)
              .put("reporting", reporting)
              .put("responding", responding)
              .put("phases", phases));
      // The failures have a workload of their own, so that the table keeps the figures.
      failures(size, faults, reporting, responding)
          .forEach(failure -> fail(BenchCase.titled(""), column, failure));
    }

    private DeliveryFaults awaitDelivery(List<Long> published) {
      String counts = published.stream().map(String::valueOf).collect(Collectors.joining(" "));
      return DeliveryFaults.sum(
          executeAll("await", DELIVERY_TIMEOUT_S, counts).stream().map(DeliveryFaults::from));
    }

    private List<Long> published() {
      return sample().stream().map(member -> member.required("published").asLong()).toList();
    }

    /** Returns the counters of all members, in their order. */
    private List<JsonNode> sample() {
      return executeAll("sample").stream()
          .flatMap(json -> json.required("members").valueStream())
          .toList();
    }

    private long heapBytes() {
      return executeAll("heap").stream()
          .mapToLong(json -> json.required("heapBytes").asLong())
          .sum();
    }

    /** Lets all workers execute a command at the same time, and returns their responses. */
    private List<JsonNode> executeAll(Object... words) {
      workers.forEach(worker -> worker.send(words));
      return workers.stream().map(WorkerProcess::receive).toList();
    }

    @Override
    public void close() {
      // An orderly exit would only make the remaining members log the loss of their seed.
      workers.reversed().forEach(WorkerProcess::kill);
      workers.forEach(WorkerProcess::close);
    }
  }
}
