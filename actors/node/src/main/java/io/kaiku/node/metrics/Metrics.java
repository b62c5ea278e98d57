package io.kaiku.node.metrics;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.Series.Kind;
import io.kaiku.node.metrics.Series.Unit;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;

/**
 * Creates the instruments of {@link MetricNames}. They do nothing unless an {@linkplain
 * MetricExporter exporter} can be expected. Kamon is one as soon as it is on the class path.
 */
public final class Metrics {
  /** The {@link NameLimit} of a tag whose values users or remote peers choose. */
  static final int MAX_VALUES = 32;

  private static final int MAX_EVENT_NAMES = 2_000;
  private static final int PEER_TAG_LENGTH = 8;

  /** Micrometer's registry is known only after the peer has started. */
  private static volatile boolean enabled =
      isOnClassPath("io.micrometer.core.instrument.MeterRegistry");

  static {
    if (isOnClassPath("kamon.Kamon")) {
      var unused = exportTo(new KamonExporter());
    }
  }

  private Metrics() {}

  /** Returns whether metrics are recorded. Otherwise a costly measurement can be skipped. */
  public static boolean isEnabled() {
    return enabled;
  }

  /** Records the metrics of the peers that start from now on, for an exporter that follows. */
  public static void enable() {
    enabled = true;
  }

  /** Passes all series to an exporter, until the returned action runs. */
  public static Runnable exportTo(MetricExporter exporter) {
    enable();
    return Series.exportTo(exporter);
  }

  /**
   * Returns the event counters of one module of one peer.
   *
   * @param peer the {@link #peerTag} of the local peer
   */
  public static Counters events(String peer, String module) {
    return counters(
        MetricNames.EVENTS,
        Unit.NONE,
        Map.of("peer", peer, "module", module),
        "event",
        MAX_EVENT_NAMES);
  }

  /** Returns the counters of transport-level errors that remote peers cause. */
  public static Counters incidents() {
    return counters(MetricNames.INCIDENTS, Unit.NONE, Map.of(), "event", MAX_EVENT_NAMES);
  }

  /**
   * Returns byte counters whose names become the values of a tag. Names beyond a {@link NameLimit}
   * of 32 are counted as {@code other}.
   */
  public static Counters bytesBy(String tag, String name, Map<String, String> tags) {
    return counters(name, Unit.BYTES, tags, tag, MAX_VALUES);
  }

  /** Like {@link #bytesBy}, for counts without a unit. */
  public static Counters countsBy(String tag, String name, Map<String, String> tags) {
    return counters(name, Unit.NONE, tags, tag, MAX_VALUES);
  }

  /** Returns a histogram that records durations in nanoseconds. */
  public static LongConsumer timer(String name, Map<String, String> tags) {
    return timer(name, tags, removal -> {});
  }

  /** Like {@link #timer(String, Map)}, and passes the action that removes it to its owner. */
  public static LongConsumer timer(
      String name, Map<String, String> tags, Consumer<Runnable> owner) {
    if (!enabled) {
      return nanos -> {};
    }
    Series series = Series.register(Kind.TIMER, name, Unit.NONE, tags, null);
    owner.accept(series::remove);
    return series::record;
  }

  /** Returns the value of the tag {@code peer}: the last characters of a PeerId. */
  public static String peerTag(PeerId peer) {
    String id = peer.toString();
    return id.substring(id.length() - PEER_TAG_LENGTH);
  }

  /** Registers a counter that follows a growing total. The returned action removes it. */
  public static Runnable sampledCounter(
      String name, Map<String, String> tags, LongSupplier number) {
    return sampled(Kind.SAMPLED_COUNTER, name, Unit.NONE, tags, number);
  }

  /** Like {@link #sampledCounter}, for a number of bytes. */
  public static Runnable sampledCounterOfBytes(
      String name, Map<String, String> tags, LongSupplier bytes) {
    return sampled(Kind.SAMPLED_COUNTER, name, Unit.BYTES, tags, bytes);
  }

  /**
   * Returns a consumer that publishes a map of durations in seconds as gauges. Each call of the
   * consumer sets one gauge per map entry, with the key as the value of {@code tag}, and removes
   * the gauges of missing keys. Keys beyond a {@link NameLimit} of 32 get no gauge.
   */
  public static Consumer<Map<String, Double>> gaugesOfSeconds(
      String name, Map<String, String> tags, String tag) {
    return enabled ? new GaugesByTag(name, Unit.SECONDS, tags, tag) : numbers -> {};
  }

  /** Like {@link #gaugesOfSeconds}, for numbers of bytes. */
  public static Consumer<Map<String, Double>> gaugesOfBytes(
      String name, Map<String, String> tags, String tag) {
    return enabled ? new GaugesByTag(name, Unit.BYTES, tags, tag) : numbers -> {};
  }

  /** Like {@link #gaugesOfSeconds}, for numbers without a unit. */
  public static Consumer<Map<String, Double>> gauges(
      String name, Map<String, String> tags, String tag) {
    return enabled ? new GaugesByTag(name, Unit.NONE, tags, tag) : numbers -> {};
  }

  /** Registers a gauge that the exporters sample. The returned action removes it. */
  public static Runnable gauge(String name, Map<String, String> tags, LongSupplier number) {
    return sampled(Kind.SAMPLED_GAUGE, name, Unit.NONE, tags, number);
  }

  /** Like {@link #gauge}, for a number of bytes. */
  public static Runnable gaugeOfBytes(String name, Map<String, String> tags, LongSupplier bytes) {
    return sampled(Kind.SAMPLED_GAUGE, name, Unit.BYTES, tags, bytes);
  }

  /** Like {@link #gauge}, for a number of seconds. */
  public static Runnable gaugeOfSeconds(
      String name, Map<String, String> tags, LongSupplier seconds) {
    return sampled(Kind.SAMPLED_GAUGE, name, Unit.SECONDS, tags, seconds);
  }

  private static Counters counters(
      String name, Unit unit, Map<String, String> tags, String tag, int maxValues) {
    return enabled ? new CountersByTag(name, unit, tags, tag, maxValues) : Counters.none();
  }

  private static Runnable sampled(
      Kind kind, String name, Unit unit, Map<String, String> tags, LongSupplier source) {
    return enabled ? Series.register(kind, name, unit, tags, source)::remove : () -> {};
  }

  private static boolean isOnClassPath(String type) {
    try {
      Class.forName(type, false, Metrics.class.getClassLoader());
      return true;
    } catch (ClassNotFoundException absent) {
      return false;
    }
  }
}
