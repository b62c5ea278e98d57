package io.kaiku.lab.bench.rpc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.lab.bench.worker.CircuitCheck;
import io.kaiku.lab.bench.worker.ObserverSwitch;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.Request;
import io.kaiku.streams.rpc.RequestTopic;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/** Request/reply on an {@link EventBus} with default settings. */
final class KaikuEcho implements EchoService {
  private final EventBus bus;
  private final RequestTopic<Bytes, Bytes> subject;

  /** Starts a bus. The seed and the data centre may be empty. */
  KaikuEcho(String seed, String dataCentre, boolean isClient) {
    bus = ObserverSwitch.start(seed, dataCentre, isClient);
    subject = bus.requests(NAME, Codec.bytes(), Codec.bytes());
  }

  @Override
  public String serve() {
    var unused = subject.respond(Request::value);
    return bus.peer().addresses().getFirst().toString();
  }

  @Override
  public Function<byte[], CompletionStage<byte[]>> connect(String address) {
    var unused = subject.ready().toCompletableFuture().join();
    return request -> subject.request(Bytes.wrap(request)).thenApply(Bytes::toArray);
  }

  @Override
  public boolean hasOnlyCircuits() {
    return CircuitCheck.carryAllRemoteTraffic(bus.peer());
  }
}
