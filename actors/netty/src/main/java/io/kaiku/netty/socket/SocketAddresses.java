package io.kaiku.netty.socket;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.net.NameResolver;
import io.kaiku.kernel.net.TransportException;
import java.net.Inet4Address;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.SocketAddress;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/** Converts multiaddrs to IP socket addresses, for both TCP and UDP. */
public final class SocketAddresses {
  private SocketAddresses() {}

  /** Returns whether the components are an IP address or DNS name followed by a port. */
  public static boolean isHostAndPort(List<Component> parts, Protocol transport) {
    return of(parts, transport).isPresent()
        || (parts.size() == 2 && isName(parts.get(0)) && parts.get(1).protocol() == transport);
  }

  /**
   * Converts an IP address and port to a socket address. Returns empty for any other components.
   */
  public static Optional<SocketAddress> of(List<Component> parts, Protocol transport) {
    int at = parts.size() == 3 && parts.get(0).protocol() == Protocol.IP6ZONE ? 1 : 0;
    if (parts.size() != at + 2 || parts.get(at + 1).protocol() != transport) {
      return Optional.empty();
    }
    Component ip = parts.get(at);
    if (ip.protocol() != Protocol.IP6 && (ip.protocol() != Protocol.IP4 || at == 1)) {
      return Optional.empty();
    }
    Optional<InetAddress> host =
        at == 0 ? Optional.of(ip.ip()) : scoped(ip.ip(), parts.get(0).text());
    return host.map(found -> new InetSocketAddress(found, parts.get(at + 1).port()));
  }

  /** Converts a multiaddr to a socket address, resolving its DNS name if it has one. */
  public static CompletionStage<SocketAddress> resolve(
      Multiaddr address,
      NameResolver resolver,
      Function<Multiaddr, Optional<SocketAddress>> socketOf) {
    Optional<SocketAddress> known = socketOf.apply(address);
    if (known.isPresent()) {
      return CompletableFuture.completedFuture(known.get());
    }
    return resolver
        .resolve(address.withoutPeerId(), 1)
        .thenCompose(
            found ->
                socketOf
                    .apply(found.getFirst())
                    .<CompletionStage<SocketAddress>>map(CompletableFuture::completedFuture)
                    .orElseGet(
                        () ->
                            CompletableFuture.failedFuture(
                                new TransportException.Unsupported(found.getFirst()))));
  }

  /**
   * Returns the IP addresses at which a socket bound to {@code bound} is reachable: that address
   * or, for a wildcard, those of all interfaces that are up. Link-local addresses are omitted,
   * because they are meaningless without a zone.
   *
   * @param ip6Only whether a socket bound to {@code ::} accepts only IPv6
   */
  public static List<InetAddress> reachableIps(InetAddress bound, boolean ip6Only) {
    if (!bound.isAnyLocalAddress()) {
      return List.of(bound);
    }
    boolean onlyIp4 = bound instanceof Inet4Address;
    boolean onlyIp6 = !onlyIp4 && ip6Only;
    try {
      return NetworkInterface.networkInterfaces()
          .filter(SocketAddresses::isUp)
          .flatMap(NetworkInterface::inetAddresses)
          .filter(ip -> !ip.isLinkLocalAddress())
          .filter(ip -> ip instanceof Inet4Address ? !onlyIp6 : !onlyIp4)
          .distinct()
          .toList();
    } catch (SocketException e) {
      return List.of();
    }
  }

  private static boolean isName(Component part) {
    return part.protocol() == Protocol.DNS
        || part.protocol() == Protocol.DNS4
        || part.protocol() == Protocol.DNS6;
  }

  private static Optional<InetAddress> scoped(InetAddress ip, String zone) {
    try {
      NetworkInterface at = NetworkInterface.getByName(zone);
      return at == null
          ? Optional.empty()
          : Optional.of(Inet6Address.getByAddress(null, ip.getAddress(), at));
    } catch (SocketException | UnknownHostException e) {
      return Optional.empty();
    }
  }

  private static boolean isUp(NetworkInterface networkInterface) {
    try {
      return networkInterface.isUp();
    } catch (SocketException e) {
      return false;
    }
  }
}
