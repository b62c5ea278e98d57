package io.kaiku.natlab;

import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Postbox;
import io.kaiku.streams.bus.Stored;
import io.kaiku.streams.codec.Codec;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/** The service of {@link LeafCase}, which receives the device's readings and sends it commands. */
public final class LeafBackend {
  private LeafBackend() {}

  /** Takes the uplink server's address, and serves the command {@code store PEERID NUMBER}. */
  public static void main(String[] arguments) {
    EventBus bus = EventBus.builder().listen().seeds(arguments[0]).startBlocking();
    EventTopic<String> readings = bus.topic(LeafDevice.READINGS, Codec.utf8());
    var unused = readings.subscribe(event -> Lab.emit("handled", Map.of("text", event.value())));
    DurableTopic<String> commands = bus.topic(LeafDevice.COMMANDS, Codec.utf8()).durable();
    Postbox<String> notes = bus.postbox(LeafDevice.NOTES, Codec.utf8());
    bus.peer().seeded().toCompletableFuture().join();
    Lab.emit("ready", Map.of("peerId", bus.peer().id().toString()));
    Lab.handleCommands(
        words -> {
          store(() -> commands.publish("command " + words[2]));
          store(() -> notes.send(words[1], "note " + words[2]));
          Lab.emit("stored", Map.of("text", words[2]));
        });
  }

  /** Publishes until it is acknowledged, which can take several attempts on a busy machine. */
  private static void store(Supplier<CompletionStage<Stored>> publish) {
    boolean isStored = false;
    while (!isStored) {
      isStored =
          publish.get().handle((done, failure) -> failure == null).toCompletableFuture().join();
    }
  }
}
