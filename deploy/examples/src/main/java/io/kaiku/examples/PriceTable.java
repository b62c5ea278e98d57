package io.kaiku.examples;

import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Table;
import io.kaiku.streams.bus.TableView;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import java.nio.file.Path;

/** Keeps prices in a table, and reads them from a view. */
public final class PriceTable {
  private PriceTable() {}

  /** Runs the example in the data directory that the argument names. */
  public static void main(String[] arguments) {
    try (EventBus bus =
        EventBus.builder()
            .listen("127.0.0.1:0")
            .dataFolder(Path.of(arguments[0]))
            .keepOrdered()
            .startBlocking()) {
      Table<Integer> prices = write(bus);
      change(prices);
      read(prices);
    }
  }

  private static Table<Integer> write(EventBus bus) {
    bus.catalogue().declare(TopicDefinition.table("prices")).toCompletableFuture().join();
    Table<Integer> prices = bus.table("prices", Codec.json(Integer.class));
    prices.put("tea", 450).toCompletableFuture().join();
    return prices;
  }

  private static void change(Table<Integer> prices) {
    prices.update("tea", 0, cents -> cents + 10).toCompletableFuture().join();
  }

  private static void read(Table<Integer> prices) {
    try (TableView<Integer> view = prices.view().toCompletableFuture().join()) {
      System.out.println("tea costs " + view.get("tea"));
    }
  }
}
