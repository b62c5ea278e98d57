package io.kaiku.streams.observe;

import io.kaiku.node.metrics.MetricExporter;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.metrics.Series;
import io.kaiku.streams.Registration;
import io.opentelemetry.api.common.Attributes;
import io.opentelemetry.api.common.AttributesBuilder;
import io.opentelemetry.api.metrics.DoubleHistogram;
import io.opentelemetry.api.metrics.Meter;
import io.opentelemetry.api.metrics.ObservableDoubleMeasurement;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;

/**
 * Mirrors the series of the process in OpenTelemetry. Counters and gauges are asynchronous
 * instruments, because only those can drop a series.
 */
final class OpenTelemetryExporter implements MetricExporter {
  private final Meter meter;

  /** The series of each counter and gauge, by its name. */
  private final Map<String, Map<Series, Point>> metrics = new ConcurrentHashMap<>();

  private int buses;
  private Runnable detach = () -> {};

  OpenTelemetryExporter(Meter meter) {
    this.meter = meter;
  }

  /** Exports the series for as long as any result of this method is open. */
  synchronized Registration attach() {
    if (buses++ == 0) {
      detach = Metrics.exportTo(this);
    }
    var isClosed = new AtomicBoolean();
    return () -> {
      if (!isClosed.getAndSet(true)) {
        release();
      }
    };
  }

  private synchronized void release() {
    if (--buses == 0) {
      detach.run();
    }
  }

  @Override
  public Instrument add(Series series) {
    AttributesBuilder builder = Attributes.builder();
    series.tags().forEach(builder::put);
    Attributes tags = builder.build();
    if (series.kind() == Series.Kind.TIMER) {
      return new Timer(
          meter
              .histogramBuilder(series.name())
              .setUnit("s")
              .setExplicitBucketBoundariesAdvice(BUCKETS)
              .build(),
          tags);
    }
    Map<Series, Point> points = metrics.computeIfAbsent(series.name(), name -> register(series));
    return points.computeIfAbsent(
        series, added -> new Point(series, tags, new LongAdder(), () -> points.remove(series)));
  }

  private Map<Series, Point> register(Series first) {
    Map<Series, Point> points = new ConcurrentHashMap<>();
    Consumer<ObservableDoubleMeasurement> sample =
        measurement ->
            points.values().forEach(point -> measurement.record(point.value(), point.tags));
    String unit =
        switch (first.unit()) {
          case NONE -> "";
          case BYTES -> "By";
          case SECONDS -> "s";
        };
    if (first.kind() == Series.Kind.COUNTER || first.kind() == Series.Kind.SAMPLED_COUNTER) {
      meter.counterBuilder(first.name()).setUnit(unit).ofDoubles().buildWithCallback(sample);
    } else {
      meter.gaugeBuilder(first.name()).setUnit(unit).buildWithCallback(sample);
    }
    return points;
  }

  private record Point(Series series, Attributes tags, LongAdder total, Runnable removal)
      implements Instrument {
    double value() {
      return series.kind() == Series.Kind.COUNTER ? total.doubleValue() : series.value();
    }

    @Override
    public void record(long amount) {
      total.add(amount);
    }

    @Override
    public void remove() {
      removal.run();
    }
  }

  private record Timer(DoubleHistogram histogram, Attributes tags) implements Instrument {
    @Override
    public void record(long nanos) {
      histogram.record(nanos / 1e9, tags);
    }

    @Override
    public void remove() {
      // OpenTelemetry cannot remove the series of a histogram.
    }
  }
}
