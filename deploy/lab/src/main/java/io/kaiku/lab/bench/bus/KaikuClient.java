package io.kaiku.lab.bench.bus;

import io.kaiku.app.perf.PerfPeers;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.lab.bench.worker.CircuitCheck;
import io.kaiku.lab.bench.worker.ObserverSwitch;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import java.util.List;
import org.eclipse.jetty.server.Handler;

/** An {@link EventBus} with default settings, under which events are signed and numbered. */
final class KaikuClient implements BusClient {
  private final EventBus bus;
  private final List<EventTopic<Bytes>> topics;

  /** Starts a bus. The seed is empty for the first one. */
  KaikuClient(String seed, String dataCentre, List<String> names, boolean isPublisher) {
    bus = ObserverSwitch.start(seed, dataCentre, isPublisher);
    topics = names.stream().map(name -> bus.topic(name, Codec.bytes())).toList();
  }

  @Override
  public String address() {
    return PerfPeers.address(bus.peer());
  }

  @Override
  public void publish(int topic, byte[] payload) {
    // The bus logs a failure, and the subscribers count the event as missed.
    var unused = topics.get(topic).publish(Bytes.wrap(payload));
  }

  @Override
  public void publishAndWait(int topic, byte[] payload) {
    var unused = topics.get(topic).publish(Bytes.wrap(payload)).toCompletableFuture().join();
  }

  @Override
  public void subscribe(Handler handler) {
    for (EventTopic<Bytes> topic : topics) {
      var unused =
          topic.subscribe(
              event -> {
                Bytes payload = event.value();
                handler.on(payload.array(), payload.offset(), payload.size());
              });
    }
  }

  @Override
  public boolean hasOnlyCircuits() {
    return CircuitCheck.carryAllRemoteTraffic(bus.peer());
  }

  @Override
  public void close() {
    bus.close();
  }
}
