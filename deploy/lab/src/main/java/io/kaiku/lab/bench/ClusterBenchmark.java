package io.kaiku.lab.bench;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.TimeConverter;
import io.kaiku.lab.bench.compare.OptionChecks;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Shows how the cost of each member grows with the size of a cluster. */
@Command(
    name = "cluster",
    description =
        "Time to join, deliveries, and the cost per member of clusters of real buses. Exits with 1"
            + " if an event or a member is missing.")
final class ClusterBenchmark implements Callable<Integer> {

  @Option(
      names = "--peers",
      split = ",",
      paramLabel = "N",
      defaultValue = "20,60,200",
      description = "Sizes of the clusters, 3 to 1000 (default: ${DEFAULT-VALUE}).")
  private List<Integer> peers = new ArrayList<>();

  @Option(
      names = "--data-centres",
      paramLabel = "N",
      defaultValue = "5",
      description = "Number of data centres, 1 to 32 (default: ${DEFAULT-VALUE}).")
  private int dataCentres;

  @Option(
      names = "--jvms",
      paramLabel = "N",
      defaultValue = "2",
      description =
          "Number of processes that share the buses, 1 to 10 (default: ${DEFAULT-VALUE}).")
  private int jvms;

  @Option(
      names = "--rate",
      paramLabel = "N",
      defaultValue = "10",
      description =
          "Events per second of all buses together, 1 to 10000 (default: ${DEFAULT-VALUE}).")
  private int rate;

  @Option(
      names = "--seconds",
      converter = TimeConverter.WholeSeconds.class,
      paramLabel = "N",
      defaultValue = "30",
      description = "Duration of each of the three phases, 1 to 600 (default: ${DEFAULT-VALUE}).")
  private int seconds;

  @Option(
      names = "--warm-up",
      converter = TimeConverter.WholeSeconds.class,
      paramLabel = "SECONDS",
      defaultValue = "30",
      description =
          "Pause between the join and the first phase, 0 to 600 (default: ${DEFAULT-VALUE}).")
  private int warmUpS;

  @Option(
      names = "--jvm-option",
      paramLabel = "OPTION",
      description = "An option for the JVMs that run the buses. Repeatable.")
  private List<String> jvmOptions = new ArrayList<>();

  @Mixin private final OutputOptions outputOptions = new OutputOptions();
  @Spec private CommandSpec spec = CommandSpec.create();

  @Override
  public Integer call() throws IOException {
    peers.forEach(size -> OptionChecks.check(spec, "--peers", size, 3, 1_000));
    OptionChecks.check(spec, "--data-centres", dataCentres, 1, 32);
    OptionChecks.check(spec, "--jvms", jvms, 1, 10);
    OptionChecks.check(spec, "--rate", rate, 1, 10_000);
    OptionChecks.check(spec, "--seconds", seconds, 1, 600);
    OptionChecks.check(spec, "--warm-up", warmUpS, 0, 600);
    OptionChecks.checkJvmOptions(spec, jvmOptions);
    var options = new ClusterRun.Options(dataCentres, jvms, rate, seconds, warmUpS, jvmOptions);
    List<ClusterResult> results = new ArrayList<>();
    for (int size : peers) {
      System.err.println("kaiku: measuring " + size + " peers");
      try (var run = new ClusterRun(size, options)) {
        results.add(run.measure());
      }
    }
    var json =
        JsonFields.document()
            .put("bench", "cluster")
            .put("dataCentres", dataCentres)
            .put("jvms", jvms)
            .put("eventsPerSecond", rate)
            .put("seconds", seconds)
            .put("warmUpSeconds", warmUpS)
            .put("clusters", results.stream().map(ClusterResult::json).toList());
    outputOptions.output().event(json, () -> ClusterResult.table(results));
    List<String> failures = results.stream().flatMap(result -> result.failures().stream()).toList();
    failures.forEach(failure -> System.err.println("kaiku: " + failure));
    return failures.isEmpty() ? ExitCode.OK : ExitCode.FAILED;
  }
}
