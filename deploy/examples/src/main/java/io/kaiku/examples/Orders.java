package io.kaiku.examples;

import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;

/**
 * A service that publishes its orders and prints the orders of all services. The README quotes it.
 */
public final class Orders {
  private Orders() {}

  record Order(String id, long cents) {}

  static EventBus sell(String dataCentre, String listen, String... seeds) {
    EventBus bus =
        EventBus.builder().dataCentre(dataCentre).listen(listen).seeds(seeds).startBlocking();

    EventTopic<Order> orders = bus.topic("orders", Codec.json(Order.class));
    orders
        .consumer()
        .start(message -> System.out.println(message.dataCentre() + " sold " + message.value()));

    orders
        .publish(new Order("42", 19_99))
        .whenComplete(
            (published, failure) ->
                // such as: received by 5 peers in ap, eu, us
                System.out.println(failure == null ? published : failure.getMessage()));
    return bus;
  }

  /**
   * Runs the service. The arguments are its data centre, its listen address as host:port, and any
   * seeds.
   */
  public static void main(String[] args) {
    sell(args[0], args[1], java.util.Arrays.copyOfRange(args, 2, args.length));
  }
}
