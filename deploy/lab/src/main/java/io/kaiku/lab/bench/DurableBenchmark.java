package io.kaiku.lab.bench;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.lab.bench.Benchmark.Metric;
import io.kaiku.lab.bench.compare.OptionChecks;
import io.kaiku.lab.bench.durable.DurableSystem;
import io.kaiku.lab.bench.durable.RivalCluster;
import io.kaiku.lab.bench.durable.Setup;
import io.kaiku.lab.bench.process.BenchDirectory;
import io.kaiku.lab.bench.process.WorkerClassPath;
import io.kaiku.lab.bench.rival.NatsServer;
import io.kaiku.lab.bench.rival.TlsCredentials;
import java.io.IOException;
import java.nio.file.Files;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Compares durable topics with JetStream and with Kafka. */
@Command(
    name = "durable",
    description =
        "Acknowledged events of 1 KiB on a durable topic, a subscriber's catch-up, a concurrent"
            + " handler, and a keeper's restart. All events are read back, and a run in which one"
            + " is missed, duplicated or reordered has no result.")
final class DurableBenchmark implements Callable<Integer>, Measurable {
  @Option(
      names = "--against",
      split = ",",
      paramLabel = "nats,kafka",
      description =
          "Also measure these systems, with TLS. On first use, NATS is built with Go, and Kafka is"
              + " downloaded with Maven.")
  private List<String> against = new ArrayList<>();

  @Option(
      names = "--rival-sync",
      split = ",",
      paramLabel = "always,default",
      defaultValue = "always,default",
      description =
          "Whether the rivals sync before they acknowledge, or keep their default of not doing so"
              + " (default: both).")
  private List<String> rivalSync = new ArrayList<>();

  @Option(
      names = "--copies",
      split = ",",
      paramLabel = "N",
      defaultValue = "1,3",
      description = "Numbers of servers that store each event, 1 or 3 (default: ${DEFAULT-VALUE}).")
  private List<Integer> copies = new ArrayList<>();

  @Option(
      names = "--only",
      split = ",",
      paramLabel = "WORKLOAD",
      defaultValue = "throughput,latency,catch-up,concurrent,restart",
      description =
          "The workloads to run; concurrent and restart have no rivals, and restart has one keeper"
              + " (default: ${DEFAULT-VALUE}). Four more have three keepers and no"
              + " rivals: leader-site and other-site count the round trips of an acknowledgement"
              + " across three data centres, idle measures what 1,000 unused topics cost a keeper,"
              + " and idle-consumers what a consumer of each costs in ten processes and at the"
              + " keepers.")
  private List<String> only = new ArrayList<>();

  @Mixin private final DurableOptions options = new DurableOptions();
  @Mixin private final Runner runner = new Runner();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();
  @Spec private CommandSpec spec = CommandSpec.create();

  private final DurableResults results = new DurableResults();

  private record Trial(Setup setup, Set<DurableWorkload> workloads) {}

  @Override
  public Integer call() throws IOException, GeneralSecurityException {
    boolean complete = measure().failures().isEmpty();
    print();
    return complete ? ExitCode.OK : ExitCode.FAILED;
  }

  @Override
  public Figures measure() throws IOException, GeneralSecurityException {
    options.validate(spec);
    runner.validate(spec);
    checkChoices("--against", against, List.of("nats", "kafka"));
    OptionChecks.require(
        spec,
        against.isEmpty() || options.roundTripMs == 0,
        "--round-trip-ms measures only Kaiku; leave out --against");
    checkChoices("--rival-sync", rivalSync, List.of("always", "default"));
    checkChoices("--copies", copies, List.of(1, 3));
    checkChoices(
        "--only", only, Stream.of(DurableWorkload.values()).map(DurableWorkload::label).toList());
    Set<DurableWorkload> workloads = EnumSet.allOf(DurableWorkload.class);
    workloads.removeIf(workload -> !only.contains(workload.label()));
    List<DurableWorkload> separate =
        workloads.stream().filter(workload -> !workload.hasRivals()).toList();
    separate.forEach(workloads::remove);
    List<DurableSystem> rivals =
        Stream.of(DurableSystem.values())
            .filter(rival -> against.contains(rival.label()) && !workloads.isEmpty())
            .toList();
    for (DurableSystem rival : rivals) {
      var unused =
          WorkerClassPath.withRival(
              WorkerClassPath.kaiku(false), rival.label()); // fails before the first run
      RivalCluster.install(rival);
    }
    var credentials = new TlsCredentials(BenchDirectory.createIn(options.directory));
    if (!rivals.isEmpty()) {
      credentials.generate();
    }
    List<Trial> trials = new ArrayList<>();
    if (!workloads.isEmpty()) {
      setups(copies, rivals).forEach(setup -> trials.add(new Trial(setup, workloads)));
    }
    if (options.hasConcurrentTarget()) {
      results.setMinimum(DurableWorkload.CONCURRENT_RATE, DurableWorkload.CONCURRENT_TARGET);
    }
    for (DurableWorkload workload : separate) {
      Set<Setup> setups =
          switch (workload) {
            case CONCURRENT -> setups(copies, List.of());
            case RESTART -> setups(List.of(1), List.of());
            default -> Set.of(new Setup(DurableSystem.KAIKU, true, 3));
          };
      setups.forEach(setup -> trials.add(new Trial(setup, EnumSet.of(workload))));
    }
    runner.run(
        results.table,
        options.warmUpS,
        warmUpS -> {
          for (Trial trial : trials) {
            run(trial.setup, trial.workloads, warmUpS, credentials);
          }
        });
    return results.table;
  }

