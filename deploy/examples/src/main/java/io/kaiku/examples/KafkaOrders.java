package io.kaiku.examples;

import io.kaiku.kafka.KafkaBridge;
import io.kaiku.kafka.KafkaBridgeBuilder;
import io.kaiku.streams.bus.EventBus;

/** Bridges the durable topic of orders and a Kafka topic in both directions. */
public final class KafkaOrders {
  private KafkaOrders() {}

  /** Runs the bridge. The arguments are Kafka's bootstrap servers and a seed. */
  public static void main(String[] arguments) {
    String servers = arguments[0];
    try (EventBus bus = EventBus.builder().seeds(arguments[1]).startBlocking()) {
      KafkaBridgeBuilder erp =
          KafkaBridge.builder(bus, "erp", "orders")
              .kafkaTopic("erp.orders")
              .bootstrapServers(servers)
              .onRejected((record, reason) -> System.err.println(reason));
      try (KafkaBridge out = erp.startToKafka();
          KafkaBridge in = erp.startFromKafka()) {
        out.ended().acceptEither(in.ended(), done -> {}).toCompletableFuture().join();
      }
    }
  }
}
