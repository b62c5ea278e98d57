package io.kaiku.lab.bench;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.TimeConverter;
import io.kaiku.kernel.error.Causes;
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
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Compares tables with the key-value store of NATS. */
@Command(
    name = "table",
    description =
        "Writes of 200 bytes to a table, the loading of a view, and the latency of a change and of"
            + " get. Keepers have a heap of 512 MiB.")
final class TableBenchmark implements Callable<Integer>, Measurable {
  private static final Map<Metric, Double> TARGETS =
      Map.of(TableRun.WRITES, 2.0, TableRun.LOAD, 2.0, TableRun.CHANGE, 0.7, TableRun.GET, 0.5);

  @Option(
      names = "--against",
      paramLabel = "nats",
      description =
          "Also measure NATS, with TLS and the same syncs. On first use, it is built with Go.")
  private String against = "";

  @Option(
      names = "--only",
      split = ",",
      paramLabel = "WORKLOAD",
      defaultValue = "speed",
      description =
          "The workloads to run (default: ${DEFAULT-VALUE}). Two more have no rival: scale writes"
              + " each key eleven times and kills a keeper, and contention kills the leader while"
              + " eight processes add to a counter, and checks their history.")
  private List<String> only = new ArrayList<>();

  @Option(
      names = "--copies",
      paramLabel = "N",
      description = "Servers that store each key, 1 or 3 (default: ${DEFAULT-VALUE}).")
  private int copies = 3;

  @Option(
      names = "--keys",
      paramLabel = "N",
      description = "Keys, 1000 to 1000000 (default: ${DEFAULT-VALUE}).")
  private int keys = 1_000_000;

  @Option(
      names = "--seconds",
      converter = TimeConverter.WholeSeconds.class,
      paramLabel = "N",
      description =
          "Duration of the writes, 1 to 600 (default: ${DEFAULT-VALUE}). Each latency takes half of"
              + " it.")
  private int seconds = 20;

  @Option(
      names = "--warm-up",
      converter = TimeConverter.WholeSeconds.class,
      paramLabel = "SECONDS",
      description =
          "Warm-up in the same manner, 0 to 600 (default: ${DEFAULT-VALUE}). It writes each key at"
              + " least once.")
  private int warmUpS = 20;

  @Option(
      names = "--directory",
      paramLabel = "DIR",
      defaultValue = "${sys:java.io.tmpdir}",
      description = "A directory on the disk to measure (default: ${DEFAULT-VALUE}).")
  private Path directory = Path.of("");

  @Option(
      names = "--jvm-option",
      paramLabel = "OPTION",
      description =
          "An option for the JVMs of all clients and keepers; repeatable. {name} in it is replaced"
              + " with the name of each.")
  private List<String> jvmOptions = new ArrayList<>();

  @Mixin private final Runner runner = new Runner();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();
  @Spec private CommandSpec spec = CommandSpec.create();

  private final Measurements<String> results = new Measurements<>(workload -> workload);

  @Override
  public Integer call() throws IOException, GeneralSecurityException {
    boolean isComplete = measure().failures().isEmpty();
    var lines = new ArrayList<>(results.lines("ratio (target)", TableBenchmark::comparison));
    String fileSystem = Files.getFileStore(directory).type();
    lines.addFirst(
        runner.describe(seconds, warmUpS)
            + "; "
            + keys
            + " keys; "
            + copies
            + " of each; file system "
            + fileSystem);
    JsonFields json =
        JsonFields.document()
            .put("bench", "table")
            .put("keys", keys)
            .put("copies", copies)
            .put("seconds", seconds)
            .put("warmUpSeconds", warmUpS)
            .put("fileSystem", fileSystem)
            .put("natsServer", NatsServer.VERSION)
            .put("failures", results.failures());
    outputOptions
        .output()
        .event(runner.addTo(json, results), () -> String.join(System.lineSeparator(), lines));
    return isComplete ? ExitCode.OK : ExitCode.FAILED;
  }

  private static String comparison(Measurements.Row<String> row) {
    OptionalDouble ratio =
        row.ratio(DurableSystem.KAIKU.label(), DurableSystem.NATS.label()::equals);
    Double target = TARGETS.get(row.metric());
    return ratio.isEmpty() || target == null
        ? ""
        : Measurements.describe(ratio, OptionalDouble.of(target));
  }

  @Override
  public Figures measure() throws IOException, GeneralSecurityException {
    DurableOptions options = checkedOptions();
    var credentials = new TlsCredentials(BenchDirectory.createIn(directory));
    if (!against.isEmpty()) {
      var unused =
          WorkerClassPath.withRival(
              WorkerClassPath.kaiku(false),
              DurableSystem.NATS.label()); // fails before the first run
      RivalCluster.install(DurableSystem.NATS);
      credentials.generate();
    }
    runner.run(
        results,
        warmUpS,
        warmUp -> {
          for (String workload : only) {
            run(workload, DurableSystem.KAIKU, warmUp, options, credentials);
            if (workload.equals("speed") && !against.isEmpty()) {
              run(workload, DurableSystem.NATS, warmUp, options, credentials);
            }
          }
        });
    return results;
  }

  private DurableOptions checkedOptions() {
    runner.validate(spec);
    OptionChecks.check(spec, "--keys", keys, 1_000, 1_000_000);
    OptionChecks.require(
        spec, copies == 1 || copies == 3, "--copies accepts 1 or 3, not " + copies);
    OptionChecks.require(
        spec,
        against.isEmpty() || against.equals("nats"),
        "--against accepts nats, not " + against);
    OptionChecks.require(
        spec,
        List.of("speed", "scale", "contention").containsAll(only),
        "--only accepts speed, scale and contention, not " + only);
    DurableOptions options = CommandLine.populateCommand(new DurableOptions());
    options.seconds = seconds;
    options.warmUpS = warmUpS;
    options.directory = directory;
    options.jvmOptions = jvmOptions;
    options.keeperHeapMiB = 512;
    options.validate(spec);
    return options;
  }

  private void run(
      String workload,
      DurableSystem system,
      int warmUp,
      DurableOptions options,
      TlsCredentials credentials)
      throws IOException {
    String outcome;
    try (var processes = DurableRun.start(new Setup(system, true, copies), options, credentials)) {
      var run = new TableRun(processes, keys);
      Map<Metric, Double> figures =
          switch (workload) {
            case "speed" -> run.speed(warmUp, seconds);
            case "scale" -> run.scale();
            default -> run.contention();
          };
      results.add(workload, system.label(), figures);
      outcome = Measurements.describe(figures);
    } catch (CommandException e) {
      outcome = Causes.describe(e);
      results.addFailure(
          workload, system.label(), system.label() + ", " + workload + ": " + outcome);
    }
    System.err.println(
        "kaiku: " + system.label() + ", " + workload + ": " + Output.escapeControls(outcome));
  }
}
