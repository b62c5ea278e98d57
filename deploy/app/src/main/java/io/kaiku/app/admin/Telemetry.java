package io.kaiku.app.admin;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.streams.Peer;
import io.kaiku.streams.observe.BusObserver.Observation;
import java.time.Duration;
import kamon.Kamon;
import kamon.metric.Counter;
import kamon.metric.MeasurementUnit;
import kamon.prometheus.PrometheusReporter;
import org.jspecify.annotations.Nullable;

/**
 * Runs Kamon, renders the metrics of its last tick in the Prometheus text format, and optionally
 * exports event traces.
 */
final class Telemetry implements AutoCloseable {
  /**
   * The settings that turn off Kamon's own HTTP server, because the admin server serves the
   * metrics.
   */
  private static final Config SETTINGS =
      ConfigFactory.parseString(
          """
          kamon {
            environment.service = kaiku
            metric.tick-interval = 5 seconds
            metric.optimistic-tick-alignment = no
            prometheus.start-embedded-http-server = no
            modules.prometheus-reporter.enabled = no
            modules.host-metrics.enabled = no
            modules.process-metrics.enabled = no
          }
          """);

  private final PrometheusReporter reporter;
  private final Counter cpu =
      Kamon.counter("jvm.cpu", MeasurementUnit.time().nanoseconds()).withoutTags();
  private long countedNanos;
  private @Nullable TraceExporter traces;

  private Telemetry(PrometheusReporter reporter) {
    this.reporter = reporter;
  }

  static Telemetry start() {
    var config = SETTINGS.withFallback(ConfigFactory.load()).resolve();
    Kamon.initWithoutAttaching(config);
    var reporter = new PrometheusReporter("kamon.prometheus", config);
    var unused = Kamon.addReporter("kaiku", reporter);
    return new Telemetry(reporter);
  }

  synchronized String scrape() {
    long nanos = cpuNanos();
    cpu.increment(nanos - countedNanos);
    countedNanos = nanos;
    return reporter.scrapeData();
  }

  /**
   * Times the operations of the peer's clients, and exports traces if the environment names an OTLP
   * collector.
   */
  void observe(Peer peer) {
    if (OtlpSettings.isEnabled(System.getenv())) {
      traces = new TraceExporter(peer, System.getenv());
    }
    var unused =
        peer.runtime().observe(traces == null ? operation -> Observation.NONE : traces.observer());
  }

  @Override
  public void close() {
    if (traces != null) {
      traces.close();
    }
    var unused = Kamon.stop();
  }

  /** Returns the CPU time of this process. Kamon's own module needs a native library for it. */
  private static long cpuNanos() {
    return ProcessHandle.current().info().totalCpuDuration().map(Duration::toNanos).orElse(0L);
  }
}
