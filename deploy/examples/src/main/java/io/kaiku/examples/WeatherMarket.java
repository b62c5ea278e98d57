package io.kaiku.examples;

import io.kaiku.payments.Goods;
import io.kaiku.payments.Payments;
import io.kaiku.payments.Settlement;
import io.kaiku.payments.SignedReceipt;
import io.kaiku.payments.Tariff;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.TableView;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.apache.pekko.NotUsed;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.JavaFlowSupport;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/** Two buyers read from three weather stations, which book their receipts in one table. */
public final class WeatherMarket {

  private static final String WEATHER = "/weather/1.0.0";

  /** Each of the two buyers reads 5,000 bytes at each of the three prices. */
  private static final long EXPECTED_CREDITS = 2 * 5 * (1 + 2 + 3);

  private WeatherMarket() {}

  /** Runs the example in the empty directory that the argument names. */
  public static void main(String[] arguments) {
    Path data = Path.of(arguments[0]);
    List<Peer> peers = new ArrayList<>();
    try (EventBus bank =
        EventBus.builder()
            .listen("127.0.0.1:0")
            .dataFolder(data.resolve("bank"))
            .keepOrdered()
            .startBlocking()) {
      bank.catalogue().declare(TopicDefinition.table("receipts")).toCompletableFuture().join();
      String seed = bank.peer().addresses().getFirst().toString();
      for (int price = 1; price <= 3; price++) {
        peers.add(sell(data.resolve("station" + price), seed, price));
      }
      List<Peer> stations = List.copyOf(peers);
      for (String name : List.of("farm", "airport")) {
        Peer buyer = buy(data.resolve(name));
        peers.add(buyer);
        stations.forEach(station -> read(buyer, station));
      }
      report(bank);
      peers.forEach(Peer::close);
    }
  }

  private static Peer sell(Path directory, String seed, int price) {
    PeerBuilder builder = Peer.builder().listen("127.0.0.1:0").seeds(seed);
    Payments payments =
        Payments.builder(directory)
            .sell(Goods.protocol(WEATHER), Tariff.of(price, "credits", 1_000))
            .addTo(builder);
    Peer station = builder.startBlocking();
    payments.settleWith(Settlement.inTable(EventBus.of(station).table("receipts", Codec.utf8())));
    station.handle(WEATHER, buyer -> Flow.fromSinkAndSource(Sink.ignore(), readings()));
    return station;
  }

  private static Source<ByteString, NotUsed> readings() {
    return Source.repeat(ByteString.fromString("21.5\n")).take(1_000);
  }

  private static Peer buy(Path directory) {
    PeerBuilder builder = Peer.builder().listen();
    Payments.builder(directory)
        .buy(Goods.protocol(WEATHER), Tariff.of(3, "credits", 1_000))
        .budget(100, "credits")
        .addTo(builder);
    return builder.startBlocking();
  }

  private static void read(Peer buyer, Peer station) {
    buyer.connect(station.addresses().getFirst()).toCompletableFuture().join();
    Source.<ByteString>empty()
        .via(buyer.flow(station.id(), WEATHER))
        .runWith(Sink.ignore(), buyer.system())
        .toCompletableFuture()
        .join();
  }

  /** Waits until all six sales are booked, and prints their sum. */
  private static void report(EventBus bank) {
    try (TableView<String> view =
        bank.table("receipts", Codec.utf8()).view().toCompletableFuture().join()) {
      JavaFlowSupport.Source.fromPublisher(view.changes())
          .filter(row -> owed(view) >= EXPECTED_CREDITS)
          .runWith(Sink.head(), bank.peer().system())
          .toCompletableFuture()
          .join();
      System.out.println(view.asMap().size() + " sales for " + owed(view) + " credits");
    }
  }

  private static long owed(TableView<String> view) {
    return view.asMap().values().stream()
        .mapToLong(row -> SignedReceipt.parse(row.value()).amount())
        .sum();
  }
}
