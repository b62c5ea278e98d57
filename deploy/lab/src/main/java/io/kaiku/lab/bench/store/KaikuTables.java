package io.kaiku.lab.bench.store;

import io.kaiku.app.perf.EagerSubscriber;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Row;
import io.kaiku.streams.bus.Table;
import io.kaiku.streams.bus.TableView;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.ApiStages;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;

/** The tables of an event bus. */
final class KaikuTables implements KeyValues {
  private final EventBus bus;
  private final Map<String, Table<Bytes>> tables = new HashMap<>();

  KaikuTables(EventBus bus) {
    this.bus = bus;
  }

  private Table<Bytes> table(String name) {
    return tables.computeIfAbsent(name, same -> bus.table(name, Codec.bytes()));
  }

  @Override
  public void create(String table) {
    var unused = ApiStages.join(bus.catalogue().declare(TopicDefinition.table(table)));
  }

  @Override
  public CompletionStage<?> put(String name, List<String> keys, List<byte[]> values) {
    Table<Bytes> table = table(name);
    for (int i = 0; i < keys.size() - 1; i++) {
      // The bus logs a failure, and a view then lacks the key.
      var unused = table.put(keys.get(i), Bytes.wrap(values.get(i)));
    }
    return table.put(keys.getLast(), Bytes.wrap(values.getLast()));
  }

  @Override
  public int get(String table, String key) {
    return ApiStages.join(table(table).get(key)).orElseThrow().value().size();
  }

  @Override
  public int load(String table) {
    try (TableView<Bytes> view = ApiStages.join(table(table).view())) {
      return view.asMap().size();
    }
  }

  @Override
  public void watch(String table, Runnable onChange) {
    // The view logs a failure, and the wait for a change then times out.
    EagerSubscriber<Row<Bytes>> subscriber = row -> onChange.run();
    ApiStages.join(table(table).view()).changes().subscribe(subscriber);
  }

  /** Returns the peer ID of the leader of a table's keepers. */
  String leaderOf(String table) {
    return ApiStages.join(table(table).log().status()).leader().orElseThrow().toString();
  }
}
