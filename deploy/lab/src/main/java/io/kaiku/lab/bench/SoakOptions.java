package io.kaiku.lab.bench;

import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import io.kaiku.app.cli.TimeConverter;
import io.kaiku.lab.bench.compare.OptionChecks;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;

/** The options of {@code kaiku bench soak}. */
final class SoakOptions {
  private static final int MAX_SECONDS = 86_400;

  /** The time in which the store and the tables of peers fill up. */
  private static final int MIN_DEFAULT_WARM_UP_S = 600;

  @Option(
      names = "--seconds",
      converter = TimeConverter.WholeSeconds.class,
      paramLabel = "N",
      defaultValue = "3600",
      description = "Duration of the traffic, 1 to 86400 (default: ${DEFAULT-VALUE}).")
  int seconds;

  @Option(
      names = "--rate",
      paramLabel = "N",
      defaultValue = "50",
      description = "Events and calls per second, 20 to 20000 (default: ${DEFAULT-VALUE}).")
  int rate;

  @Option(
      names = "--seed",
      paramLabel = "N",
      defaultValue = "1",
      description = "Seed of the restarts and the mix of traffic (default: ${DEFAULT-VALUE}).")
  long seed;

  @Option(
      names = "--round",
      converter = TimeConverter.WholeSeconds.class,
      paramLabel = "SECONDS",
      defaultValue = "60",
      description =
          "Duration of a round, which has one restart and one sample, 2 to 120 (default:"
              + " ${DEFAULT-VALUE}).")
  int roundS;

  @Option(
      names = "--visitors",
      paramLabel = "N",
      defaultValue = "10",
      description = "Short-lived peers in each round, 0 to 100 (default: ${DEFAULT-VALUE}).")
  int visitors;

  @Option(
      names = "--warm-up",
      converter = TimeConverter.WholeSeconds.class,
      paramLabel = "SECONDS",
      description =
          "The time before resources are judged (default: a quarter of the run, and at least 600).")
  private @Nullable Integer warmUpS;

  @Option(names = "--no-restarts", description = "Restart no process.")
  boolean noRestarts;

  @Option(names = "--quic", description = "Connect with QUIC instead of TCP.")
  boolean quic;

  @Option(
      names = "--sites",
      description =
          "Connect the three data centres by border nodes, and replicate the durable topic. One"
              + " site has a keeper group, and the others a lone keeper. The services also own"
              + " entities and timers, whose tables are in all sites.")
  boolean hasSites;

  @Option(
      names = "--keep-files",
      description = "Keep the history, the logs and the class histograms even if the run passes.")
  boolean keepsFiles;

  @Option(
      names = "--plant-defects",
      description =
          "Test the test: one subscriber repeats an event and leaks each resource, so that the"
              + " run must fail.")
  boolean plantsDefects;

  @Option(
      names = "--set",
      paramLabel = "KEY=VALUE",
      description = "A setting for all peers; repeatable.")
  List<String> settings = new ArrayList<>();

  @Option(
      names = "--directory",
      paramLabel = "DIR",
      defaultValue = "${sys:java.io.tmpdir}",
      description =
          "Where the stores, the history and the logs go; they remain only after a failure"
              + " (default: ${DEFAULT-VALUE}).")
  Path directory = Path.of("");

  @Option(
      names = "--jvm-option",
      paramLabel = "OPTION",
      description = "An option for the JVMs of all peers; repeatable.")
  List<String> jvmOptions = new ArrayList<>();

  int warmUpS() {
    return warmUpS != null ? warmUpS : Math.max(MIN_DEFAULT_WARM_UP_S, seconds / 4);
  }

  void validate(CommandSpec spec) {
    OptionChecks.check(spec, "--seconds", seconds, 1, MAX_SECONDS);
    OptionChecks.check(spec, "--rate", rate, 20, 20_000);
    OptionChecks.check(spec, "--round", roundS, 2, 120);
    OptionChecks.check(spec, "--visitors", visitors, 0, 100);
    if (warmUpS != null) {
      OptionChecks.check(spec, "--warm-up", warmUpS, 0, seconds - 1);
    }
    OptionChecks.require(
        spec,
        Files.isDirectory(directory) && Files.isWritable(directory),
        "--directory must be a writable directory, not " + directory);
    OptionChecks.checkJvmOptions(spec, jvmOptions);
    for (String setting : settings) {
      try {
        var unused = ConfigFactory.parseString(setting);
      } catch (ConfigException e) {
        OptionChecks.require(spec, false, "--set must be KEY=VALUE in HOCON, not " + setting);
      }
    }
  }
}
