package io.kaiku.node.metrics;

import io.kaiku.kernel.id.PeerId;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import kamon.Kamon;
import kamon.metric.Counter;
import kamon.metric.Gauge;
import kamon.metric.Instrument;
import kamon.metric.MeasurementUnit;
import kamon.metric.Metric;
import kamon.status.Status;
import kamon.tag.TagSet;
import org.jspecify.annotations.Nullable;
import scala.Option;
import scala.collection.concurrent.TrieMap;

/**
 * Creates the instruments of {@link MetricNames}. They are backed by Kamon if it is on the class
 * path, and do nothing otherwise. Every tag value is encoded by {@link TagValues}.
 */
public final class Metrics {
  private static final int PEER_TAG_LENGTH = 8;
  private static final boolean KAMON = isOnClassPath("kamon.Kamon");

  private Metrics() {}

  /** Returns whether Kamon is on the class path. Otherwise a costly measurement can be skipped. */
  public static boolean isEnabled() {
    return KAMON;
  }

  /**
   * Returns the event counters of one module of one peer.
   *
   * @param peer the {@link #peerTag} of the local peer
   */
  public static Counters events(String peer, String module) {
    return KAMON
        ? KamonMetrics.events(MetricNames.EVENTS, Map.of("peer", peer, "module", module))
        : Counters.none();
  }

  /** Returns the counters of transport-level errors that remote peers cause. */
  public static Counters incidents() {
    return KAMON ? KamonMetrics.events(MetricNames.INCIDENTS, Map.of()) : Counters.none();
  }

  /**
   * Returns byte counters whose names become the values of a tag. Names beyond the first 32 are
   * counted as {@code other}.
   */
  public static Counters bytesBy(String tag, String name, Map<String, String> tags) {
    return KAMON ? KamonMetrics.bytesBy(tag, name, tags) : Counters.none();
  }

  /** Like {@link #bytesBy}, for counts without a unit. */
  public static Counters countsBy(String tag, String name, Map<String, String> tags) {
    return KAMON ? KamonMetrics.countsBy(tag, name, tags) : Counters.none();
  }

  /** Returns a histogram that records durations in nanoseconds. */
  public static LongConsumer timer(String name, Map<String, String> tags) {
    return KAMON ? KamonMetrics.timer(name, tags) : nanos -> {};
  }

  /** Returns the value of the tag {@code peer}: the last characters of a PeerId. */
  public static String peerTag(PeerId peer) {
    String id = peer.toString();
    return id.substring(id.length() - PEER_TAG_LENGTH);
  }

  /**
   * Registers a counter that follows a growing total, sampled each second. The returned action
   * removes it.
   */
  public static Runnable sampledCounter(
      String name, Map<String, String> tags, LongSupplier number) {
    return KAMON
        ? KamonMetrics.sampledCounter(name, MeasurementUnit.none(), tags, number)
        : () -> {};
  }

  /** Like {@link #sampledCounter}, for a number of bytes. */
  public static Runnable sampledCounterOfBytes(
      String name, Map<String, String> tags, LongSupplier bytes) {
    return KAMON
        ? KamonMetrics.sampledCounter(name, MeasurementUnit.information().bytes(), tags, bytes)
        : () -> {};
  }

  /**
   * Returns a consumer that publishes a map of durations in seconds as gauges. Each call of the
   * consumer sets one gauge per map entry, with the key as the value of {@code tag}, and removes
   * the gauges of missing keys. Only the first 32 distinct keys ever get a gauge.
   */
  public static Consumer<Map<String, Double>> gaugesOfSeconds(
      String name, Map<String, String> tags, String tag) {
    return KAMON
        ? KamonMetrics.gauges(name, MeasurementUnit.time().seconds(), tags, tag)
        : numbers -> {};
  }

  /** Like {@link #gaugesOfSeconds}, for numbers of bytes. */
  public static Consumer<Map<String, Double>> gaugesOfBytes(
      String name, Map<String, String> tags, String tag) {
    return KAMON
        ? KamonMetrics.gauges(name, MeasurementUnit.information().bytes(), tags, tag)
        : numbers -> {};
  }

  /** Like {@link #gaugesOfSeconds}, for numbers without a unit. */
  public static Consumer<Map<String, Double>> gauges(
      String name, Map<String, String> tags, String tag) {
    return KAMON ? KamonMetrics.gauges(name, MeasurementUnit.none(), tags, tag) : numbers -> {};
  }

  /** Registers a gauge that is sampled each second. The returned action removes it. */
  public static Runnable gauge(String name, Map<String, String> tags, LongSupplier number) {
    return KAMON ? KamonMetrics.gauge(name, MeasurementUnit.none(), tags, number) : () -> {};
  }

  /** Like {@link #gauge}, for a number of bytes. */
  public static Runnable gaugeOfBytes(String name, Map<String, String> tags, LongSupplier bytes) {
    return KAMON
        ? KamonMetrics.gauge(name, MeasurementUnit.information().bytes(), tags, bytes)
        : () -> {};
  }

  /** Like {@link #gauge}, for a number of seconds. */
  public static Runnable gaugeOfSeconds(
      String name, Map<String, String> tags, LongSupplier seconds) {
    return KAMON
        ? KamonMetrics.gauge(name, MeasurementUnit.time().seconds(), tags, seconds)
        : () -> {};
  }

