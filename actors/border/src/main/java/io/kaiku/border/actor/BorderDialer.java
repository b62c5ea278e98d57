package io.kaiku.border.actor;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Dial;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.swarm.peers.KnownAddress;
import io.kaiku.swarm.peers.PeerInfo;
import io.kaiku.swarm.peers.Provenance;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** Makes direct connections to border nodes, whatever the dialer's back-off. Thread-safe. */
final class BorderDialer {
  /** How long an address that does not respond may delay the next attempt at another one. */
  private static final long STEP_MS = 1_000;

  private final ProtocolContext context;

  /** The border nodes with a dial of all their addresses in progress. */
  private final Set<PeerId> dialing = ConcurrentHashMap.newKeySet();

  /** Those with an additional attempt in progress. */
  private final Set<PeerId> retrying = ConcurrentHashMap.newKeySet();

  BorderDialer(ProtocolContext context) {
    this.context = context;
  }

  /**
   * Dials a border node at its advertised and its configured addresses. A dial tries each address
   * once and lasts as long as the slowest, so meanwhile this retries the one that has last worked.
   *
   * @return completes, possibly with a failure, when it may be called again
   */
  CompletionStage<?> dial(PeerId peer, List<Multiaddr> advertised) {
    return context
        .peerstore()
        .ask((store, nowMs) -> store.info(peer, nowMs).map(PeerInfo::addresses).orElse(List.of()))
        .thenCompose(
            known -> dialing.add(peer) ? dialAll(peer, advertised, known) : retry(peer, known))
        .toCompletableFuture()
        .orTimeout(STEP_MS, TimeUnit.MILLISECONDS);
  }

  private CompletionStage<Boolean> dialAll(
      PeerId peer, List<Multiaddr> advertised, List<KnownAddress> known) {
    Stream<Multiaddr> configured =
        known.stream().filter(entry -> entry.provenance().isLocal()).map(KnownAddress::address);
    return CompletableFuture.allOf(
            Stream.concat(advertised.stream(), configured)
                .distinct()
                .map(
                    address -> context.swarm().dial(address.withPeerId(peer)).toCompletableFuture())
                .toArray(CompletableFuture<?>[]::new))
        .handle((done, failure) -> dialing.remove(peer));
  }

  private CompletionStage<Boolean> retry(PeerId peer, List<KnownAddress> known) {
    List<Multiaddr> worked =
        known.stream()
            .filter(entry -> entry.provenance().compareTo(Provenance.CONNECTION) >= 0)
            .map(KnownAddress::address)
            .filter(address -> address.ip().isPresent() && address.scope() != AddressScope.RELAYED)
            .toList();
    if (worked.isEmpty() || !retrying.add(peer)) {
      return CompletableFuture.completedFuture(false);
    }
    return context
        .swarm()
        .dial(Dial.to(worked.getLast()).expecting(peer))
        .connection()
        .handle((connection, failure) -> retrying.remove(peer));
  }
}
