package io.kaiku.node.swarm;

import io.kaiku.kernel.net.Connection;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.DatagramChannel;
import java.nio.channels.UnsupportedAddressTypeException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Detects a change of network by the source address that the operating system would use towards
 * remote peers. Connecting a UDP socket finds it without sending a packet. Not thread-safe.
 */
public final class RouteWatcher {
  private static final int MAX_DESTINATIONS = 16;

  /** Any port will do. This is that of the discard service. */
  private static final int PORT = 9;

  /** The last source address for each destination, or empty if there was no route. */
  private Map<InetAddress, Optional<InetAddress>> sources = Map.of();

  /**
   * Returns whether the route to one of these connections has changed or returned since the last
   * call.
   */
  public boolean poll(List<Connection> connections) {
    Map<InetAddress, Optional<InetAddress>> current = new HashMap<>();
    boolean changed = false;
    for (Connection connection : connections) {
      InetAddress destination = connection.remoteAddress().ip().orElse(null);
      if (destination == null
          || destination.isLoopbackAddress()
          || connection.facts().localAddress().ip().isEmpty() // the route is the proxy's
          || current.containsKey(destination)
          || current.size() == MAX_DESTINATIONS) {
        continue;
      }
      Optional<InetAddress> source = sourceFor(destination);
      // Without a route, nothing can be dialed, and the old connections may yet recover.
      if (source.isPresent()) {
        // A socket may be bound to another address than the route's source.
        changed |=
            sources.containsKey(destination)
                ? !source.equals(sources.get(destination))
                : connection
                    .facts()
                    .localAddress()
                    .ip()
                    .filter(ConnectionCheck::isGone)
                    .isPresent();
      }
      current.put(destination, source);
    }
    sources = current;
    return changed;
  }

  private static Optional<InetAddress> sourceFor(InetAddress destination) {
    try (DatagramChannel probe = DatagramChannel.open()) {
      probe.connect(new InetSocketAddress(destination, PORT));
      return Optional.of(((InetSocketAddress) probe.getLocalAddress()).getAddress())
          .filter(source -> !source.isAnyLocalAddress());
    } catch (IOException | UnsupportedAddressTypeException noRoute) {
      return Optional.empty();
    }
  }
}
