package io.kaiku.lab.bench.durable;

import com.typesafe.config.ConfigUtil;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.lab.bench.bus.Payload;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;
import org.eclipse.jetty.server.Handler;

/** An event bus with default settings and a durable topic, which it may also keep. */
final class KaikuLog implements LogClient {
  private final DurableTopic<Bytes> topic;
  private final EventBus bus;
  private final List<String> keepers;
  private boolean usesKeys;

  /** Starts a bus that connects to the keepers at these addresses. */
  KaikuLog(EventBusBuilder builder, List<String> keepers) {
    String manifest =
        keepers.stream()
            .map(ConfigUtil::quoteString)
            .collect(Collectors.joining(", ", "kaiku.durable.topic.keepers = [", "]"));
    this.keepers = keepers;
    bus = builder.config(manifest).startBlocking();
    topic = bus.topic(TOPIC, Codec.bytes()).durable();
  }

  /** Returns the number of connections to the keepers that do not use the given addresses. */
  long bypasses() {
    return bus.peer().peers().toCompletableFuture().join().stream()
        .filter(peer -> keepers.stream().anyMatch(keeper -> keeper.endsWith("/" + peer.id())))
        .flatMap(
            peer -> peer.connections().stream().map(link -> link.address().withPeerId(peer.id())))
        .filter(address -> !keepers.contains(address.toString()))
        .count();
  }

  /** Gives later events the keys that a {@link KeyedReadBack} expects. */
  void useKeys() {
    usesKeys = true;
  }

  @Override
  public void createTopic() {}

  @Override
  public CompletionStage<?> publish(List<byte[]> payloads) {
    for (byte[] payload : payloads.subList(0, payloads.size() - 1)) {
      // The bus logs a failure, and the subscriber counts the event as missed.
      var unused = publishOne(payload);
    }
    return publishOne(payloads.getLast());
  }

  private CompletionStage<?> publishOne(byte[] payload) {
    Meta meta =
        usesKeys ? Meta.key("k" + KeyedReadBack.keyOf(Payload.sequence(payload, 0))) : Meta.none();
    return topic.publish(Bytes.wrap(payload), meta);
  }

  @Override
  public long storedByAll(long acknowledged) {
    return topic.status().toCompletableFuture().join().keepers().stream()
        .mapToLong(LogStatus.Keeper::events)
        .min()
        .orElseThrow();
  }

  @Override
  public void subscribe(String name, Handler handler) {
    subscribe(name, 1, handler);
  }

  /** Subscribes with a handler that runs for several keys at a time. */
  void subscribe(String name, int concurrency, Handler handler) {
    var unused =
        topic
            .consumer(name)
            .concurrency(concurrency)
            .start(
                message -> {
                  Bytes payload = message.value();
                  handler.on(payload.array(), payload.offset(), payload.size());
                });
  }
}
