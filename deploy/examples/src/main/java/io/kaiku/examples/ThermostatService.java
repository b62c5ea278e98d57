package io.kaiku.examples;

import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import java.nio.file.Path;
import java.util.function.Consumer;

/** A service that is the uplink server of its {@link Thermostat}s. */
final class ThermostatService {
  private ThermostatService() {}

  static Peer start(String listen, Path data, Consumer<String> onReading) {
    Peer server =
        Peer.builder()
            .open() // A leaf has no ticket. In production, name a member list instead.
            .listen(listen)
            .dataFolder(data)
            .uplinkRelay(true)
            .keepOrdered("commands")
            .startBlocking();
    EventBus bus = EventBus.of(server);
    bus.topic("readings", Codec.utf8())
        .consumer()
        .start(message -> onReading.accept(message.value()));
    bus.topic("commands", Codec.utf8()).durable().publish("19").toCompletableFuture().join();
    return server;
  }
}
