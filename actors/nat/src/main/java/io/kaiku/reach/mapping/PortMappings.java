package io.kaiku.reach.mapping;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import java.util.List;

/** The values of port mapping by PCP, NAT-PMP and UPnP-IGD. */
public final class PortMappings {
  private PortMappings() {}

  /** An internal TCP or UDP port. */
  public record Inside(Protocol transport, int port) {}

  /** An event of the port mapper. */
  public sealed interface Event {}

  /** A request that the router creates or renews the mappings of these ports. */
  public record Ask(List<Inside> ports) implements Event {}

  /**
   * The current result of port mapping.
   *
   * @param addresses the external addresses that the router forwards to this peer
   * @param how the protocol in use, such as {@code by UPnP}, or the reason why no port is mapped
   */
  public record Mapped(List<Multiaddr> addresses, String how) implements Event {}
}
