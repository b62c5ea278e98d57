package io.kaiku.lab.bench.store;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Row;
import io.kaiku.streams.bus.Table;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.bus.Version;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.ApiStages;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SplittableRandom;

/**
 * Adds to a counter that other processes share, and records random operations on a few further
 * keys. All processes of a machine have the same monotonic clock.
 */
final class TableContender {
  static final String TABLE = "contended";
  private static final String COUNTER = "counter";
  private static final int KEYS = 4;

  private final Table<String> table;
  private final SplittableRandom random = new SplittableRandom();
  private final Map<String, Optional<Row<String>>> known = new HashMap<>();

  TableContender(EventBus bus) {
    var unused = ApiStages.join(bus.catalogue().declare(TopicDefinition.table(TABLE)));
    table = bus.table(TABLE, Codec.utf8());
  }

  long counter() {
    return ApiStages.join(table.get(COUNTER)).map(row -> Long.parseLong(row.value())).orElse(0L);
  }

  /** Adds one some times, and returns all operations. */
  List<JsonFields> run(long additions) {
    List<JsonFields> history = new ArrayList<>();
    for (long i = 0; i < additions; i++) {
      JsonFields addition = begin(COUNTER);
      long sum =
          Long.parseLong(
              ApiStages.join(
                  table.update(COUNTER, "0", text -> Long.toString(Long.parseLong(text) + 1))));
      history.add(
          addition
              .put("expected", sum == 1 ? "" : Long.toString(sum - 1))
              .put("value", Long.toString(sum))
              .put("applied", true)
              .put("end", System.nanoTime()));
      history.add(operate("key" + random.nextInt(KEYS)).put("end", System.nanoTime()));
    }
    return history;
  }

  private static JsonFields begin(String key) {
    return JsonFields.document().put("key", key).put("start", System.nanoTime());
  }

  private JsonFields operate(String key) {
    JsonFields operation = begin(key);
    int kind = random.nextInt(8);
    if (kind < 4) {
      Optional<Row<String>> row = ApiStages.join(table.get(key));
      known.put(key, row);
      return operation.put("read", row.map(Row::value).orElse(""));
    }
    String value = kind == 4 ? "" : Long.toHexString(random.nextLong());
    operation.put("value", value);
    if (kind < 6) {
      var unused = ApiStages.join(value.isEmpty() ? table.delete(key) : table.put(key, value));
      return operation.put("applied", true);
    }
    Optional<Row<String>> row = known.getOrDefault(key, Optional.empty());
    Optional<Version> written =
        ApiStages.join(
            row.isEmpty()
                ? table.putIfAbsent(key, value)
                : table.replace(key, row.get().version(), value));
    return operation
        .put("expected", row.map(Row::value).orElse(""))
        .put("applied", written.isPresent());
  }
}
