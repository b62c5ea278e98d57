package io.kaiku.border.actor;

import io.kaiku.border.core.CircuitPath;
import io.kaiku.border.core.Hop;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.carrier.ForwardingSubstream;

/** A substream to a border node whose bytes are forwarded along a path. It carries one circuit. */
final class PathStream extends ForwardingSubstream {
  private final CircuitPath path;

  PathStream(Substream stream, CircuitPath path) {
    super(stream);
    this.path = path;
  }

  CircuitPath path() {
    return path;
  }

  /** Returns whether each hop has a TCP connection of its own. */
  boolean isDedicated() {
    return DedicatedHops.isControl(this);
  }

  /** Returns the address of the site at the other end. */
  Multiaddr remoteSite() {
    Hop remote = direction() == Direction.OUTBOUND ? path.destination() : path.source();
    return SiteAddress.of(remote.site());
  }
}
