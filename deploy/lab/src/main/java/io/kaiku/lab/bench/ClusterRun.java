package io.kaiku.lab.bench;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.lab.bench.cluster.ClusterWorker;
import io.kaiku.lab.bench.process.WorkerClassPath;
import io.kaiku.lab.bench.process.WorkerProcess;
import io.kaiku.lab.bench.worker.DeliveryFaults;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Starts one cluster in {@link ClusterWorker}s, and measures it. The first member is the seed of
 * all others, and the last one watches the network in the last phase.
 */
final class ClusterRun implements AutoCloseable {
  /** How long an event may take to reach all members before it counts as missed. */
  private static final int DELIVERY_TIMEOUT_S = 120;

  /** The time for the first reports of all members: their interval, and at least 5 s. */
  private static final int MEMBERS_PER_SECOND = 40;

  private static final int MIN_WATCH_WARM_UP_S = 5;

  record Options(
      int dataCentres, int jvms, int rate, int seconds, int warmUpS, List<String> jvmOptions) {}

  private final int size;
  private final Options options;
  private final List<WorkerProcess> workers = new ArrayList<>();

  /** The live heap of all workers before they have members. */
  private long emptyHeapBytes;

  ClusterRun(int size, Options options) {
    this.size = size;
    this.options = options;
  }

  ClusterResult measure() throws IOException {
    startWorkers();
    executeAll(worker -> "load-classes");
    emptyHeapBytes = heapBytes();
    double joinSeconds = join();
    run(options.warmUpS, 0);
    ClusterPhase idle = measurePhase("idle", 0);
    ClusterPhase publishing = measurePhase("publishing", options.rate);
    WorkerProcess watcher = workers.get(workerOf(size - 1));
    watcher.execute("watch");
    run(MIN_WATCH_WARM_UP_S + size / MEMBERS_PER_SECOND, options.rate);
    ClusterPhase watched = measurePhase("watched", options.rate);
    List<Long> published = published();
    DeliveryFaults faults = awaitDelivery(published);
    JsonNode census = watcher.execute("census");
    return new ClusterResult(
        size,
        joinSeconds,
        size * published.stream().mapToLong(Long::longValue).sum(),
        faults,
        census.required("reporting").asInt(),
        census.required("responding").asInt(),
        List.of(idle, publishing, watched));
  }

  private void startWorkers() throws IOException {
    List<String> program = new ArrayList<>(options.jvmOptions);
    // Kamon is among the optional libraries, and holds the counters.
    program.addAll(List.of("-cp", WorkerClassPath.kaiku(true)));
    program.addAll(
        List.of(
            ClusterWorker.class.getName(),
            Integer.toString(size),
            Integer.toString(options.dataCentres)));
    while (workers.size() < Math.min(size, options.jvms)) {
      workers.add(WorkerProcess.start(WorkerProcess.plainJava(), program));
    }
  }

  /**
   * Starts all members, and returns the seconds until each has received an event of every other.
   */
  private double join() {
    long startNanos = System.nanoTime();
    String seed = workers.getFirst().execute("seed").required("address").asText();
    executeAll(
        worker ->
            IntStream.range(1, size)
                .filter(member -> workerOf(member) == worker)
                .mapToObj(member -> " " + member)
                .collect(Collectors.joining("", "start " + seed, "")));
    executeAll(worker -> "subscribed");
    executeAll(worker -> "publish");
    // The final check counts the faults, which accumulate.
    var unused = awaitDelivery(published());
    return (System.nanoTime() - startNanos) / 1e9;
  }

  /** Assigns consecutive members to a worker, so that each data centre spans the workers. */
  private int workerOf(int member) {
    return member * workers.size() / size;
  }

  private ClusterPhase measurePhase(String name, int rate) {
    List<JsonNode> before = sample();
    double cpuBefore = cpuSeconds();
    long startNanos = System.nanoTime();
    run(options.seconds, rate);
    double seconds = (System.nanoTime() - startNanos) / 1e9;
    double cpuSeconds = cpuSeconds() - cpuBefore;
    List<JsonNode> after = sample();
    long heapBytes = heapBytes() - emptyHeapBytes;
    return new ClusterPhase(name, seconds, cpuSeconds, heapBytes, before, after);
  }

  private void run(int seconds, int rate) {
    executeAll(worker -> "run " + seconds + " " + rate);
  }

  private DeliveryFaults awaitDelivery(List<Long> published) {
    String counts = published.stream().map(String::valueOf).collect(Collectors.joining(" "));
    return executeAll(worker -> "await " + DELIVERY_TIMEOUT_S + " " + counts).stream()
        .map(DeliveryFaults::from)
        .reduce(DeliveryFaults.NONE, DeliveryFaults::plus);
  }

  private List<Long> published() {
    return sample().stream().map(member -> member.required("published").asLong()).toList();
  }

  /** Returns the counters of all members, in their order. */
  private List<JsonNode> sample() {
    List<JsonNode> members = new ArrayList<>();
    executeAll(worker -> "sample").forEach(json -> json.required("members").forEach(members::add));
    return members;
  }

  private double cpuSeconds() {
    return workers.stream().mapToDouble(WorkerProcess::cpuSeconds).sum();
  }

  private long heapBytes() {
    return executeAll(worker -> "heap").stream()
        .mapToLong(json -> json.required("heapBytes").asLong())
        .sum();
  }

  /** Lets all workers execute a command at the same time, and returns their responses. */
  private List<JsonNode> executeAll(IntFunction<String> commandOfWorker) {
    for (int worker = 0; worker < workers.size(); worker++) {
      workers.get(worker).send(commandOfWorker.apply(worker));
    }
    return workers.stream().map(WorkerProcess::receive).toList();
  }

  @Override
  public void close() {
    // An orderly exit would only make the remaining members log the loss of their seed.
    workers.reversed().forEach(WorkerProcess::kill);
    workers.forEach(WorkerProcess::close);
  }
}
