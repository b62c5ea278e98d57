package io.kaiku.lab.bench.durable;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.lab.bench.compare.BenchOptions;
import io.kaiku.lab.bench.compare.BenchTrial;
import io.kaiku.lab.bench.compare.SampleSeries;
import io.kaiku.lab.bench.process.FileTrees;
import io.kaiku.lab.bench.process.Parking;
import io.kaiku.lab.bench.process.WorkerClassPath;
import io.kaiku.lab.bench.process.WorkerProcess;
import io.kaiku.lab.bench.rival.TlsCredentials;
import io.kaiku.lab.bench.store.AcknowledgedLoad;
import io.kaiku.lab.bench.store.Setup;
import io.kaiku.lab.bench.store.TopicSet;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * The servers and the publisher of one {@link Setup}, on an empty store that is deleted afterwards.
 */
abstract class StoreRun implements BenchTrial {
  static final int EVENTS_PER_MIB = (1 << 20) / AcknowledgedLoad.EVENT_BYTES;

  /** The default of the publisher's unacknowledged events. */
  static final int WINDOW_MIB = 8;

  private static final List<String> KEEPER_JVM =
      List.of(
          "-XX:FreqInlineSize=35",
          "-XX:MaxInlineLevel=5",
          "-XX:InlineSmallCode=600",
          "-Dio.netty.leakDetection.level=disabled");
  private static final List<String> SPARE_MEMORY =
      List.of(
          "-XX:MinHeapFreeRatio=80",
          "-XX:MaxHeapFreeRatio=85",
          "-XX:G1HeapRegionSize=4m",
          "-XX:+IgnoreUnrecognizedVMOptions",
          "-XX:+UseTransparentHugePages",
          "-Xlog:pagesize=off",
          "-Dio.netty.allocator.lowMemory=false");

  /** In a small container, the JVM itself chooses the serial collector. */
  private static final List<String> LITTLE_MEMORY =
      List.of("-Xms32m", "-XX:MinHeapFreeRatio=10", "-XX:MaxHeapFreeRatio=30", "-XX:+UseSerialGC");

  final Setup setup;
  final Settings settings;
  final Path directory;
  final KeeperLayout layout;
  final List<WorkerProcess> keepers = new ArrayList<>();

  /** The number of events so far. */
  long published;

  /** The publisher, followed by all other clients. */
  private final List<WorkerProcess> clients = new ArrayList<>();

  private final TlsCredentials credentials;
  private final RivalCluster rivals = new RivalCluster();

  /**
   * How the processes are started and connected.
   *
   * @param hasSites whether each keeper has its own data centre
   * @param site the data centre of the clients
   * @param jvmOptions the values of {@code --jvm-option}
   */
  record Settings(
      TopicSet topics,
      int windowMiB,
      int roundTripMs,
      boolean hasSites,
      String site,
      List<String> keeperJvm,
      List<String> jvmOptions) {}

  /** Creates a run without processes, whose store will be in the directory of the credentials. */
  StoreRun(Setup setup, Settings settings, TlsCredentials credentials) throws IOException {
    this.setup = setup;
    this.settings = settings;
    this.credentials = credentials;
    this.directory = Files.createTempDirectory(credentials.directory(), "run");
    this.layout = new KeeperLayout(setup, settings.hasSites, settings.roundTripMs, directory);
  }

  /**
   * Returns the JVM options that the launcher gives a keeper, as Kafka's script does for a broker.
   */
  static List<String> keeperJvm(int heapMiB, boolean isSmall) {
    return Stream.of(
            List.of("-Xmx" + heapMiB + "m"), KEEPER_JVM, isSmall ? LITTLE_MEMORY : SPARE_MEMORY)
        .flatMap(List::stream)
        .toList();
  }

  /** Starts the servers and the publisher, and creates the topics. */
  final void start() throws IOException {
    if (setup.isKaiku()) {
      while (keepers.size() < setup.copies()) {
        keepers.add(startKeeper(keepers.size()));
      }
      if (setup.copies() > 1) {
        keepers.getFirst().execute("found", String.join(" ", layout.dataCentres()));
      }
      keepers.getFirst().execute("declare");
    } else {
      rivals.start(setup, credentials, directory);
    }
    startClient("publisher").execute("create", settings.windowMiB * EVENTS_PER_MIB);
  }

  final WorkerProcess publisher() {
    return clients.getFirst();
  }

  /** Starts a client, which ends with the run at the latest. */
  final WorkerProcess startClient(String role, String... jvmOptions) throws IOException {
    List<String> servers =
        setup.isKaiku() ? layout.addressesFrom(settings.site) : rivals.addresses();
    clients.add(
        startWorker(role, List.of(jvmOptions), servers, layout.clientSettings(settings.site), ""));
    return clients.getLast();
  }

  final void restartKeeper(int index) throws IOException {
    try (WorkerProcess killed = keepers.get(index)) {
      killed.kill();
    }
    keepers.set(index, startKeeper(index));
  }

  private WorkerProcess startKeeper(int index) throws IOException {
    return startWorker(
        "keeper" + (index + 1),
        settings.keeperJvm,
        layout.addressesForKeepers(),
        layout.keeperSettings(index, settings.topics),
        layout.keyOf(index).toString());
  }

  private WorkerProcess startWorker(
      String role, List<String> jvmOptions, List<String> servers, String config, String keyFile)
      throws IOException {
    var jvm = new ArrayList<>(WorkerProcess.plainJava());
    jvm.addAll(jvmOptions);
    jvm.addAll(
        BenchOptions.withName(
            settings.jvmOptions, setup.label() + "-" + setup.copies() + "-" + role));
    jvm.addAll(
        List.of("-cp", WorkerClassPath.withRival(WorkerClassPath.kaiku(false), setup.system())));
    return WorkerProcess.startWorker(
        jvm,
        "store",
        List.of(
            String.join(",", servers),
            setup.system(),
            setup.syncs(),
            credentials.directory(),
            settings.topics.count(),
            settings.topics.deduplicationS(),
            config,
            keyFile));
  }

  /** Executes a command that publishes, and counts its events. */
  final JsonNode publish(Object... command) {
    JsonNode result = publisher().execute(command);
    published = result.path("events").asLong();
    return result;
  }

  /** Publishes single events at a rate, and returns their latencies in microseconds. */
  final SampleSeries pace(int rate, long millis) {
    publisher().execute("pace", rate);
    Parking.forMillis(millis);
    return stopPacing();
  }

  final SampleSeries stopPacing() {
    return SampleSeries.microsOf(publish("stop"));
  }

  /** Returns the highest live heap of any keeper. */
  final double retainedMiB() {
    return keepers.stream()
            .mapToDouble(keeper -> keeper.execute("heap").path("bytes").asDouble())
            .max()
            .orElseThrow()
        / (1 << 20);
  }

  /** Returns the CPU time that the publisher and the servers have used so far. */
  final double cpuSeconds() {
    return publisher().cpuSeconds() + rivals.cpuSeconds() + WorkerProcess.cpuSecondsOf(keepers);
  }

  @Override
  public final void close() throws IOException {
    clients.forEach(WorkerProcess::close);
    keepers.forEach(WorkerProcess::close);
    rivals.close();
    FileTrees.delete(directory);
  }
}
