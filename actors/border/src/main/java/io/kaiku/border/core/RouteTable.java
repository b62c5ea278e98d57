package io.kaiku.border.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

/**
 * An immutable snapshot from which any thread chooses the paths of circuits, and decides on those
 * that other peers request.
 *
 * @param self the local peer, with the site whose border nodes it uses, or with an empty site
 * @param role what the local peer does with the circuits of other peers
 * @param borders the border nodes that are connected directly and have the right to be one
 * @param routes by the address of a site, the sequences of border nodes that lead there. Each
 *     begins with a neighbour
 */
public record RouteTable(
    Hop self, Role role, Set<PeerId> borders, Map<Multiaddr, List<List<Hop>>> routes) {

  /** The maximum number of paths that are tried for one circuit. */
  private static final int MAX_PATHS = 8;

  /** What a peer does with the circuits of other peers. */
  public enum Role {
    /** It refuses them. */
    SERVICE,
    /** It forwards them, but the peers of its site may not have connected to it yet. */
    STARTING_BORDER,
    /** It forwards them. */
    BORDER
  }

  /** What to do with a request for a circuit. */
  public sealed interface Decision {}

  /** Passes the request, and all later bytes, to a peer that is connected directly. */
  public record Forward(PeerId next) implements Decision {}

  /** Responds to the request. With {@link CircuitStatus#OK}, the circuit ends at this peer. */
  public record Respond(CircuitStatus status) implements Decision {}

  /** Returns the table of a peer that knows no border node. */
  public static RouteTable empty(PeerId self) {
    return new RouteTable(
        new Hop(self, ""), Role.SERVICE, Collections.emptySet(), Collections.emptyMap());
  }

  /** Returns the paths to a peer of a site, the best first. */
  public List<CircuitPath> pathsTo(PeerId destination, Multiaddr site) {
    return routes.getOrDefault(site, List.of()).stream()
        .map(route -> along(route, destination))
        .distinct()
        .sorted(CircuitPath.PREFERENCE)
        .limit(MAX_PATHS)
        .toList();
  }

  private CircuitPath along(List<Hop> route, PeerId destination) {
    int index = Hop.indexOf(route, destination);
    List<Hop> hops = new ArrayList<>(index < 0 ? route : route.subList(0, index + 1));
    hops.addFirst(self);
    if (index < 0) {
      hops.add(new Hop(destination, route.getLast().site()));
    }
    return new CircuitPath(List.copyOf(hops));
  }

  /**
   * Decides on a request. Only a border node may name a source other than itself, and only border
   * nodes stand between the source and the destination. Each hop finds its own position in a path
   * without repetitions, so a request moves forward and cannot loop.
   *
   * @param from the admitted peer that has sent the request on a direct connection
   * @param isConnected whether a peer has a direct connection to this one
   */
  public Decision decide(PeerId from, CircuitPath path, Predicate<PeerId> isConnected) {
    List<Hop> hops = path.hops();
    int index = Hop.indexOf(hops, self.peer());
    if (index < 1 || !hops.get(index - 1).peer().equals(from)) {
      return new Respond(CircuitStatus.MALFORMED);
    }
    int remaining = hops.size() - 1 - index;
    if ((index > 1 || remaining == 0) && !borders.contains(from)) {
      return new Respond(CircuitStatus.DENIED);
    }
    if (remaining == 0) {
      return new Respond(CircuitStatus.OK);
    }
    if (role == Role.SERVICE) {
      return new Respond(CircuitStatus.DENIED);
    }
    PeerId next = hops.get(index + 1).peer();
    if (isConnected.test(next) && (remaining == 1 || borders.contains(next))) {
      return new Forward(next);
    }
    return new Respond(
        remaining == 1 && role == Role.BORDER && path.destination().site().equals(self.site())
            ? CircuitStatus.NOT_CONNECTED
            : CircuitStatus.NO_LINK);
  }
}
