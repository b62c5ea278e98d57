package io.kaiku.lab.bench;

import io.kaiku.lab.bench.compare.BenchOptions;
import io.kaiku.lab.bench.compare.Metric;
import io.kaiku.lab.bench.process.WorkerClassPath;
import io.kaiku.lab.bench.worker.ObserverSwitch;
import java.util.List;
import java.util.function.Supplier;

/** The option of the benchmarks that can run an {@link ObserverSwitch}. */
final class ObserverOption extends BenchOptions {
  static final Metric PERCENT = Metric.rate("observedPercent", "% kept");

  private final Supplier<String> library =
      choice("--observer", "", List.of("kamon", "opentelemetry"))
          .help(
              "Switch an observer on and off in turn, and report how much of the rate is kept while"
                  + " it is on");

  boolean isSet() {
    return !library.get().isEmpty();
  }

  void check(boolean hasOtherSystems, int seconds) {
    require(
        !isSet() || !hasOtherSystems,
        "--observer compares Kaiku with itself, so omit --against and --border");
    require(!isSet() || seconds >= 2, "--observer needs at least 2 --seconds");
  }

  /** Returns the options for the JVM of a worker, including its class path. */
  List<String> jvmOptionsFor(String classPath) {
    if (!isSet()) {
      return List.of("-cp", classPath);
    }
    return List.of(
        "-D" + ObserverSwitch.PROPERTY + "=" + library.get(),
        "-cp",
        WorkerClassPath.withLibrary(classPath, library.get()));
  }
}
