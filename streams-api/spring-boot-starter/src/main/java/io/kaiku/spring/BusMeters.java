package io.kaiku.spring;

import io.kaiku.node.metrics.MetricExporter;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.metrics.Series;
import io.kaiku.streams.bus.EventBus;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import io.micrometer.core.instrument.Timer;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;

/** Exports the metrics of the bus through Micrometer, with the names that they have in Kamon. */
final class BusMeters implements MeterBinder, AutoCloseable {
  private final String peerTag;
  private final BusHealth health;
  private final List<Runnable> removals = new CopyOnWriteArrayList<>();

  BusMeters(EventBus bus, BusHealth health) {
    this.peerTag = Metrics.peerTag(bus.peer().id());
    this.health = health;
  }

  @Override
  public void bindTo(MeterRegistry registry) {
    Gauge.builder("kaiku.listeners.stalled", health, BusHealth::stalledListeners)
        .register(registry);
    removals.add(Metrics.exportTo(new Exporter(registry)));
  }

  @Override
  public void close() {
    removals.forEach(Runnable::run);
  }

  private final class Exporter implements MetricExporter {
    private final MeterRegistry registry;

    Exporter(MeterRegistry registry) {
      this.registry = registry;
    }

    /** Other buses in the process, as in a test, do not belong to this application. */
    @Override
    public boolean accepts(Series series) {
      return series.tags().getOrDefault("peer", peerTag).equals(peerTag);
    }

    @Override
    public Instrument add(Series series) {
      String name = series.name();
      List<Tag> tags =
          series.tags().entrySet().stream()
              .map(tag -> Tag.of(tag.getKey(), tag.getValue()))
              .toList();
      String unit =
          switch (series.unit()) {
            case NONE -> null;
            case BYTES -> "bytes";
            case SECONDS -> "seconds";
          };
      return switch (series.kind()) {
        case COUNTER -> {
          Counter counter = Counter.builder(name).baseUnit(unit).tags(tags).register(registry);
          yield new Mirror(registry, counter, amount -> counter.increment((double) amount));
        }
        case SAMPLED_COUNTER ->
            sampled(
                FunctionCounter.builder(name, series, Series::value)
                    .baseUnit(unit)
                    .tags(tags)
                    .register(registry));
        case GAUGE, SAMPLED_GAUGE ->
            sampled(
                Gauge.builder(name, series, Series::value)
                    .baseUnit(unit)
                    .tags(tags)
                    .register(registry));
        case TIMER -> {
          Duration[] buckets =
              BUCKETS.stream()
                  .map(seconds -> Duration.ofMillis(Math.round(seconds * 1_000)))
                  .toArray(Duration[]::new);
          Timer timer =
              Timer.builder(name).tags(tags).serviceLevelObjectives(buckets).register(registry);
          yield new Mirror(registry, timer, nanos -> timer.record(nanos, TimeUnit.NANOSECONDS));
        }
      };
    }

    private Instrument sampled(Meter meter) {
      return () -> registry.remove(meter);
    }
  }

  private record Mirror(MeterRegistry registry, Meter meter, LongConsumer recorder)
      implements MetricExporter.Instrument {
    @Override
    public void record(long amount) {
      recorder.accept(amount);
    }

    @Override
    public void remove() {
      registry.remove(meter);
    }
  }
}
