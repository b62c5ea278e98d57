package io.kaiku.examples;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.streams.Peer;
import io.kaiku.streams.Registration;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.function.Function;
import org.apache.pekko.Done;
import org.apache.pekko.stream.javadsl.Sink;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs every example. */
class ExamplesTest {

  @Test
  void ordersReachOtherDataCentres() {
    ByteArrayOutputStream printed = new ByteArrayOutputStream();
    PrintStream stdout = System.out;
    System.setOut(new PrintStream(printed, true, StandardCharsets.UTF_8));
    try (EventBus eu = Orders.sell("eu", "127.0.0.1:0");
        EventBus us = Orders.sell("us", "127.0.0.1:0", address(eu.peer()))) {
      assertThat(us.id()).isNotEqualTo(eu.id());
      Wait.until(
          "the example has its result",
          () ->
              printed.toString(StandardCharsets.UTF_8).contains("us sold Order[id=42, cents=1999]")
                  && printed.toString(StandardCharsets.UTF_8).contains("received by 1 peer in eu"));
    } finally {
      System.setOut(stdout);
    }
  }

  @Test
  void aFileIsUploadedOnlyByItsSender(@TempDir Path directory) throws IOException {
    Path sent = Files.writeString(directory.resolve("sent"), "content");
    Path received = directory.resolve("received");
    try (Peer receiver = Peer.builder().listen("127.0.0.1:0").startBlocking();
        Peer sender = Peer.builder().listen().startBlocking()) {
      Wait.value(sender.connect(address(receiver)));
      Registration other = FileUpload.receive(receiver, receiver.id(), received);
      assertThat(Wait.value(FileUpload.send(sender, receiver.id(), sent)).code())
          .isEqualTo(ErrorCode.GATED);
      other.close();

      var unused = FileUpload.receive(receiver, sender.id(), received);
      assertThat(Wait.value(FileUpload.send(sender, receiver.id(), sent)).finished()).isTrue();
      Wait.until(
          "the example has its result", () -> received.toFile().length() == "content".length());
      assertThat(received).hasContent("content");
    }
  }

  @Test
  void aSensorThatItsRelayDeniesUsesTheStandby() {
    try (Peer relay =
            Sensors.startPaidServer("127.0.0.1:0", peer -> false, new ConcurrentHashMap<>());
        Peer standby = Sensors.startServer("127.0.0.1:0");
        EventBus subscriber = EventBus.builder().listen().seeds(address(standby)).startBlocking()) {
      var received = new CompletableFuture<String>();
      var unused =
          subscriber
              .topic("readings", Codec.utf8())
              .subscribe(event -> received.complete(event.value()));
      Wait.until(
          "the example has its result", () -> !standby.topic("readings").peers().peers().isEmpty());

      var published = Wait.value(Sensors.publishReading(address(relay), address(standby)));

      assertThat(published.received()).containsExactly(standby.id().toString());
      assertThat(Wait.value(received)).isEqualTo("21.5");
    }
  }

  @Test
  void warehouseReceivesTheOrderOfTheShop() {
    ByteArrayOutputStream printed = new ByteArrayOutputStream();
    PrintStream stdout = System.out;
    System.setOut(new PrintStream(printed, true, StandardCharsets.UTF_8));
    try (EventBus warehouse = Warehouse.start("127.0.0.1:0")) {
      Shop.main(new String[] {address(warehouse.peer())});
      Wait.until(
          "the example has its result",
          () -> printed.toString(StandardCharsets.UTF_8).contains("Order[id=42, cents=1999] from"));
    } finally {
      System.setOut(stdout);
    }
  }

