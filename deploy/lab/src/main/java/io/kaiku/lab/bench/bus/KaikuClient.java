package io.kaiku.lab.bench.bus;

import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.perf.PerfPeers;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import org.eclipse.jetty.server.Handler;

/** An {@link EventBus} with default settings, under which events are signed and ordered. */
final class KaikuClient implements BusClient {
  private final EventBus bus;
  private final EventTopic<Bytes> topic;

  /** Starts a bus. The seed is empty for the first one. */
  KaikuClient(String seed) {
    var builder = EventBus.builder().listen(CommandPeer.LOOPBACK);
    bus = (seed.isEmpty() ? builder : builder.seeds(seed)).startBlocking();
    topic = bus.topic(TOPIC, Codec.bytes());
  }

  @Override
  public String address() {
    return PerfPeers.address(bus.peer());
  }

  @Override
  public void publish(byte[] payload) {
    // The bus logs a failure, and the subscribers count the event as missed.
    var unused = topic.publish(Bytes.wrap(payload));
  }

  @Override
  public void subscribe(Handler handler) {
    var unused =
        topic.subscribe(
            event -> {
              Bytes payload = event.value();
              handler.on(payload.array(), payload.offset(), payload.size());
            });
  }

  @Override
  public void close() {
    bus.close();
  }
}
