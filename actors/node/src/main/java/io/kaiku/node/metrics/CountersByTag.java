package io.kaiku.node.metrics;

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** The counters of one metric, which differ in one tag whose values have a {@link NameLimit}. */
final class CountersByTag implements Counters {
  private final String name;
  private final Series.Unit unit;
  private final Map<String, String> tags;
  private final String tag;
  private final NameLimit values;
  private final Map<String, Series> counters = new ConcurrentHashMap<>();
  private volatile boolean removed;

  CountersByTag(
      String name, Series.Unit unit, Map<String, String> tags, String tag, int maxValues) {
    this.name = name;
    this.unit = unit;
    this.tags = new HashMap<>(tags);
    this.tag = tag;
    this.values = new NameLimit(maxValues);
    Series.declareCounter(name, unit);
  }

  @Override
  public void count(String value, long times) {
    Series known = counters.get(value);
    if (known == null && removed) {
      return;
    }
    if (known == null) {
      known = counters.computeIfAbsent(values.admits(value) ? value : "other", this::register);
    }
    known.record(times);
    if (removed) {
      known.remove();
    }
  }

  @Override
  public void remove() {
    removed = true;
    counters.values().forEach(Series::remove);
    counters.clear();
  }

  private Series register(String value) {
    Map<String, String> all = new HashMap<>(tags);
    all.put(tag, value);
    return Series.register(Series.Kind.COUNTER, name, unit, all, null);
  }
}
