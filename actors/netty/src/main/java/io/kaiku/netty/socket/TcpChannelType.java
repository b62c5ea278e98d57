package io.kaiku.netty.socket;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.NameResolver;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.engine.IoEngine;
import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelOption;
import io.netty.channel.RecvByteBufAllocator;
import io.netty.channel.socket.SocketProtocolFamily;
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

/**
 * TCP channels at {@code /ip4} and {@code /ip6} addresses. Listen addresses may also use {@code
 * /dns}.
 */
public final class TcpChannelType implements ChannelType {
  /** Initial and minimum size of the adaptive read buffer. */
  private static final int MIN_READ_BYTES = 2 * 1024;

  private final IoEngine engine;
  private final NettyConfig config;
  private final NameResolver resolver;

  /**
   * Creates the type for an I/O engine.
   *
   * @param resolver resolves DNS names in listen addresses
   */
  public TcpChannelType(IoEngine engine, NettyConfig config, NameResolver resolver) {
    this.engine = engine;
    this.config = config;
    this.resolver = resolver;
  }

  @Override
  public String name() {
    return "tcp";
  }

  @Override
  public boolean listens(Multiaddr address) {
    return isSocket(address.withoutPeerId().components(), Protocol.TCP);
  }

  /** Returns whether the components are an IP address or DNS name followed by a port. */
  static boolean isSocket(List<Component> parts, Protocol transport) {
    return socketAddress(parts, transport).isPresent()
        || (parts.size() == 2 && isName(parts.get(0)) && parts.get(1).protocol() == transport);
  }

  @Override
  public Optional<SocketAddress> connectAddress(Multiaddr address) {
    return socketAddress(address.withoutPeerId().components(), Protocol.TCP);
  }

  /**
   * Converts an IP address and port to a socket address. Returns empty for any other components.
   */
  static Optional<SocketAddress> socketAddress(List<Component> parts, Protocol transport) {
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

  @Override
  public boolean canCloseWhileConnecting() {
    return true;
  }

  @Override
  public CompletionStage<SocketAddress> bindAddress(Multiaddr address) {
    return resolved(address, resolver, this::connectAddress);
  }

  /** Converts a multiaddr to a socket address, resolving its DNS name if it has one. */
  static CompletionStage<SocketAddress> resolved(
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

  @Override
  public Multiaddr addressOf(SocketAddress socket) {
    InetSocketAddress inet = (InetSocketAddress) socket;
    return Multiaddr.of(inet.getAddress(), Protocol.TCP, inet.getPort());
  }

  @Override
  public List<Multiaddr> listenAddresses(SocketAddress bound) {
    InetSocketAddress inet = (InetSocketAddress) bound;
    return reachable(inet.getAddress(), engine.ip6OnlyOption().isPresent()).stream()
        .map(ip -> Multiaddr.of(ip, Protocol.TCP, inet.getPort()))
        .toList();
  }

  @Override
  public void configure(Bootstrap bootstrap, Dial dial) {
    if (dial.fromPort() > 0) {
      bootstrap.localAddress(dial.fromPort());
      engine.reusePort(bootstrap);
    }
    bootstrap
        .channel(engine.socketChannel())
        .option(ChannelOption.TCP_NODELAY, true)
        .option(ChannelOption.SO_KEEPALIVE, true)
        .option(ChannelOption.RECVBUF_ALLOCATOR, readAllocator())
        .option(ChannelOption.WRITE_BUFFER_WATER_MARK, config.sockets().waterMark())
        .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, (int) config.timeouts().connectMs());
  }

  @Override
  public void configure(ServerBootstrap bootstrap, SocketAddress socketAddress) {
    boolean ip6 = ((InetSocketAddress) socketAddress).getAddress() instanceof Inet6Address;
    if (ip6) {
      engine.ip6OnlyOption().ifPresent(only -> bootstrap.option(only, 1));
    }
    bootstrap
        .channelFactory(
            engine.serverChannels(ip6 ? SocketProtocolFamily.INET6 : SocketProtocolFamily.INET))
        .option(ChannelOption.SO_REUSEADDR, true)
        .option(ChannelOption.SO_BACKLOG, config.sockets().backlog())
        .childOption(ChannelOption.TCP_NODELAY, true)
        .childOption(ChannelOption.SO_KEEPALIVE, true)
        .childOption(ChannelOption.RECVBUF_ALLOCATOR, readAllocator())
        .childOption(ChannelOption.WRITE_BUFFER_WATER_MARK, config.sockets().waterMark());
  }

  @Override
  public boolean limitsHops() {
    return engine.supportsTtl();
  }

  @Override
  public void connect(Channel channel, Dial dial, Runnable connect) {
    if (dial.hops() > 0 && limitsHops()) {
      engine.withTtl(channel, dial.hops(), connect);
    } else {
      connect.run();
    }
  }

  @Override
  public void onConnected(Channel channel) {
    engine.capRetransmissionTimeout(channel);
    // On private networks the ping timeout is long, to tolerate paused processes. A dead host or
    // link can be detected sooner, by the kernel.
    if (channel.isActive()
        && channel.remoteAddress() instanceof InetSocketAddress remote
        && addressOf(remote).scope() == AddressScope.PRIVATE) {
      engine.setUserTimeout(channel, config.timeouts().keepAliveMs() / 2);
    }
  }

  /**
   * Allows dials to use the listening port, as hole punching requires. This is done only after
   * binding; otherwise two processes could listen on the same port without an error.
   */
  @Override
  public void onBound(Channel listening) {
    engine.reusePort(listening);
  }

  private RecvByteBufAllocator readAllocator() {
    return new AdaptiveRecvByteBufAllocator(
        MIN_READ_BYTES, MIN_READ_BYTES, config.sockets().maxReadBytes());
  }

  static boolean isName(Component part) {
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

  /**
   * Returns the IP addresses at which a socket bound to {@code bound} is reachable: that address
   * or, for a wildcard, those of all interfaces that are up. Link-local addresses are omitted,
   * because they are meaningless without a zone.
   *
   * @param ip6Only whether a socket bound to {@code ::} accepts only IPv6
   */
  static List<InetAddress> reachable(InetAddress bound, boolean ip6Only) {
    if (!bound.isAnyLocalAddress()) {
      return List.of(bound);
    }
    boolean onlyIp4 = bound instanceof Inet4Address;
    boolean onlyIp6 = !onlyIp4 && ip6Only;
    try {
      return NetworkInterface.networkInterfaces()
          .filter(TcpChannelType::isUp)
          .flatMap(NetworkInterface::inetAddresses)
          .filter(ip -> !ip.isLinkLocalAddress())
          .filter(ip -> ip instanceof Inet4Address ? !onlyIp6 : !onlyIp4)
          .distinct()
          .toList();
    } catch (SocketException e) {
      return List.of();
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
