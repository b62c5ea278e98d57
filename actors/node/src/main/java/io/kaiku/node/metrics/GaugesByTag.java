package io.kaiku.node.metrics;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/** The gauges of one metric, which differ in one tag; see {@link Metrics#gaugesOfSeconds}. */
final class GaugesByTag implements Consumer<Map<String, Double>> {
  private final String name;
  private final Series.Unit unit;
  private final Map<String, String> tags;
  private final String tag;
  private final Map<String, Series> registered = new ConcurrentHashMap<>();

  /** Reporters keep a series after its gauge is removed, so removed ones count too. */
  private final NameLimit values = new NameLimit(Metrics.MAX_VALUES);

  GaugesByTag(String name, Series.Unit unit, Map<String, String> tags, String tag) {
    this.name = name;
    this.unit = unit;
    this.tags = new HashMap<>(tags);
    this.tag = tag;
  }

  @Override
  public void accept(Map<String, Double> numbers) {
    for (String value : List.copyOf(registered.keySet())) {
      Series gauge = numbers.containsKey(value) ? null : registered.remove(value);
      if (gauge != null) {
        gauge.remove();
      }
    }
    numbers.forEach(
        (value, number) -> {
          if (values.admits(value)) {
            registered.computeIfAbsent(value, this::register).set(number);
          }
        });
  }

  private Series register(String value) {
    Map<String, String> all = new HashMap<>(tags);
    all.put(tag, value);
    return Series.register(Series.Kind.GAUGE, name, unit, all, null);
  }
}
