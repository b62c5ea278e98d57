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

/** TCP at {@code /ip4}, {@code /ip6}, and for listening also {@code /dns}. */
public final class TcpChannelType implements ChannelType {
  /** What reads begin with and fall back to when little arrives. */
  private static final int SMALL_READ = 2 * 1024;

  private final IoEngine engine;
  private final NettyConfig config;
  private final NameResolver names;

  /**
   * TCP on the sockets of an engine.
   *
   * @param names for listening at names
   */
  public TcpChannelType(IoEngine engine, NettyConfig config, NameResolver names) {
    this.engine = engine;
    this.config = config;
    this.names = names;
  }

  @Override
  public String name() {
    return "tcp";
  }

  @Override
  public boolean listens(Multiaddr address) {
    return isSocket(address.withoutPeerId().components(), Protocol.TCP);
  }

  /** Whether these components are a port of an IP address or a name. */
  static boolean isSocket(List<Component> parts, Protocol transport) {
    return socketAddress(parts, transport).isPresent()
        || (parts.size() == 2 && isName(parts.get(0)) && parts.get(1).protocol() == transport);
  }

  @Override
  public Optional<SocketAddress> connectAddress(Multiaddr address) {
    return socketAddress(address.withoutPeerId().components(), Protocol.TCP);
  }

  /** The socket of an IP address and a port; empty if these components are something else. */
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
  public boolean abandonsConnects() {
    return true;
  }

  @Override
  public CompletionStage<SocketAddress> bindAddress(Multiaddr address) {
    return resolved(address, names, this::connectAddress);
  }

  /** The socket of an address that may have a name, which is looked up. */
  static CompletionStage<SocketAddress> resolved(
      Multiaddr address,
      NameResolver names,
      Function<Multiaddr, Optional<SocketAddress>> socketOf) {
    Optional<SocketAddress> known = socketOf.apply(address);
    if (known.isPresent()) {
      return CompletableFuture.completedFuture(known.get());
    }
    return names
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
  public List<Multiaddr> dialable(SocketAddress bound) {
    InetSocketAddress inet = (InetSocketAddress) bound;
    return reachable(inet.getAddress(), engine.ip6Only().isPresent()).stream()
        .map(ip -> Multiaddr.of(ip, Protocol.TCP, inet.getPort()))
        .toList();
  }

  @Override
  public void configure(Bootstrap bootstrap, Dial dial) {
    if (dial.fromPort() > 0) {
      bootstrap.localAddress(dial.fromPort());
      engine.sharePort(bootstrap);
    }
    bootstrap
        .channel(engine.socketChannel())
        .option(ChannelOption.TCP_NODELAY, true)
        .option(ChannelOption.SO_KEEPALIVE, true)
        .option(ChannelOption.RECVBUF_ALLOCATOR, reads())
        .option(ChannelOption.WRITE_BUFFER_WATER_MARK, config.sockets().waterMark())
        .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, (int) config.timeouts().connectMs());
  }

  @Override
  public void configure(ServerBootstrap bootstrap, SocketAddress where) {
    boolean ip6 = ((InetSocketAddress) where).getAddress() instanceof Inet6Address;
    if (ip6) {
      engine.ip6Only().ifPresent(only -> bootstrap.option(only, 1));
    }
    bootstrap
        .channelFactory(
            engine.serverChannels(ip6 ? SocketProtocolFamily.INET6 : SocketProtocolFamily.INET))
        .option(ChannelOption.SO_REUSEADDR, true)
        .option(ChannelOption.SO_BACKLOG, config.sockets().backlog())
        .childOption(ChannelOption.TCP_NODELAY, true)
        .childOption(ChannelOption.SO_KEEPALIVE, true)
        .childOption(ChannelOption.RECVBUF_ALLOCATOR, reads())
        .childOption(ChannelOption.WRITE_BUFFER_WATER_MARK, config.sockets().waterMark());
  }

  @Override
  public boolean limitsHops() {
    return engine.limitsHops();
  }

  @Override
  public void connect(Channel channel, Dial dial, Runnable connect) {
    if (dial.hops() > 0 && limitsHops()) {
      engine.withHops(channel, dial.hops(), connect);
    } else {
      connect.run();
    }
  }

  @Override
  public void connected(Channel channel) {
    engine.retryEverySecond(channel);
    // Pings are patient in private networks, for processes pause; a pulled cable need not wait.
    if (channel.isActive()
        && channel.remoteAddress() instanceof InetSocketAddress remote
        && addressOf(remote).scope() == AddressScope.PRIVATE) {
      engine.giveUpAfter(channel, config.timeouts().keepAliveMs() / 2);
    }
  }

  /**
   * From now on dials may come from the same port, as hole punching needs it. Not before: then two
   * processes could listen there, and neither would be told.
   */
  @Override
  public void bound(Channel listening) {
    engine.sharePort(listening);
  }

  private RecvByteBufAllocator reads() {
    return new AdaptiveRecvByteBufAllocator(
        SMALL_READ, SMALL_READ, config.sockets().maxReadBytes());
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
   * An address by which a socket that is bound to {@code bound} can be reached: itself, or if it is
   * unspecified those of all interfaces that are up. Link-local addresses are left out, because
   * they mean nothing without a zone.
   *
   * @param ip6Only whether a socket that is bound to {@code ::} takes no IPv4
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

  private static boolean isUp(NetworkInterface one) {
    try {
      return one.isUp();
    } catch (SocketException e) {
      return false;
    }
  }
}
