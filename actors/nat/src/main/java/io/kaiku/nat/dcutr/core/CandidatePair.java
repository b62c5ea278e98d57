package io.kaiku.nat.dcutr.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.reach.Port;
import io.kaiku.reach.nat.Nat;
import io.kaiku.reach.nat.Nat.Filtering;
import io.kaiku.reach.nat.Nat.Mapping;
import java.util.Optional;

/**
 * A path that a hole punch tries: an address of the remote peer, and the local listening port of
 * the same kind if there is one.
 */
public record CandidatePair(HolePunchMessage.Candidate remote, Optional<Port> local) {

  /** Returns the local NAT type. A peer that does not listen behaves like a symmetric NAT. */
  Nat localNat() {
    return local
        .map(Port::nat)
        .orElse(new Nat(Mapping.ENDPOINT_DEPENDENT, Filtering.PORT_DEPENDENT));
  }

  int localPort() {
    return Port.numberOf(local.orElseThrow().listener());
  }

  Multiaddr remoteAddress() {
    return remote.address();
  }

  Port.Kind kind() {
    return Port.Kind.of(remoteAddress()).orElseThrow();
  }

  /** Names the transport and both NAT types. Success statistics are stored under this text. */
  String describe() {
    return "over " + kind() + " from " + localNat() + " to " + remote.nat();
  }
}
