package io.kaiku.reach.dcutr;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Role;
import io.kaiku.reach.Port;
import java.util.List;
import java.util.Optional;

/** Holds types that remain for compatibility. No method of the API returns or accepts them. */
public final class Punch {
  private Punch() {}

  /** An address of the remote peer, and the local port of the same kind if there is one. */
  public record Path(DcutrMessage.Offer theirs, Optional<Port> ours) {}

  /** The parameters of a hole punch attempt. */
  public record Plan(PeerId peer, List<Path> paths, Role role, int hops, boolean introduces) {}

  /** A command to a hole punch attempt. */
  public sealed interface Command {}

  /** Opens the local NAT. */
  public record Open() implements Command {}

  /** Starts the simultaneous connect after a delay. */
  public record Go(long inMs) implements Command {}

  /** Reports a received connectivity check, or the response to one. */
  public record Heard(Multiaddr from, boolean introduction) implements Command {}

  /** Ends the attempt, optionally after a grace period for handshakes in progress. */
  public record Stop(boolean gently) implements Command {}
}
