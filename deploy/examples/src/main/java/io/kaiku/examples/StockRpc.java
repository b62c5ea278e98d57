package io.kaiku.examples;

import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.stream.javadsl.AsPublisher;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.reactivestreams.Publisher;

/** RPC from a plain interface, with a stream in each direction. */
public final class StockRpc {
  private StockRpc() {}

  record Level(String sku, int count) {}

  interface Stock {
    int available(String sku);

    CompletionStage<Level> reserve(String sku, int count);

    Publisher<Level> check(Publisher<String> skus);
  }

  private record Inventory(Peer peer) implements Stock {
    @Override
    public int available(String sku) {
      return 10 * sku.length();
    }

    @Override
    public CompletionStage<Level> reserve(String sku, int count) {
      return CompletableFuture.completedStage(new Level(sku, available(sku) - count));
    }

    @Override
    public Publisher<Level> check(Publisher<String> skus) {
      return publisherOf(
          Source.fromPublisher(skus).map(sku -> new Level(sku, available(sku))), peer);
    }
  }

  /** Runs the example. */
  public static void main(String[] arguments) {
    try (EventBus warehouse = EventBus.builder().listen("127.0.0.1:0").startBlocking();
        EventBus shop =
            EventBus.builder()
                .listen("127.0.0.1:0")
                .seeds(warehouse.peer().addresses().getFirst().toString())
                .startBlocking()) {
      warehouse.rpc().serve(Stock.class, new Inventory(warehouse.peer()));

      Stock stock = shop.rpc().client(Stock.class);
      System.out.println(stock.available("tea"));

      System.out.println(stock.reserve("tea", 2).toCompletableFuture().join());
      Publisher<Level> levels =
          stock.check(publisherOf(Source.from(List.of("tea", "cocoa")), shop.peer()));
      Source.fromPublisher(levels)
          .runForeach(System.out::println, shop.peer().system())
          .toCompletableFuture()
          .join();
    }
  }

  private static <T> Publisher<T> publisherOf(Source<T, ?> source, Peer peer) {
    return source.runWith(Sink.asPublisher(AsPublisher.WITHOUT_FANOUT), peer.system());
  }
}
