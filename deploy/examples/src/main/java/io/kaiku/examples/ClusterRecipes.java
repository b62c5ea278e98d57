package io.kaiku.examples;

import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Row;
import io.kaiku.streams.bus.Table;
import io.kaiku.streams.bus.Timers;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.cluster.Replicas;
import io.kaiku.streams.codec.Codec;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;

/** A leader, entities, replicas and timers, in one process that is also their keeper. */
public final class ClusterRecipes {
  private ClusterRecipes() {}

  /** The interface of an entity. */
  public interface Basket {
    int add(int units);
  }

  static final class StoredBasket implements Basket {
    private final String customer;
    private final Table<Integer> table;
    private int total;

    StoredBasket(String customer, Table<Integer> table) {
      this.customer = customer;
      this.table = table;
      total = table.get(customer).toCompletableFuture().join().map(Row::value).orElse(0);
    }

    @Override
    public int add(int units) {
      table.put(customer, total + units).toCompletableFuture().join();
      total += units;
      return total;
    }
  }

  /** Runs the example in the data directory that the argument names. */
  public static void main(String[] arguments) {
    try (EventBus bus =
        EventBus.builder()
            .listen("127.0.0.1:0")
            .dataFolder(Path.of(arguments[0]))
            .keepOrdered()
            .startBlocking()) {
      for (String table : List.of("reports", "baskets", "unpaid")) {
        bus.catalogue().declare(TopicDefinition.table(table)).toCompletableFuture().join();
      }
      lead(bus);
      serve(bus);
      call(bus);
      watch(bus);
      var cancelled = new CompletableFuture<String>();
      schedule(bus, Duration.ofMillis(100), cancelled::complete);
      System.out.println("cancelled " + cancelled.join());
    }
  }

  private static void lead(EventBus bus) {
    Table<String> reports = bus.table("reports", Codec.utf8());
    bus.lead(
        "billing.report",
        term -> {
          do {
            reports.guardedBy(term).put("latest", "all is well").toCompletableFuture().join();
          } while (!term.awaitEnd(Duration.ofMinutes(1)));
        });
  }

  private static void serve(EventBus bus) {
    Table<Integer> table = bus.table("baskets", Codec.json(Integer.class));
    bus.rpc().serveByKey(Basket.class, (key, term) -> new StoredBasket(key, table.guardedBy(term)));
  }

  private static void call(EventBus bus) {
    Function<String, Basket> baskets = bus.rpc().clientByKey(Basket.class);
    System.out.println("units: " + baskets.apply("customer-7").add(2));
  }

  private static void watch(EventBus bus) {
    try (Replicas replicas = bus.replicas("Basket")) {
      replicas.reachable().forEach(replica -> System.out.println(replica.dataCentre()));
    }
  }

  private static void schedule(EventBus bus, Duration paymentTime, Consumer<String> cancelOrder) {
    Timers<String> unpaid = bus.timers("unpaid", Codec.utf8());
    unpaid.onDue(timer -> cancelOrder.accept(timer.id()));
    unpaid.schedule("order-42", paymentTime, "tea").toCompletableFuture().join();
  }
}