  @Test
  void everyKindOfSubscriberReceivesOnlyValidOrders() {
    List<BusRecipes.Order> handled = new CopyOnWriteArrayList<>();
    try (EventBus subscriber = BusRecipes.start("127.0.0.1:0");
        EventBus publisher = BusRecipes.start("127.0.0.1:0", address(subscriber.peer()))) {
      var orders = BusRecipes.validated(subscriber);
      var firstLine = BusRecipes.describe(orders).runWith(Sink.head(), subscriber.peer().system());
      var plain = BusRecipes.subscribe(orders, handled::add);
      var unused = BusRecipes.subscribeWithGaps(orders, handled::add, () -> {});
      BusRecipes.subscribeWithRetries(orders, handled::add);
      var unvalidated = publisher.topic("orders", Codec.json(BusRecipes.Order.class));
      Wait.value(unvalidated.ready());
      Wait.value(unvalidated.publish(new BusRecipes.Order("free", 0)));
      Wait.value(publisher.topic("orders", Codec.utf8()).publish("not JSON"));

      // The source subscribes asynchronously, and so may miss the first orders.
      Wait.until(
          "the example has its result",
          () ->
              Wait.value(BusRecipes.publish(publisher))
                  && firstLine.toCompletableFuture().isDone());
      Wait.until(
          "the example has its result",
          () -> plain.counts().delivered() > 0 && handled.size() >= 3);

      assertThat(Wait.value(firstLine)).isEqualTo("order 42");
      assertThat(handled).containsOnly(new BusRecipes.Order("42", 1_999));
    }
  }

  @Test
  void aConsumerReceivesTheKeyOfAMatchingOrder() {
    var shipped = new CompletableFuture<String>();
    try (EventBus bus = BusRecipes.start("127.0.0.1:0")) {
      var orders = bus.topic("orders", Codec.json(BusRecipes.Order.class));
      var unused =
          BusRecipes.publishAndConsumeWithMeta(
              orders, new BusRecipes.Order("42", 1), (key, order) -> shipped.complete(key));

      assertThat(Wait.value(shipped)).isEqualTo("42");
    }
  }

  @Test
  void theServiceExamplesPrintTheirResults() throws Exception {
    ByteArrayOutputStream printed = new ByteArrayOutputStream();
    PrintStream stdout = System.out;
    System.setOut(new PrintStream(printed, true, StandardCharsets.UTF_8));
    try {
      Prices.main(new String[0]);
      StockRpc.main(new String[0]);
      WorkQueue.main(new String[0]);
      ReactiveLibraries.main(new String[0]);
    } finally {
      System.setOut(stdout);
    }

    assertThat(printed.toString(StandardCharsets.UTF_8).lines())
        .containsSubsequence(
            "Price[cents=450]",
            "NOT_FOUND",
            "30",
            "Level[sku=tea, count=28]",
            "Level[sku=tea, count=30]",
            "Level[sku=cocoa, count=50]",
            "billed 10000 cents",
            "[2, 4, 6]",
            "[tea, cocoa] tea");
  }

  @Test
  void busUsesTheGivenSettingsAndActorSystem() {
    try (EventBus host = BusRecipes.configure().listen().startBlocking();
        EventBus guest = BusRecipes.startIn(host.peer().system(), "127.0.0.1:0")) {
      assertThat(host.peer().settings()).containsEntry("kaiku.node.name", "\"eu-1\"");
      assertThat(guest.peer().system()).isSameAs(host.peer().system());
    }
  }

  @Test
  void registryLocatesAPeer() {
    try (Peer server = Echo.serve("127.0.0.1:0");
        Peer client = PeerRecipes.startWithRegistry(id -> server.addresses())) {
      assertThat(Wait.value(client.connect(server.id()))).isEqualTo(server.id());
    }
  }

  @Test
  void dhtStoresValuesAndProviders() {
    try (Peer first = PeerRecipes.startDhtServer("127.0.0.1:0");
        Peer second = PeerRecipes.startDhtServer("127.0.0.1:0", address(first))) {
      assertThat(Wait.value(PeerRecipes.putAndGet(second.dht())))
          .contains(Bytes.utf8("good morning"));
      // The DHT does not acknowledge provider records, so the first lookup may be too early.
      Wait.until(
          "the example has its result",
          () ->
              Wait.value(PeerRecipes.provideAndFind(second, first)).stream()
                  .anyMatch(provider -> provider.peer().equals(second.id())));
    }
  }

