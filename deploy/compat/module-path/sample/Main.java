package sample;

import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Sends one JSON event over TCP and one over QUIC, from a named module. */
public final class Main {
  record Order(String id) {}

  public static void main(String[] args) throws Exception {
    send("/ip4/127.0.0.1/tcp/0");
    send("/ip4/127.0.0.1/udp/0/quic-v1");
  }

  private static void send(String address) throws Exception {
    try (EventBus first = EventBus.builder().listen(address).startBlocking();
        EventBus second =
            EventBus.builder()
                .listen(address)
                .seeds(first.peer().addresses().getFirst().toString())
                .startBlocking()) {
      var received = new CompletableFuture<Order>();
      first.topic("orders", Codec.json(Order.class)).subscribe(e -> received.complete(e.value()));
      // QUIC sends several packets at once only for a large event.
      var order = new Order("42".repeat(50_000));
      var orders = second.topic("orders", Codec.json(Order.class));
      orders.ready().thenCompose(peers -> orders.publish(order)).toCompletableFuture().join();
      if (!received.get(1, TimeUnit.MINUTES).equals(order)) {
        throw new AssertionError("received another order");
      }
    }
  }
}
