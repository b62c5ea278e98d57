package io.kaiku.node.swarm;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.net.Circuits;
import io.kaiku.kernel.net.NameResolver;
import io.kaiku.kernel.net.Transport;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.swarm.dial.DialConfig;
import io.kaiku.swarm.dial.DialPolicy;
import io.kaiku.swarm.limits.PrunerConfig;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * The configuration and the transports from which a swarm is built.
 *
 * @param network the network name, or empty for none
 * @param announce the addresses to advertise instead of the listen addresses, if not empty
 * @param identifyTimeout how long a peer has to complete identify before its protocols are probed
 * @param transports the transports, in the order in which they are tried for an address
 * @param newTransports creates another set of transports with the same identity
 * @param circuits upgrades relay circuits to connections, if that is supported
 */
public record SwarmSettings(
    Identity identity,
    String network,
    List<Multiaddr> listen,
    List<Multiaddr> announce,
    Duration identifyTimeout,
    DialConfig dial,
    boolean resumesSessions,
    DialPolicy dialPolicy,
    PrunerConfig pruning,
    AccessPolicy access,
    List<ProtocolModule<?>> modules,
    List<Transport> transports,
    Supplier<List<Transport>> newTransports,
    NameResolver names,
    Optional<Circuits> circuits) {

  /** Returns whether the peer dials through a proxy. */
  boolean isProxied() {
    return transports.stream().anyMatch(Transport::isProxied);
  }
}
