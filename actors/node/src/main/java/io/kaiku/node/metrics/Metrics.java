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
 * Makes the counters and gauges of {@link MetricNames}: in Kamon if it is on the class path, else
 * such as do nothing. Every tag value is encoded by {@link TagValues}.
 */
public final class Metrics {
  private static final int SHORT_ID = 8;
  private static final boolean KAMON = isOnClassPath("kamon.Kamon");

  private Metrics() {}

  /**
   * Counters of one module of one peer.
   *
   * @param peer a short name of the local peer
   */
  public static Counters events(String peer, String module) {
    return KAMON
        ? InKamon.events(MetricNames.EVENTS, Map.of("peer", peer, "module", module))
        : Counters.none();
  }

  /** Counters of what remote peers did wrong below identity. */
  public static Counters incidents() {
    return KAMON ? InKamon.events(MetricNames.INCIDENTS, Map.of()) : Counters.none();
  }

  /**
   * Counters of bytes, each named by its value of a tag; those beyond a few dozen count as {@code
   * other}.
   */
  public static Counters bytesBy(String tag, String name, Map<String, String> tags) {
    return KAMON ? InKamon.bytesBy(tag, name, tags) : Counters.none();
  }

  /** The same for plain counts. */
  public static Counters countsBy(String tag, String name, Map<String, String> tags) {
    return KAMON ? InKamon.countsBy(tag, name, tags) : Counters.none();
  }

  /** Takes times in nanoseconds, for a histogram. */
  public static LongConsumer timer(String name, Map<String, String> tags) {
    return KAMON ? InKamon.timer(name, tags) : nanos -> {};
  }

  /** A short name of a peer, for the tag {@code peer}. */
  public static String peerTag(PeerId peer) {
    String id = peer.toString();
    return id.substring(id.length() - SHORT_ID);
  }

  /** Counts what a number grows by, looked at each second, until what is returned is run. */
  public static Runnable sampledCounter(
      String name, Map<String, String> tags, LongSupplier number) {
    return KAMON ? InKamon.growth(name, MeasurementUnit.none(), tags, number) : () -> {};
  }

  /** The same for a number of bytes. */
  public static Runnable sampledCounterOfBytes(
      String name, Map<String, String> tags, LongSupplier bytes) {
    return KAMON
        ? InKamon.growth(name, MeasurementUnit.information().bytes(), tags, bytes)
        : () -> {};
  }

  /**
   * Takes numbers of seconds, each of which is shown under its own value of a tag, until it is
   * missing; only the first 32 distinct values of the tag are ever shown.
   */
  public static Consumer<Map<String, Double>> gaugesOfSeconds(
      String name, Map<String, String> tags, String tag) {
    return KAMON
        ? InKamon.gauges(name, MeasurementUnit.time().seconds(), tags, tag)
        : numbers -> {};
  }

  /** The same for plain numbers. */
  public static Consumer<Map<String, Double>> gauges(
      String name, Map<String, String> tags, String tag) {
    return KAMON ? InKamon.gauges(name, MeasurementUnit.none(), tags, tag) : numbers -> {};
  }

  /** Shows a number, as it is each second, until what is returned is run. */
  public static Runnable gauge(String name, Map<String, String> tags, LongSupplier number) {
    return KAMON ? InKamon.gauge(name, MeasurementUnit.none(), tags, number) : () -> {};
  }

