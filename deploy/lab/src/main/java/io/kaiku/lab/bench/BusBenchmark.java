package io.kaiku.lab.bench;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.lab.bench.BusWorkload.Kind;
import io.kaiku.lab.bench.bus.BusSystem;
import io.kaiku.lab.bench.bus.ZenohWorker;
import io.kaiku.lab.bench.compare.OptionChecks;
import io.kaiku.lab.bench.process.BenchDirectory;
import io.kaiku.lab.bench.process.WorkerClassPath;
import io.kaiku.lab.bench.rival.NatsServer;
import io.kaiku.lab.bench.rival.TlsCredentials;
import io.kaiku.lab.bench.worker.Payload;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Compares the event bus with NATS, Zenoh and Pekko's Distributed Publish Subscribe. */
@Command(
    name = "bus",
    description =
        "Throughput and latency of a default EventBus, from one publisher process to subscriber"
            + " processes. A run in which an event is missed, duplicated or reordered has no"
            + " result.")
final class BusBenchmark implements Callable<Integer>, Measurable {
  /** The largest payload, which fits into a frame of Pekko with its default settings. */
  private static final int MAX_BYTES = 128 << 10;

  private static final int MAX_SUBSCRIBERS = 16;

  @Option(
      names = "--against",
      split = ",",
      paramLabel = "nats,pekko,zenoh",
      description =
          "Also measure these systems, with TLS. On first use, NATS is built with Go, and Zenoh"
              + " with Cargo.")
  private List<String> against = new ArrayList<>();

  @Option(
      names = "--bytes",
      split = ",",
      paramLabel = "N",
      defaultValue = "128,1024,16384",
      description = "Event sizes for throughput, 16 to 131072 (default: ${DEFAULT-VALUE}).")
  private List<Integer> sizes = new ArrayList<>();

  @Option(
      names = "--subscribers",
      split = ",",
      paramLabel = "N",
      defaultValue = "1,4",
      description = "Numbers of subscribers, 1 to 16 (default: ${DEFAULT-VALUE}).")
  private List<Integer> subscriberCounts = new ArrayList<>();

  @Option(
      names = "--only",
      paramLabel = "throughput|latency",
      description = "Measure only throughput, or only the latency of events of 128 bytes.")
  private @Nullable String only;

  @Mixin private final BusOptions options = new BusOptions();
  @Mixin private final Runner runner = new Runner();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();
  @Spec private CommandSpec spec = CommandSpec.create();

  @Override
  public Integer call() throws IOException, GeneralSecurityException {
    BusResults results = measureAll();
    print(results, rivals());
    return results.table.failures().isEmpty() ? ExitCode.OK : ExitCode.FAILED;
  }

  @Override
  public Figures measure() throws IOException, GeneralSecurityException {
    return measureAll().table;
  }

  private BusResults measureAll() throws IOException, GeneralSecurityException {
    runner.validate(spec);
    options.validate(spec);
    options.observer.validate(
        spec, !against.isEmpty() || options.traffic().border(), options.seconds);
    OptionChecks.require(
        spec,
        !options.observer.isSet() || Kind.THROUGHPUT.label().equals(only),
        "--observer needs --only throughput");
    List<BusWorkload> workloads = workloads();
    List<BusSystem> rivals = rivals();
    for (BusSystem rival : rivals) {
      var unused =
          WorkerClassPath.withRival(
              WorkerClassPath.kaiku(options.optionalLibraries),
              rival.label()); // fails before the first run
    }
    if (rivals.contains(BusSystem.NATS)) {
      NatsServer.build();
    }
    if (rivals.contains(BusSystem.ZENOH)) {
      ZenohWorker.build();
    }
    Path directory = BenchDirectory.create();
    if (!rivals.isEmpty()) {
      new TlsCredentials(directory).generate();
    }
    var results = new BusResults(rivals);
    runner.run(
        results.table,
        options.warmUpS,
        warmUpS -> {
          for (BusWorkload workload : workloads) {
            measureEach(workload, warmUpS, directory, results);
          }
        });
    return results;
  }

  private void measureEach(BusWorkload workload, int warmUpS, Path directory, BusResults results)
      throws IOException {
    List<BusSystem> systems =
        results.systems().stream()
            .filter(each -> !results.table.hasFailed(workload, each.label()))
            .toList();
    for (List<BusSystem> together :
        workload.traffic().border() ? List.of(systems) : systems.stream().map(List::of).toList()) {
      BusRun.measure(together, workload, options, warmUpS, directory)
          .forEach(
              (system, outcome) -> {
                results.add(workload, system, outcome);
                System.err.println(
                    "kaiku: "
                        + Output.escapeControls(BusResults.describe(workload, system, outcome)));
              });
    }
  }

