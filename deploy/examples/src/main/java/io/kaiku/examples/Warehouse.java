package io.kaiku.examples;

import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;

/** Prints every order. */
public final class Warehouse {
  record Order(String id, long cents) {}

  private Warehouse() {}

  static EventBus start(String address) {
    EventBus bus = EventBus.builder().dataCentre("eu").listen(address).startBlocking();
    bus.topic("orders", Codec.json(Order.class))
        .consumer()
        .start(message -> System.out.println(message.value() + " from " + message.dataCentre()));
    return bus;
  }

  /** Listens on the given host:port until the JVM is stopped. */
  public static void main(String[] args) {
    EventBus bus = start(args[0]);
    Runtime.getRuntime().addShutdownHook(new Thread(bus::close));
    System.out.println("waiting for orders");
  }
}
