package io.kaiku.lab.bench;

import io.kaiku.lab.bench.Benchmark.Metric;
import io.kaiku.lab.bench.compare.OptionChecks;
import io.kaiku.lab.bench.process.WorkerClassPath;
import io.kaiku.lab.bench.worker.ObserverSwitch;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;

/** The option of the benchmarks that can run an {@link ObserverSwitch}. */
final class ObserverOption {
  static final Metric PERCENT = new Metric("observedPercent", "% kept", true);

  @Option(
      names = "--observer",
      paramLabel = "kamon|opentelemetry",
      description =
          "Switch an observer on and off in turn, and report how much of the rate is kept"
              + " while it is on.")
  private @Nullable String library;

  boolean isSet() {
    return library != null;
  }

  void validate(CommandSpec spec, boolean hasOtherSystems, int seconds) {
    if (library != null) {
      OptionChecks.require(
          spec,
          List.of("kamon", "opentelemetry").contains(library),
          "--observer accepts kamon or opentelemetry, not " + library);
      OptionChecks.require(
          spec,
          !hasOtherSystems,
          "--observer compares Kaiku with itself, so omit --against and --border");
      OptionChecks.require(spec, seconds >= 2, "--observer needs at least 2 --seconds");
    }
  }

  /** Returns the options for the JVM of a worker, including its class path. */
  List<String> jvmOptions(String classPath) {
    if (library == null) {
      return List.of("-cp", classPath);
    }
    return List.of(
        "-D" + ObserverSwitch.PROPERTY + "=" + library,
        "-cp",
        WorkerClassPath.withLibrary(classPath, library));
  }
}
