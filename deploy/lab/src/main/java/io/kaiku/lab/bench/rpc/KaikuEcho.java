package io.kaiku.lab.bench.rpc;

import io.kaiku.app.peer.CommandPeer;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.Request;
import io.kaiku.streams.rpc.RequestTopic;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/** Request/reply on an {@link EventBus} with default settings. */
final class KaikuEcho implements EchoService {
  @Override
  public String serve() {
    EventBus bus = EventBus.builder().listen(CommandPeer.LOOPBACK).startBlocking();
    var unused = subjectOf(bus).respond(Request::value);
    return bus.peer().addresses().getFirst().toString();
  }

  @Override
  public Function<byte[], CompletionStage<byte[]>> connect(String address) {
    RequestTopic<Bytes, Bytes> subject =
        subjectOf(EventBus.builder().listen(CommandPeer.LOOPBACK).seeds(address).startBlocking());
    var unused = subject.ready().toCompletableFuture().join();
    return request -> subject.request(Bytes.wrap(request)).thenApply(Bytes::toArray);
  }

  private static RequestTopic<Bytes, Bytes> subjectOf(EventBus bus) {
    return bus.requests(NAME, Codec.bytes(), Codec.bytes());
  }
}
