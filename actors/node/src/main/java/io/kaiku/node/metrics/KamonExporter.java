package io.kaiku.node.metrics;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import kamon.Kamon;
import kamon.metric.Counter;
import kamon.metric.Gauge;
import kamon.metric.MeasurementUnit;
import kamon.metric.Metric;
import kamon.metric.Timer;
import kamon.status.Status;
import kamon.tag.TagSet;
import org.jspecify.annotations.Nullable;
import scala.Option;
import scala.collection.concurrent.TrieMap;

/** Mirrors the series in Kamon. No other class of this package needs Kamon at run time. */
final class KamonExporter implements MetricExporter {
  private static final Duration SAMPLING = Duration.ofSeconds(1);

  /**
   * Kamon's internal method that deletes an instrument from a metric by its tags, or null if this
   * version of Kamon does not have it.
   */
  private static final @Nullable MethodHandle REMOVE = findRemove();

  private static volatile @Nullable ReporterCheck reporterCheck;

  private record Mirror(
      kamon.metric.Instrument<?, ?> instrument, LongConsumer recorder, Runnable updater)
      implements Instrument {
    @Override
    public void record(long amount) {
      recorder.accept(amount);
    }

    @Override
    public void onChanged() {
      updater.run();
    }

    @Override
    public void remove() {
      unregister(instrument);
    }
  }

  @Override
  public Instrument add(Series series) {
    var builder = TagSet.builder();
    series.tags().forEach(builder::add);
    TagSet tags = builder.build();
    MeasurementUnit unit = unitOf(series.unit());
    return switch (series.kind()) {
      case COUNTER, SAMPLED_COUNTER ->
          mirror(series, Kamon.counter(series.name(), unit).withTags(tags));
      case GAUGE, SAMPLED_GAUGE -> mirror(series, Kamon.gauge(series.name(), unit).withTags(tags));
      case TIMER -> {
        Timer timer = Kamon.timer(series.name()).withTags(tags);
        yield new Mirror(timer, timer::record, () -> {});
      }
    };
  }

  @Override
  public void declareCounter(String name, Series.Unit unit) {
    var unused = Kamon.counter(name, unitOf(unit));
  }

  private static MeasurementUnit unitOf(Series.Unit unit) {
    return switch (unit) {
      case NONE -> MeasurementUnit.none();
      case BYTES -> MeasurementUnit.information().bytes();
      case SECONDS -> MeasurementUnit.time().seconds();
    };
  }

  private static Instrument mirror(Series series, Counter counter) {
    if (series.kind() == Series.Kind.SAMPLED_COUNTER) {
      var counted = new AtomicLong();
      var unused =
          counter.autoUpdate(
              registered -> {
                long now = (long) series.value();
                long before = counted.getAndAccumulate(now, Math::max);
                registered.increment(Math.max(0, now - before));
              },
              SAMPLING);
    }
    return new Mirror(counter, counter::increment, () -> {});
  }

  private static Instrument mirror(Series series, Gauge gauge) {
    Runnable update = () -> gauge.update(series.value());
    if (series.kind() == Series.Kind.SAMPLED_GAUGE) {
      update.run();
      Consumer<Gauge> sample = registered -> update.run();
      var unused = gauge.autoUpdate(sample, SAMPLING);
    }
    return new Mirror(gauge, amount -> {}, update);
  }

  /**
   * Removes an instrument. Kamon releases it, and everything it refers to, only at the next
   * snapshot, which never comes without a reporter. In that case this method deletes it through
   * reflection. Kamon's only public alternative is a snapshot that resets all other instruments of
   * the metric.
   */
  private static void unregister(kamon.metric.Instrument<?, ?> instrument) {
    instrument.remove();
    if (REMOVE != null && !hasReporter()) {
      try {
        REMOVE.invoke(instrument.metric(), instrument.tags());
      } catch (Throwable e) {
        throw new IllegalStateException(e);
      }
    }
  }

  private static @Nullable MethodHandle findRemove() {
    try {
      Class<?> metric = Metric.BaseMetric.class;
      MethodHandles.Lookup lookup = MethodHandles.lookup();
      MethodHandle all =
          MethodHandles.privateLookupIn(metric, lookup)
              .findVirtual(metric, "_instruments", MethodType.methodType(TrieMap.class));
      MethodHandle remove =
          lookup.findVirtual(
              TrieMap.class, "remove", MethodType.methodType(Option.class, Object.class));
      return MethodHandles.filterArguments(remove, 0, all);
    } catch (ReflectiveOperationException otherVersion) {
      return null;
    }
  }

  /**
   * Returns whether a reporter is running. Cached for a second, because the check makes Kamon read
   * its configuration.
   */
  private static boolean hasReporter() {
    long now = System.nanoTime();
    ReporterCheck last = reporterCheck;
    if (last == null || now - last.atNanos > SAMPLING.toNanos()) {
      boolean running = Kamon.status().moduleRegistry().modules().exists(Status.Module::started);
      last = new ReporterCheck(running, now);
      reporterCheck = last;
    }
    return last.running;
  }

  private record ReporterCheck(boolean running, long atNanos) {}
}
