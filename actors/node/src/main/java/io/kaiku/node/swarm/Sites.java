package io.kaiku.node.swarm;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.net.Connection;
import io.kaiku.netty.socket.ByteStreamTransport;
import io.kaiku.netty.socket.DedicatedSockets;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The operations of a {@link Swarm} that border nodes need. They are not methods of that class,
 * because those are API.
 */
public final class Sites {
  private Sites() {}

  /**
   * Sets the {@link SiteAddress} of the site whose border nodes this peer uses. While there is one,
   * the peers of other sites are dialed only through border nodes.
   */
  public static void setHome(Swarm swarm, @Nullable Multiaddr site) {
    swarm.state().homeSite = site;
  }

  /** Returns whether a peer with these addresses may be dialed only through border nodes. */
  public static boolean isBehindBorder(Swarm swarm, List<Multiaddr> known) {
    return SiteAddress.foreign(known, swarm.state().homeSite).isPresent();
  }

  /** Replaces the addresses by which this peer is reached through border nodes. */
  public static void advertise(Swarm swarm, List<Multiaddr> addresses) {
    swarm.state().self().setBorderAddresses(addresses);
  }

  /**
   * Sets the function that each accepted direct connection is passed to once it is authenticated.
   * No protocol runs on the connection until the function's future has completed.
   */
  public static void greetBy(Swarm swarm, Function<Connection, CompletableFuture<?>> greeter) {
    swarm.admission().greeter = greeter;
  }

  /** Returns the opener of dedicated sockets, or empty if the peer does not dial TCP directly. */
  public static Optional<DedicatedSockets> dedicatedSockets(Swarm swarm) {
    return swarm.state().transports.stream()
        .flatMap(
            one ->
                one instanceof ByteStreamTransport tcp
                    ? tcp.dedicatedSockets().stream()
                    : Stream.empty())
        .findFirst();
  }

  /** Closes one connection, and stops using it at once. */
  public static void close(Swarm swarm, Connection connection, Reason reason) {
    swarm.state().connections().close(connection, reason);
  }
}
