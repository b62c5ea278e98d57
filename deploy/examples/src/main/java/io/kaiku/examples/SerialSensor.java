package io.kaiku.examples;

import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import io.kaiku.streams.codec.Codec;
import java.time.Duration;

/** A sensor whose only link is a serial line responds to a service that has only IP. */
public final class SerialSensor {

  private SerialSensor() {}

  /** Runs the example on the two ends of a line, each written as in {@code /dev/ttyUSB0:115200}. */
  public static void main(String[] arguments) {
    try (EventBus gateway = gateway(arguments[0]);
        EventBus sensor = sensor(arguments[1]);
        EventBus service =
            EventBus.builder()
                .listen("127.0.0.1:0")
                .seeds(gateway.peer().addresses().getFirst().toString())
                .startBlocking()) {
      sensor
          .requests("temperature", Codec.utf8(), Codec.utf8())
          .respond(room -> room.value() + ": 21.5");
      var temperature = service.requests("temperature", Codec.utf8(), Codec.utf8());
      // The sensor's offer takes a moment to cross the line.
      temperature.ready().toCompletableFuture().join();
      System.out.println(
          temperature.request("cellar", Duration.ofSeconds(60)).toCompletableFuture().join());
    }
  }

  private static EventBus gateway(String line) {
    EventBusBuilder gateway = EventBus.builder().listen("127.0.0.1:0");
    gateway.peer().devices(line);
    return gateway.startBlocking();
  }

  private static EventBus sensor(String line) {
    EventBusBuilder sensor = EventBus.builder();
    sensor.peer().neighbour(line);
    return sensor.startBlocking();
  }
}
