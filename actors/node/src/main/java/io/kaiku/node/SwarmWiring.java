package io.kaiku.node;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.node.swarm.AccessPolicy;
import io.kaiku.node.swarm.SwarmSettings;
import io.kaiku.swarm.limits.Gater;
import io.kaiku.swarm.limits.LimitsConfig;
import io.kaiku.swarm.limits.RefusedException;
import java.util.function.Supplier;

/**
 * Translates the public settings of a peer into those of the {@code swarm} package, so that the
 * latter does not depend on this package.
 */
public final class SwarmWiring {

  private SwarmWiring() {}

  /** Creates the transports of a peer, and returns the settings of its swarm. */
  public static SwarmSettings settings(PeerSettings peer) {
    PeerConfig config = peer.config();
    Membership membership = config.swarm().access().membership();
    Supplier<TransportFactory.Transports> newTransports =
        () -> peer.transports().create(peer.identity(), config.network(), membership::keys);
    TransportFactory.Transports transports = newTransports.get();
    return new SwarmSettings(
        peer.identity(),
        config.network(),
        config.listen(),
        config.announce(),
        config.identifyDeadline(),
        config.swarm().dial(),
        config.swarm().resumesSessions(),
        peer.dialing(),
        config.swarm().connections(),
        accessPolicy(config),
        peer.modules(),
        transports.all(),
        () -> newTransports.get().all(),
        transports.names(),
        peer.transports().circuits(peer.identity(), config.network()));
  }

  /** Returns the access rules of a configuration. */
  public static AccessPolicy accessPolicy(PeerConfig config) {
    SwarmConfig.Access access = config.swarm().access();
    return new AccessPolicy() {
      @Override
      public LimitsConfig limits() {
        return access.limits();
      }

      @Override
      public void addTo(Gater gater) {
        access.teach(gater);
      }

      @Override
      public void removeFrom(Gater gater) {
        access.unteach(gater);
      }

      @Override
      public void check(Multiaddr address) throws RefusedException {
        access.membership().check(address);
      }

      @Override
      public void check(PeerId peer) throws RefusedException {
        access.membership().check(peer);
      }

      @Override
      public void checkWhileOpen(Connection connection, boolean hasCertificate)
          throws RefusedException {
        access.membership().checkWhileOpen(connection, hasCertificate);
      }
    };
  }
}
