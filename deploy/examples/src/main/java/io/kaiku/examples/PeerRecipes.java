package io.kaiku.examples;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Dht;
import io.kaiku.streams.Located;
import io.kaiku.streams.Peer;
import io.kaiku.streams.Routing;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;

/** The snippets of the manual's pages on discovery and the DHT. */
final class PeerRecipes {
  private PeerRecipes() {}

  static Peer startWithRegistry(Function<PeerId, List<Multiaddr>> addressesOf) {
    Routing<PeerId> registry =
        id -> Source.single(new Located(id, addressesOf.apply(id), "registry"));
    Peer peer =
        Peer.builder()
            .listen() // This peer only dials.
            .routing(dht -> registry.cached(Duration.ofMinutes(1), 1_000).parallel(dht))
            .startBlocking();
    return peer;
  }

  static Peer startDhtServer(String listen, String... seeds) {
    Peer peer =
        Peer.builder()
            .listen(listen)
            .seeds(seeds)
            .dhtServer()
            .openNamespaces(List.of("text"))
            .startBlocking();
    return peer;
  }

  static CompletionStage<Optional<Bytes>> putAndGet(Dht dht) {
    Bytes key = Dht.valueKey("/text/greeting");
    CompletionStage<Optional<Bytes>> value =
        dht.put(key, Bytes.utf8("good morning")).thenCompose(servers -> dht.get(key));
    return value;
  }

  static CompletionStage<List<Located>> provideAndFind(Peer provider, Peer client) {
    Bytes key = Dht.contentKey("thumbnail-service");
    CompletionStage<List<Located>> providers =
        provider
            .dht()
            .provide(key)
            .thenCompose(
                servers ->
                    client.dht().findProviders(key, 10).runWith(Sink.seq(), client.system()));
    return providers;
  }
}