  @Test
  void echoReturnsItsInput() {
    try (Peer server = Echo.serve("127.0.0.1:0");
        Peer client = Peer.builder().listen().startBlocking()) {
      String echoed = Wait.value(Echo.call(client, server.addresses().getFirst(), "hello"));

      assertThat(echoed).isEqualTo("hello");
    }
  }

  @Test
  void loadValuesAreStreamed() {
    try (Peer server = Peer.builder().listen("/ip4/127.0.0.1/udp/0/quic-v1").startBlocking();
        Peer follower = Peer.builder().listen().startBlocking()) {
      LiveLoad.show(server);
      List<String> loads =
          Wait.value(
              LiveLoad.follow(follower, server.addresses().getFirst())
                  .take(3)
                  .runWith(Sink.seq(), follower.system()));

      assertThat(loads).hasSize(3).allMatch(load -> load.startsWith("load "));
    }
  }

  @Test
  void slowReaderCountsMissedEvents() {
    Semaphore permits = new Semaphore(0);
    SlowReader reader = new SlowReader(permits);
    try (EventBus eu = EventBus.builder().listen("127.0.0.1:0").startBlocking();
        EventBus us =
            EventBus.builder().listen("127.0.0.1:0").seeds(address(eu.peer())).startBlocking();
        var subscription = reader.subscribe(us, "ticks")) {
      for (int i = 0; i < 100; i++) {
        Wait.value(eu.topic("ticks", Codec.utf8()).publish("tick " + i));
      }
      Wait.until("the example has its result", () -> subscription.counts().offered() == 100);
      permits.release(100);
      Wait.until(
          "the example has its result", () -> reader.read.get() + reader.missed.get() == 100);

      assertThat(reader.missed.get()).isGreaterThanOrEqualTo(89);
    }
  }

  @Test
  void everyKindOfConsumerHandlesAStoredOrderAndBillingSkipsIt(@TempDir Path data) {
    var order = new DurableOrders.Order("42", 1_999);
    List<DurableOrders.Order> handled = new CopyOnWriteArrayList<>();
    Function<DurableOrders.Order, CompletionStage<Done>> handle =
        value -> {
          handled.add(value);
          return CompletableFuture.completedStage(Done.done());
        };
    try (EventBus bus =
        EventBus.builder().listen().dataFolder(data).keepOrdered("orders").startBlocking()) {
      var orders = bus.topic("orders", Codec.json(DurableOrders.Order.class)).durable();
      DurableRecipes.consumeInEachMode(orders.live(), message -> handled.add(message.value()));
      DurableRecipes.consumeBatches(orders, handled::addAll);
      DurableRecipes.acknowledgeLater(orders, handle);
      var unused = DurableRecipes.stream(bus, orders, handle);
      Billing.subscribe(bus, 1_000);
      var reason = new CompletableFuture<String>();
      Wait.value(
          orders
              .deadLetters("billing")
              .start(dead -> reason.complete(dead.value().reason()))
              .ready());

      Wait.value(orders.publish(order, Meta.key("acme")));
      Wait.until(
          "the example has its result",
          () -> {
            DurableRecipes.skipBlockedEvents(orders, "acme");
            return reason.isDone() && handled.size() >= 6;
          });

      assertThat(handled).hasSize(6).containsOnly(order);
      assertThat(Wait.value(reason)).contains("the order exceeds the limit");
    }
  }

  @Test
  void kryoRoundTripsRegisteredClasses() {
    TrustedEvents.Stock stock = new TrustedEvents.Stock();
    stock.items.add(new TrustedEvents.Item("book", 7));
    Codec<TrustedEvents.Stock> codec = TrustedEvents.codec();

    assertThat(codec.decode(codec.encode(stock)).items).isEqualTo(stock.items);
  }

  private static String address(Peer peer) {
    return peer.addresses().getFirst().toString();
  }
}
