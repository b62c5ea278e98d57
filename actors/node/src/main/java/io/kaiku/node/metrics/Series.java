package io.kaiku.node.metrics;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A metric with the values of its tags. It passes its measurements to every {@link MetricExporter}
 * of the process, so all of them have the same series. Thread-safe.
 */
public final class Series {
  private static final Logger LOG = LoggerFactory.getLogger(Metrics.class);
  private static final LogThrottle REFUSALS = new LogThrottle();
  private static final Map<Key, Series> ALL = new ConcurrentHashMap<>();
  private static final List<MetricExporter> EXPORTERS = new CopyOnWriteArrayList<>();

  private final Key key;

  /** The total of a counter, for an exporter that comes later. */
  private final LongAdder total = new LongAdder();

  private volatile Binding[] bindings = new Binding[0];
  private volatile @Nullable LongSupplier source;
  private volatile double latest;
  private boolean isRemoved;

  /** The kinds of series. */
  public enum Kind {
    /** Records increments. */
    COUNTER,
    /** Has a growing {@link #value}, which the exporter reads. */
    SAMPLED_COUNTER,
    /** Records each new {@link #value}. */
    GAUGE,
    /** Has a {@link #value}, which the exporter reads. */
    SAMPLED_GAUGE,
    /** Records durations in nanoseconds. */
    TIMER
  }

  /** The units of counters and gauges. */
  public enum Unit {
    NONE,
    BYTES,
    SECONDS
  }

  private record Key(Kind kind, String name, Unit unit, SortedMap<String, String> tags) {}

  private record Binding(MetricExporter exporter, MetricExporter.Instrument instrument) {}

  private Series(Key key) {
    this.key = key;
  }

  /**
   * Returns a series, which all callers with the same arguments share. Each call passes it to the
   * exporters, because Kamon forgets its instruments when it is restarted.
   *
   * @param source the value of a sampled series
   */
  static Series register(
      Kind kind, String name, Unit unit, Map<String, String> tags, @Nullable LongSupplier source) {
    SortedMap<String, String> encoded = new TreeMap<>();
    tags.forEach((tag, value) -> encoded.put(tag, TagValues.encode(value)));
    var key = new Key(kind, name, unit, Collections.unmodifiableSortedMap(encoded));
    Series series =
        ALL.compute(
            key,
            (same, known) -> {
              Series shared = known == null ? new Series(key) : known;
              shared.source = source;
              return shared;
            });
    EXPORTERS.forEach(series::bind);
    return series;
  }

  /** See {@link MetricExporter#declareCounter}. */
  static void declareCounter(String name, Unit unit) {
    EXPORTERS.forEach(exporter -> exporter.declareCounter(name, unit));
  }

  /** Passes the present and all later series to an exporter, until the returned action runs. */
  static Runnable exportTo(MetricExporter exporter) {
    EXPORTERS.add(exporter);
    ALL.values().forEach(series -> series.bind(exporter));
    return () -> {
      EXPORTERS.remove(exporter);
      ALL.values().forEach(series -> series.unbind(exporter));
    };
  }

  public Kind kind() {
    return key.kind;
  }

  public String name() {
    return key.name;
  }

  public Unit unit() {
    return key.unit;
  }

  /** Returns the tags, whose values are encoded by {@link TagValues}. */
  public Map<String, String> tags() {
    return key.tags;
  }

  /** Returns the value of a gauge or of a sampled counter. */
  public double value() {
    LongSupplier sampled = source;
    return sampled == null ? latest : (double) sampled.getAsLong();
  }

  /** Adds to a counter, or records a duration of a timer. */
  void record(long amount) {
    for (Binding binding : bindings) {
      binding.instrument.record(amount);
    }
    if (key.kind == Kind.COUNTER) {
      total.add(amount);
    }
  }

  /** Sets a gauge. */
  void set(double value) {
    latest = value;
    for (Binding binding : bindings) {
      binding.instrument.onChanged();
    }
  }

  /** Removes the series from all exporters. Later measurements are ignored. */
  synchronized void remove() {
    isRemoved = true;
    for (Binding binding : bindings) {
      unbind(binding.exporter);
    }
    ALL.remove(key, this);
  }

  private synchronized void bind(MetricExporter exporter) {
    if (isRemoved || !EXPORTERS.contains(exporter) || !exporter.accepts(this)) {
      return;
    }
    try {
      var added = new Binding(exporter, exporter.add(this));
      boolean isNew = without(exporter).count() == bindings.length;
      if (isNew && total.sum() > 0) {
        added.instrument.record(total.sum());
      }
      bindings = Stream.concat(without(exporter), Stream.of(added)).toArray(Binding[]::new);
    } catch (RuntimeException e) {
      // Series appear with their first use, which must not fail for that.
      if (REFUSALS.record(1, System.nanoTime() / 1_000_000) > 0) {
        LOG.warn("the metric {} is not exported, because its registry has refused it", key.name, e);
      }
    }
  }

  private synchronized void unbind(MetricExporter exporter) {
    for (Binding binding : bindings) {
      if (binding.exporter.equals(exporter)) {
        bindings = without(exporter).toArray(Binding[]::new);
        binding.instrument.remove();
      }
    }
  }

  private Stream<Binding> without(MetricExporter exporter) {
    return Stream.of(bindings).filter(binding -> !Objects.equals(binding.exporter, exporter));
  }
}
