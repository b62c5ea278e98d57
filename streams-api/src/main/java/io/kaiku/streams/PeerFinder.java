package io.kaiku.streams;

import io.kaiku.discovery.mdns.actor.MdnsModule;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.PeerHandle;
import io.kaiku.streams.internal.peer.PeerRuntime;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.apache.pekko.NotUsed;
import org.apache.pekko.stream.javadsl.Source;

/** Looks up peers and providers in the peerstore, on the local network and in the DHTs. */
final class PeerFinder {
  /** The maximum number of providers per lookup, and of concurrent lookups per search. */
  private static final int MAX_RESULTS = 20;

  private final PeerHandle handle;
  private final Optional<MdnsModule> mdns;
  private final Collection<Dht> dhts;
  private final Routing<PeerId> routing;

  PeerFinder(PeerRuntime runtime, Collection<Dht> dhts, UnaryOperator<Routing<PeerId>> customiser) {
    this.handle = runtime.handle();
    this.mdns = runtime.protocols().mdns();
    this.dhts = dhts;
    this.routing =
        customiser.apply(
            peer ->
                Source.from(dhts)
                    .flatMapMerge(MAX_RESULTS, dht -> dht.findPeer(peer).onErrorComplete()));
  }

  /** Returns the routing for peers whose known addresses have failed. */
  Routing<PeerId> routing() {
    return routing;
  }

  Source<Located, NotUsed> findPeer(PeerId peer) {
    Routing<PeerId> peerstore =
        id ->
            located(
                id,
                "address book",
                handle.peerstore().ask((store, nowMs) -> store.addresses(id, nowMs)));
    Routing<PeerId> lan =
        id ->
            located(
                id,
                "lan",
                CompletableFuture.completedFuture(
                    mdns.map(module -> module.addresses(id)).orElse(List.of())));
    return peerstore.parallel(lan).parallel(routing).find(peer);
  }

  Source<Located, NotUsed> findProviders(String name) {
    var keys = Stream.of(Dht.contentKey(name), Dht.keyOf(name)).distinct().toList();
    return Source.from(dhts)
        .mapConcat(dht -> keys.stream().map(key -> dht.findProviders(key, MAX_RESULTS)).toList())
        .flatMapMerge(MAX_RESULTS, providers -> providers.onErrorComplete());
  }

  List<Located> lanPeers() {
    return mdns.stream()
        .flatMap(
            module ->
                module.peers().stream()
                    .map(peer -> new Located(peer, module.addresses(peer), "lan")))
        .toList();
  }

  private static Source<Located, NotUsed> located(
      PeerId peer, String source, CompletionStage<List<Multiaddr>> addresses) {
    return Source.completionStage(addresses)
        .filterNot(List::isEmpty)
        .map(found -> new Located(peer, found, source))
        .mapMaterializedValue(unused -> NotUsed.getInstance());
  }
}
