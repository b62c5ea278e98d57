package io.kaiku.node;

import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.net.Circuits;
import io.kaiku.kernel.net.NameResolver;
import io.kaiku.kernel.net.Transport;
import io.kaiku.swarm.limits.Limits;
import io.kaiku.wire.pnet.NetworkKey;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Creates the transports of a peer. The peer owns the transports and closes them when it stops. It
 * does not close the name resolver, which several peers may share.
 */
@FunctionalInterface
public interface TransportFactory {

  /**
   * Creates a set of transports. Called when a peer starts, and again whenever a module needs
   * separate transports.
   *
   * @param network the network name to send in handshakes, or empty for none
   * @param keys supplies the current pre-shared keys of the private network, or an empty list if
   *     the network is not private
   */
  Transports create(Identity identity, String network, Supplier<List<NetworkKey>> keys);

  /**
   * Returns the service that upgrades relay circuits to connections, or empty if relayed
   * connections are not supported.
   *
   * @param network the network name to send in handshakes, or empty for none
   */
  default Optional<Circuits> circuits(Identity identity, String network) {
    return Optional.empty();
  }

  /** Returns the usage and the limit of connection buffers, or empty if they are not tracked. */
  default Optional<Limits.Use> memory() {
    return Optional.empty();
  }

  /**
   * The transports of a peer.
   *
   * @param all the transports; the first one that supports an address is used for it
   * @param names the resolver for DNS multiaddrs
   */
  record Transports(List<Transport> all, NameResolver names) {
    /** Creates an instance with an immutable copy of the list of transports. */
    public Transports {
      all = List.copyOf(all);
    }
  }
}