  private List<BusSystem> rivals() {
    for (String name : against) {
      OptionChecks.require(
          spec,
          List.of("nats", "pekko", "zenoh").contains(name),
          "--against accepts nats, pekko, zenoh, not " + name);
    }
    OptionChecks.require(
        spec,
        !against.contains("pekko")
            || (options.traffic().roundTripMs() == 0 && options.traffic().awaiting() == 0),
        "Pekko cannot be measured with --round-trip-ms or --awaiting");
    OptionChecks.require(
        spec,
        against.isEmpty()
            || options.traffic().roundTripMs() == 0
            || options.traffic().awaiting() == 0,
        "--awaiting with --round-trip-ms has no rival, because a broker acknowledges before the"
            + " delay");
    OptionChecks.require(
        spec,
        !against.contains("zenoh") || options.traffic().awaiting() == 0,
        "Zenoh cannot be measured with --awaiting, because it acknowledges no event");
    OptionChecks.require(
        spec,
        (options.traffic().dataCentres() == 1 && !options.traffic().border())
            || against.stream().allMatch("nats"::equals),
        "with --data-centres or --border, the only rival is nats");
    return Stream.of(BusSystem.values()).filter(rival -> against.contains(rival.label())).toList();
  }

  private List<BusWorkload> workloads() {
    boolean throughput = only == null || only.equals(Kind.THROUGHPUT.label());
    boolean latency = only == null || only.equals(Kind.LATENCY.label());
    OptionChecks.require(
        spec, throughput || latency, "--only must be throughput or latency, not " + only);
    OptionChecks.require(
        spec,
        !latency || System.getProperty("os.name").equals("Linux"),
        "latency is measured only on Linux, where processes share a monotonic clock; use --only"
            + " throughput");
    sizes.forEach(size -> OptionChecks.check(spec, "--bytes", size, Payload.MIN_BYTES, MAX_BYTES));
    var workloads = new ArrayList<BusWorkload>();
    for (int subscribers : subscriberCounts) {
      OptionChecks.check(spec, "--subscribers", subscribers, 1, MAX_SUBSCRIBERS);
      OptionChecks.require(
          spec,
          subscribers + 1 >= options.traffic().dataCentres(),
          "each of the --data-centres needs a process, so raise --subscribers");
      if (throughput) {
        sizes.forEach(
            size ->
                workloads.add(
                    new BusWorkload(Kind.THROUGHPUT, size, subscribers, options.traffic())));
      }
      if (latency) {
        workloads.add(
            new BusWorkload(
                Kind.LATENCY, BusWorkload.LATENCY_BYTES, subscribers, options.traffic()));
      }
    }
    return workloads.stream().distinct().toList();
  }

  private void print(BusResults results, List<BusSystem> rivals) {
    var json =
        runner
            .addTo(results.json(), results.table)
            .put("seconds", options.seconds)
            .put("topics", options.traffic().topics())
            .put("roundTripMs", options.traffic().roundTripMs())
            .put("border", options.traffic().border())
            .put("linkMbit", options.linkMegabits)
            .put("compressed", options.compressed)
            .put("awaiting", options.traffic().awaiting())
            .put("dataCentres", options.traffic().dataCentres())
            .put("rate", options.traffic().rate())
            .put("content", options.content().label())
            .put("warmUpSeconds", options.warmUpS)
            .put("windowMiB", options.windowMiB())
            .put("subscriberHeapMiB", options.subscriberHeapMiB())
            .put("optionalLibraries", options.optionalLibraries)
            .put("jvmOptions", options.jvmOptions)
            .put("jdk", System.getProperty("java.runtime.version"));
    if (rivals.contains(BusSystem.NATS)) {
      json.put("natsServer", NatsServer.VERSION);
    }
    if (rivals.contains(BusSystem.ZENOH)) {
      json.put("zenoh", ZenohWorker.VERSION);
    }
    var lines = new ArrayList<>(results.lines());
    lines.addFirst(
        String.format(
            Locale.ROOT,
            "%s; window %d MiB; subscriber heap %d MiB; %s optional" + " libraries; %s events%s",
            runner.describe(options.seconds, options.warmUpS),
            options.windowMiB(),
            options.subscriberHeapMiB(),
            options.optionalLibraries ? "with" : "no",
            options.content().label(),
            options.traffic().describe()));
    outputOptions.output().event(json, () -> String.join(System.lineSeparator(), lines));
  }
}
