package io.kaiku.durable.actor;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.Metrics;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * The gauges of one topic. Those of a topic in the settings are read each second. That is too
 * costly for a catalogue, so the gauges of its topics are <em>sparse</em>: they change only with
 * {@link #push}, and a gauge that reports a problem is registered only when its value is first not
 * zero.
 */
final class TopicGauges {
  private static final String TOPIC = "topic";

  final boolean isSparse;
  private final String peer;
  private final String topic;
  private final List<Runnable> pushes = new ArrayList<>();
  private final List<Runnable> removers = new ArrayList<>();
  private final List<Dormant> dormant = new ArrayList<>();

  /** What a gauge measures. */
  enum Unit {
    NONE,
    BYTES,
    SECONDS
  }

  private record Dormant(String name, Map<String, String> tags, LongSupplier value) {}

  TopicGauges(PeerId self, String topic, boolean isSparse) {
    this.peer = Metrics.peerTag(self);
    this.topic = topic;
    this.isSparse = isSparse;
  }

  void add(String name, Unit unit, Map<String, String> moreTags, LongSupplier value) {
    Map<String, String> tags = new HashMap<>(moreTags);
    tags.put("peer", peer);
    if (isSparse) {
      Consumer<Map<String, Double>> gauge =
          switch (unit) {
            case NONE -> Metrics.gauges(name, tags, TOPIC);
            case BYTES -> Metrics.gaugesOfBytes(name, tags, TOPIC);
            case SECONDS -> Metrics.gaugesOfSeconds(name, tags, TOPIC);
          };
      pushes.add(() -> gauge.accept(Map.of(topic, (double) value.getAsLong())));
      removers.add(() -> gauge.accept(Map.of()));
    } else {
      tags.put(TOPIC, topic);
      removers.add(
          switch (unit) {
            case NONE -> Metrics.gauge(name, tags, value);
            case BYTES -> Metrics.gaugeOfBytes(name, tags, value);
            case SECONDS -> Metrics.gaugeOfSeconds(name, tags, value);
          });
    }
  }

  /** Adds a gauge that is 0 while all is well. */
  void addTrouble(String name, Map<String, String> moreTags, LongSupplier value) {
    if (isSparse) {
      dormant.add(new Dormant(name, moreTags, value));
    } else {
      add(name, Unit.NONE, moreTags, value);
    }
  }

  /** Returns a counter whose names become the tag {@code topic}. */
  Counters counter(String name) {
    Counters counter = Metrics.countsBy(TOPIC, name, Map.of("peer", peer));
    removers.add(counter::remove);
    return counter;
  }

  void push() {
    List<Dormant> woken = dormant.stream().filter(gauge -> gauge.value.getAsLong() != 0).toList();
    dormant.removeAll(woken);
    woken.forEach(gauge -> add(gauge.name, Unit.NONE, gauge.tags, gauge.value));
    pushes.forEach(Runnable::run);
  }

  void close() {
    removers.forEach(Runnable::run);
    removers.clear();
  }
}
