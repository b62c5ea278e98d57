package io.kaiku.lab.bench;

import io.kaiku.app.cli.TimeConverter;
import io.kaiku.lab.bench.compare.OptionChecks;
import io.kaiku.lab.bench.durable.TopicSet;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;

/** The options of {@code kaiku bench durable} that apply to each of its runs. */
final class DurableOptions {
  private static final int TARGET_CONCURRENCY = 1_000;
  private static final int TARGET_HANDLER_MS = 100;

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

  @Option(
      names = "--seconds",
      converter = TimeConverter.WholeSeconds.class,
      paramLabel = "N",
      defaultValue = "20",
      description = "Duration of throughput and of latency, 1 to 600 (default: ${DEFAULT-VALUE}).")
  int seconds;

  @Option(
      names = "--warm-up",
      converter = TimeConverter.WholeSeconds.class,
      paramLabel = "SECONDS",
      defaultValue = "20",
      description = "Warm-up before each of these two, 0 to 600 (default: ${DEFAULT-VALUE}).")
  int warmUpS;

  @Option(
      names = "--topics",
      paramLabel = "N",
      defaultValue = "1",
      description =
          "Topics that share the events of throughput, latency and catch-up, 1 to 128 (default:"
              + " ${DEFAULT-VALUE}).")
  int topics;

  @Option(
      names = "--event-ids",
      converter = TimeConverter.WholeSeconds.class,
      paramLabel = "SECONDS",
      description =
          "Give each event of these three workloads an ID, which the servers remember for this"
              + " long, up to 600. Kaiku remembers a million IDs, so a long window limits its rate."
              + " Kafka only carries the IDs.")
  int deduplicationS;

  @Option(
      names = "--window-mib",
      paramLabel = "N",
      defaultValue = "8",
      description = "Unacknowledged events of the publisher, 1 to 64 (default: ${DEFAULT-VALUE}).")
  int windowMiB;

  @Option(
      names = "--round-trip-ms",
      paramLabel = "N",
      description =
          "Connect the clients to the keepers through proxies with this round trip, up to 1000. It"
              + " does not apply to restart and the idle workloads. For leader-site and other-site"
              + " it lies between the sites, and is 80 by default. Raise --window-mib to fill a"
              + " long path.")
  int roundTripMs;

  @Option(
      names = "--backlog-mib",
      paramLabel = "N",
      defaultValue = "1024",
      description = "What the subscriber catches up on, 1 to 16384 (default: ${DEFAULT-VALUE}).")
  int backlogMiB;

  @Option(
      names = "--concurrency",
      paramLabel = "N",
      defaultValue = "" + TARGET_CONCURRENCY,
      description =
          "Calls of the concurrent handler at a time, 1 to 4096 (default: ${DEFAULT-VALUE}).")
  int concurrency;

  @Option(
      names = "--handler-ms",
      paramLabel = "N",
      defaultValue = "" + TARGET_HANDLER_MS,
      description =
          "How long each of these calls waits, 0 to 1000 (default: ${DEFAULT-VALUE}). The handler"
              + " gets work for --seconds, but at most --backlog-mib.")
  int handlerMs;

  @Option(
      names = "--store-mib",
      paramLabel = "N",
      defaultValue = "10240",
      description =
          "What the keeper holds when it is killed, 10 to 32768 (default: ${DEFAULT-VALUE}).")
  int storeMiB;

  @Option(
      names = "--small-keepers",
      description =
          "Give the keepers the JVM options that they have in a container of 512 MiB, instead of"
              + " those for 1 GB or more. Their page cache is not limited.")
  boolean smallKeepers;

  @Option(
      names = "--directory",
      paramLabel = "DIR",
      defaultValue = "${sys:java.io.tmpdir}",
      description =
          "A directory on the disk to measure; the data is deleted afterwards (default:"
              + " ${DEFAULT-VALUE}).")
  Path directory = Path.of("");

  @Option(
      names = "--jvm-option",
      paramLabel = "OPTION",
      description =
          "An option for the JVMs of all clients and keepers; repeatable. {name} in it is replaced"
              + " with a name such as kaiku-3-keeper2.")
  List<String> jvmOptions = new ArrayList<>();

  int keeperHeapMiB = 256;

  /**
   * Returns the JVM options that the launcher gives a keeper, as Kafka's script does for a broker.
   */
  List<String> keeperJvm() {
    return Stream.of(
            List.of("-Xmx" + keeperHeapMiB + "m"),
            KEEPER_JVM,
            smallKeepers ? LITTLE_MEMORY : SPARE_MEMORY)
        .flatMap(List::stream)
        .toList();
  }

  /** Returns whether {@link DurableWorkload#CONCURRENT_TARGET} applies. */
  boolean hasConcurrentTarget() {
    return concurrency == TARGET_CONCURRENCY && handlerMs == TARGET_HANDLER_MS;
  }

  TopicSet topicsOf(DurableWorkload workload) {
    return workload.hasRivals()
        ? new TopicSet(topics, deduplicationS)
        : new TopicSet(workload.isIdle() ? DurableWorkload.IDLE_TOPICS : 1, 0);
  }

  int roundTripMsOf(DurableWorkload workload) {
    if (workload == DurableWorkload.RESTART || workload.isIdle()) {
      return 0;
    }
    return workload.hasSites() && roundTripMs == 0
        ? DurableWorkload.SITES_ROUND_TRIP_MS
        : roundTripMs;
  }

  void validate(CommandSpec spec) {
    OptionChecks.check(spec, "--seconds", seconds, 1, 600);
    OptionChecks.check(spec, "--warm-up", warmUpS, 0, 600);
    OptionChecks.check(spec, "--topics", topics, 1, 128);
    OptionChecks.check(spec, "--event-ids", deduplicationS, 0, 600);
    OptionChecks.check(spec, "--window-mib", windowMiB, 1, 64);
    OptionChecks.check(spec, "--round-trip-ms", roundTripMs, 0, 1_000);
    OptionChecks.check(spec, "--backlog-mib", backlogMiB, 1, 16_384);
    OptionChecks.check(spec, "--concurrency", concurrency, 1, 4_096);
    OptionChecks.check(spec, "--handler-ms", handlerMs, 0, 1_000);
    OptionChecks.check(spec, "--store-mib", storeMiB, 10, 32_768);
    OptionChecks.require(
        spec,
        Files.isDirectory(directory) && Files.isWritable(directory),
        "--directory must be a writable directory, not " + directory);
    OptionChecks.checkJvmOptions(spec, jvmOptions);
  }
}