  /** The same for a number of bytes. */
  public static Runnable gaugeOfBytes(String name, Map<String, String> tags, LongSupplier bytes) {
    return KAMON
        ? InKamon.gauge(name, MeasurementUnit.information().bytes(), tags, bytes)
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

  /** Counters of one metric, by a tag. Of its values there are so many, then {@code other}. */
  private static final class InKamon implements Counters {
    private static final int MAX_NAMES = 2_000;
    private static final int MAX_VALUES = 32;
    private static final Duration SAMPLING = Duration.ofSeconds(1);

    /** Removes what a metric has with some tags. */
    private static final @Nullable MethodHandle REMOVE = findRemove();

    private static volatile @Nullable Reported reported;

    private final Metric.Counter metric;
    private final TagSet tags;
    private final String tag;
    private final int most;
    private final Map<String, Counter> counters = new ConcurrentHashMap<>();
    private volatile boolean removed;

    private InKamon(Metric.Counter metric, Map<String, String> tags, String tag, int most) {
      this.metric = metric;
      this.tags = tagSet(tags);
      this.tag = tag;
      this.most = most;
    }

    static Counters events(String name, Map<String, String> tags) {
      return new InKamon(Kamon.counter(name), tags, "event", MAX_NAMES);
    }

    static Counters bytesBy(String tag, String name, Map<String, String> tags) {
      var metric = Kamon.counter(name, MeasurementUnit.information().bytes());
      return new InKamon(metric, tags, tag, MAX_VALUES);
    }

    static Counters countsBy(String tag, String name, Map<String, String> tags) {
      return new InKamon(Kamon.counter(name), tags, tag, MAX_VALUES);
    }

    @Override
    public void count(String name, long times) {
      Counter known = counters.get(name);
      if (known == null && removed) {
        return;
      }
      if (known == null) {
        known = counters.computeIfAbsent(counters.size() < most ? name : "other", this::register);
      }
      known.increment(times);
      if (removed) {
        forget(known);
      }
    }

    @Override
    public void remove() {
      removed = true;
      counters.values().forEach(InKamon::forget);
      counters.clear();
    }

    private Counter register(String name) {
      return metric.withTags(tags.withTag(tag, TagValues.encode(name)));
    }

    static Runnable gauge(
        String name, MeasurementUnit unit, Map<String, String> tags, LongSupplier number) {
      Gauge gauge = Kamon.gauge(name, unit).withTags(tagSet(tags));
      Consumer<Gauge> sample = shown -> shown.update((double) number.getAsLong());
      sample.accept(gauge);
      var unused = gauge.autoUpdate(sample, SAMPLING);
      return () -> forget(gauge);
    }

    static Runnable growth(
        String name, MeasurementUnit unit, Map<String, String> tags, LongSupplier number) {
      Counter counter = Kamon.counter(name, unit).withTags(tagSet(tags));
      AtomicLong counted = new AtomicLong();
      var unused =
          counter.autoUpdate(
              shown -> {
                long now = number.getAsLong();
                long before = counted.getAndAccumulate(now, Math::max);
                shown.increment(Math.max(0, now - before));
              },
              SAMPLING);
      return () -> forget(counter);
    }

    static LongConsumer timer(String name, Map<String, String> tags) {
      return Kamon.timer(name).withTags(tagSet(tags))::record;
    }

    static Consumer<Map<String, Double>> gauges(
        String name, MeasurementUnit unit, Map<String, String> tags, String tag) {
      Map<String, Gauge> shown = new ConcurrentHashMap<>();
      // Reporters keep a series after its gauge is removed, so the limit counts removed ones too.
      Set<String> admitted = ConcurrentHashMap.newKeySet();
      Function<String, Gauge> add =
          value ->
              Kamon.gauge(name, unit).withTags(tagSet(tags).withTag(tag, TagValues.encode(value)));
      return numbers -> {
        for (String value : List.copyOf(shown.keySet())) {
          Gauge gauge = numbers.containsKey(value) ? null : shown.remove(value);
          if (gauge != null) {
            forget(gauge);
          }
        }
        numbers.forEach(
            (value, number) -> {
              if (admitted.contains(value)
                  || (admitted.size() < MAX_VALUES && admitted.add(value))) {
                shown.computeIfAbsent(value, add).update(number);
              }
            });
      };
    }

    /**
     * Kamon forgets what was removed, and whatever that refers to, when it has been reported once
     * more: without a reporter never, so then it is done here. Another version of Kamon may keep
     * it.
     */
    private static void forget(Instrument<?, ?> instrument) {
      instrument.remove();
      if (REMOVE != null && !isReported()) {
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

    /** Looks once a second, because Kamon reads its configuration to tell. */
    private static boolean isReported() {
      long now = System.nanoTime();
      Reported last = reported;
      if (last == null || now - last.atNanos > SAMPLING.toNanos()) {
        boolean is = Kamon.status().moduleRegistry().modules().exists(Status.Module::started);
        last = new Reported(is, now);
        reported = last;
      }
      return last.is;
    }

    private record Reported(boolean is, long atNanos) {}

    private static TagSet tagSet(Map<String, String> tags) {
      var set = TagSet.builder();
      tags.forEach((key, value) -> set.add(key, TagValues.encode(value)));
      return set.build();
    }
  }
}