  private <T> void checkChoices(String option, List<T> values, List<T> choices) {
    String accepted = choices.stream().map(String::valueOf).collect(Collectors.joining(", "));
    for (T value : values) {
      OptionChecks.require(
          spec, choices.contains(value), option + " accepts " + accepted + ", not " + value);
    }
  }

  private Set<Setup> setups(List<Integer> counts, List<DurableSystem> rivals) {
    var setups = new LinkedHashSet<Setup>();
    for (int count : counts) {
      setups.add(new Setup(DurableSystem.KAIKU, true, count));
      for (String sync : rivalSync) {
        rivals.forEach(rival -> setups.add(new Setup(rival, sync.equals("always"), count)));
      }
    }
    return setups;
  }

  private void run(
      Setup setup, Set<DurableWorkload> workloads, int warmUpS, TlsCredentials credentials)
      throws IOException {
    if (results.hasFailed(setup, workloads)) {
      return;
    }
    String outcome;
    try {
      Map<Metric, Double> figures =
          DurableRun.measure(setup, workloads, options, warmUpS, credentials);
      results.add(setup, workloads, figures);
      outcome = Measurements.describe(figures);
    } catch (CommandException e) {
      outcome = String.valueOf(e.getMessage());
      results.addFailure(setup, workloads, outcome);
    }
    System.err.println(
        "kaiku: " + DurableResults.describe(setup) + ": " + Output.escapeControls(outcome));
  }

  private void print() throws IOException {
    // On tmpfs, a sync does nothing.
    String fileSystem = Files.getFileStore(options.directory).type();
    var json =
        runner
            .addTo(results.json(), results.table)
            .put("seconds", options.seconds)
            .put("warmUpSeconds", options.warmUpS)
            .put("topics", options.topics)
            .put("deduplicationSeconds", options.deduplicationS)
            .put("sitesRoundTripMs", options.roundTripMsOf(DurableWorkload.LEADER_SITE))
            .put("windowMiB", options.windowMiB)
            .put("roundTripMs", options.roundTripMs)
            .put("backlogMiB", options.backlogMiB)
            .put("concurrency", options.concurrency)
            .put("handlerMs", options.handlerMs)
            .put("storeMiB", options.storeMiB)
            .put("smallKeepers", options.smallKeepers)
            .put("fileSystem", fileSystem)
            .put("jvmOptions", options.jvmOptions)
            .put("jdk", System.getProperty("java.runtime.version"))
            .put("natsServer", NatsServer.VERSION)
            .put("kafkaBroker", RivalCluster.KAFKA_VERSION);
    var lines = new ArrayList<>(results.lines());
    lines.addFirst(
        String.format(
            Locale.ROOT,
            "%s; window %d MiB; backlog %d MiB; store %d MiB; file system" + " %s%s%s%s%s",
            runner.describe(options.seconds, options.warmUpS),
            options.windowMiB,
            options.backlogMiB,
            options.storeMiB,
            fileSystem,
            options.smallKeepers ? "; small keepers" : "",
            options.topics == 1 ? "" : "; " + options.topics + " topics",
            options.deduplicationS == 0 ? "" : "; event IDs for " + options.deduplicationS + " s",
            options.roundTripMs == 0 ? "" : "; round trip " + options.roundTripMs + " ms"));
    outputOptions.output().event(json, () -> String.join(System.lineSeparator(), lines));
  }
}
