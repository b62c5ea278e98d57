package io.kaiku.lab.bench.durable;

import io.kaiku.lab.bench.compare.BenchOptions;
import io.kaiku.lab.bench.store.TopicSet;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Supplier;

/** The options of {@code kaiku bench durable} that apply to each of its runs. */
final class DurableOptions extends BenchOptions {
  private static final int DEFAULT_CONCURRENCY = 1_000;
  private static final int DEFAULT_HANDLER_MS = 100;

  final Supplier<Integer> seconds =
      seconds("--seconds", 20, 1, 600).help("Duration of throughput and of latency");
  final Supplier<Integer> warmUpS =
      seconds("--warm-up", 20, 0, 600).help("Warm-up before each of these two");
  final Supplier<Integer> topics =
      number("--topics", 1, 1, 128)
          .help("Topics that share the events of throughput, latency and catch-up");
  final Supplier<Integer> deduplicationS =
      seconds("--event-ids", 0, 0, 600)
          .help(
              "Give each event of these three workloads an ID, which the servers remember for this"
                  + " long. Kaiku remembers a million IDs, so a long window limits its rate. Kafka"
                  + " only carries the IDs");
  final Supplier<Integer> windowMiB =
      number("--window-mib", StoreRun.WINDOW_MIB, 1, 64)
          .help("Unacknowledged events of the publisher");
  final Supplier<Integer> roundTripMs =
      number("--round-trip-ms", 0, 0, 1_000)
          .help(
              "Connect the clients to the keepers through proxies with this round trip. It does not"
                  + " apply to restart and the idle workloads. For leader-site and other-site it"
                  + " lies between the sites, and is 80 by default. Raise --window-mib to fill a"
                  + " long path");
  final Supplier<Integer> backlogMiB =
      number("--backlog-mib", 1_024, 1, 16_384).help("What the subscriber catches up on");
  final Supplier<Integer> concurrency =
      number("--concurrency", DEFAULT_CONCURRENCY, 1, 4_096)
          .help("Calls of the concurrent handler at a time");
  final Supplier<Integer> handlerMs =
      number("--handler-ms", DEFAULT_HANDLER_MS, 0, 1_000)
          .help(
              "How long each of these calls waits. The handler gets work for --seconds, but at most"
                  + " --backlog-mib");
  final Supplier<Integer> storeMiB =
      number("--store-mib", 10_240, 10, 32_768).help("What the keeper holds when it is killed");
  final Supplier<Boolean> smallKeepers =
      flag(
          "--small-keepers",
          "Give the keepers the JVM options that they have in a container of 512 MiB, instead of"
              + " those for 1 GB or more. Their page cache is not limited");
  final Supplier<Path> directory = directory();
  final Supplier<List<String>> jvmOptions =
      jvmOptions(
          "An option for the JVMs of all clients and keepers; repeatable. {name} in it is replaced"
              + " with a name such as kaiku-3-keeper2");

  boolean hasDefaultHandler() {
    return concurrency.get() == DEFAULT_CONCURRENCY && handlerMs.get() == DEFAULT_HANDLER_MS;
  }

  /** Returns the settings of the servers on which a workload runs. */
  StoreRun.Settings settingsOf(DurableWorkload workload) {
    return new StoreRun.Settings(
        workload.hasRivals()
            ? new TopicSet(topics.get(), deduplicationS.get())
            : new TopicSet(workload.isIdle() ? DurableWorkload.IDLE_TOPICS : 1, 0),
        windowMiB.get(),
        roundTripMsOf(workload),
        workload.hasSites(),
        workload == DurableWorkload.OTHER_SITE ? KeeperLayout.ELSEWHERE : KeeperLayout.HOME,
        StoreRun.keeperJvm(256, smallKeepers.get()),
        jvmOptions.get());
  }

  int roundTripMsOf(DurableWorkload workload) {
    if (workload == DurableWorkload.RESTART || workload.isIdle()) {
      return 0;
    }
    return workload.hasSites() && roundTripMs.get() == 0
        ? DurableWorkload.SITES_ROUND_TRIP_MS
        : roundTripMs.get();
  }
}