  private static boolean isOnClassPath(String type) {
    try {
      Class.forName(type, false, Metrics.class.getClassLoader());
      return true;
    } catch (ClassNotFoundException absent) {
      return false;
    }
  }

  /**
   * Isolates all code that needs Kamon at run time. An instance holds the counters of one metric,
   * which differ in one tag with a bounded number of values.
   */
  private static final class KamonMetrics implements Counters {
    private static final int MAX_NAMES = 2_000;
    private static final int MAX_VALUES = 32;
    private static final Duration SAMPLING = Duration.ofSeconds(1);

    /**
     * Kamon's internal method that deletes an instrument from a metric by its tags, or null if this
     * version of Kamon does not have it.
     */
    private static final @Nullable MethodHandle REMOVE = findRemove();

    private static volatile @Nullable ReporterCheck reporterCheck;

    private final Metric.Counter metric;
    private final TagSet tags;
    private final String tag;
    private final int maxValues;
    private final Map<String, Counter> counters = new ConcurrentHashMap<>();
    private volatile boolean removed;

    private KamonMetrics(
        Metric.Counter metric, Map<String, String> tags, String tag, int maxValues) {
      this.metric = metric;
      this.tags = tagSet(tags);
      this.tag = tag;
      this.maxValues = maxValues;
    }

    static Counters events(String name, Map<String, String> tags) {
      return new KamonMetrics(Kamon.counter(name), tags, "event", MAX_NAMES);
    }

    static Counters bytesBy(String tag, String name, Map<String, String> tags) {
      var metric = Kamon.counter(name, MeasurementUnit.information().bytes());
      return new KamonMetrics(metric, tags, tag, MAX_VALUES);
    }

    static Counters countsBy(String tag, String name, Map<String, String> tags) {
      return new KamonMetrics(Kamon.counter(name), tags, tag, MAX_VALUES);
    }

    @Override
    public void count(String name, long times) {
      Counter known = counters.get(name);
      if (known == null && removed) {
        return;
      }
      if (known == null) {
        known =
            counters.computeIfAbsent(counters.size() < maxValues ? name : "other", this::register);
      }
      known.increment(times);
      if (removed) {
        unregister(known);
      }
    }

    @Override
    public void remove() {
      removed = true;
      counters.values().forEach(KamonMetrics::unregister);
      counters.clear();
    }

    private Counter register(String name) {
      return metric.withTags(tags.withTag(tag, TagValues.encode(name)));
    }

    static Runnable gauge(
        String name, MeasurementUnit unit, Map<String, String> tags, LongSupplier number) {
      Gauge gauge = Kamon.gauge(name, unit).withTags(tagSet(tags));
      Consumer<Gauge> sample = registered -> registered.update((double) number.getAsLong());
      sample.accept(gauge);
      var unused = gauge.autoUpdate(sample, SAMPLING);
      return () -> unregister(gauge);
    }

    static Runnable sampledCounter(
        String name, MeasurementUnit unit, Map<String, String> tags, LongSupplier number) {
      Counter counter = Kamon.counter(name, unit).withTags(tagSet(tags));
      AtomicLong counted = new AtomicLong();
      var unused =
          counter.autoUpdate(
              registered -> {
                long now = number.getAsLong();
                long before = counted.getAndAccumulate(now, Math::max);
                registered.increment(Math.max(0, now - before));
              },
              SAMPLING);
      return () -> unregister(counter);
    }

    static LongConsumer timer(String name, Map<String, String> tags) {
      return Kamon.timer(name).withTags(tagSet(tags))::record;
    }

    static Consumer<Map<String, Double>> gauges(
        String name, MeasurementUnit unit, Map<String, String> tags, String tag) {
      Map<String, Gauge> registered = new ConcurrentHashMap<>();
      // The tag values that have ever had a gauge. Reporters keep a series after its gauge is
      // removed, so removed ones count against the limit too.
      Set<String> admitted = ConcurrentHashMap.newKeySet();
      Function<String, Gauge> add =
          value ->
              Kamon.gauge(name, unit).withTags(tagSet(tags).withTag(tag, TagValues.encode(value)));
      return numbers -> {
        for (String value : List.copyOf(registered.keySet())) {
          Gauge gauge = numbers.containsKey(value) ? null : registered.remove(value);
          if (gauge != null) {
            unregister(gauge);
          }
        }
        numbers.forEach(
            (value, number) -> {
              if (admitted.contains(value)
                  || (admitted.size() < MAX_VALUES && admitted.add(value))) {
                registered.computeIfAbsent(value, add).update(number);
              }
            });
      };
    }

    /**
     * Removes an instrument. Kamon releases it, and everything it refers to, only at the next
     * snapshot, which never comes without a reporter. In that case this method deletes it through
     * reflection. Kamon's only public alternative is a snapshot that resets all other instruments
     * of the metric.
     */
    private static void unregister(Instrument<?, ?> instrument) {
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
     * Returns whether a reporter is running. Cached for a second, because the check makes Kamon
     * read its configuration.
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

    private static TagSet tagSet(Map<String, String> tags) {
      var set = TagSet.builder();
      tags.forEach((key, value) -> set.add(key, TagValues.encode(value)));
      return set.build();
    }
  }
}
