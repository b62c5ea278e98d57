package io.kaiku.examples;

import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import java.time.Duration;

/** Bills every stored order up to a limit. */
public final class Billing {
  record Order(String id, long cents) {}

  private Billing() {}

  static void subscribe(EventBus bus, long limit) {
    bus.topic("orders", Codec.json(Order.class))
        .durable()
        .consumer("billing")
        .retry(100, Duration.ofSeconds(1))
        .start(
            message -> {
              if (message.value().cents() > limit) {
                throw new IllegalStateException("the order exceeds the limit");
              }
              System.out.println("billed " + message.key() + " for " + message.value());
            });
  }

  /** Takes the host:port of a seed, and the limit in cents. */
  public static void main(String[] args) {
    EventBus bus = EventBus.builder().listen("127.0.0.1:0").seeds(args[0]).startBlocking();
    Runtime.getRuntime().addShutdownHook(new Thread(bus::close));
    subscribe(bus, Long.parseLong(args[1]));
  }
}
