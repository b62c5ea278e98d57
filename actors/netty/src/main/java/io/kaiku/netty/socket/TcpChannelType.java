package io.kaiku.netty.socket;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.NameResolver;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.engine.IoEngine;
import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelOption;
import io.netty.channel.RecvByteBufAllocator;
import io.netty.channel.socket.SocketProtocolFamily;
import java.net.Inet6Address;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/**
 * TCP channels at {@code /ip4} and {@code /ip6} addresses. Listen addresses may also use {@code
 * /dns}.
 */
public final class TcpChannelType implements ChannelType {
  /** Initial and minimum size of the adaptive read buffer. */
  private static final int MIN_READ_BYTES = 2 * 1024;

  private static final long DEDICATED_TIMEOUT_MS = 600_000;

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
    return SocketAddresses.isHostAndPort(address.withoutPeerId().components(), Protocol.TCP);
  }

  @Override
  public Optional<SocketAddress> connectAddress(Multiaddr address) {
    return SocketAddresses.of(address.withoutPeerId().components(), Protocol.TCP);
  }

  @Override
  public boolean canCloseWhileConnecting() {
    return true;
  }

  @Override
  public CompletionStage<SocketAddress> bindAddress(Multiaddr address) {
    return SocketAddresses.resolve(address, resolver, this::connectAddress);
  }

  @Override
  public Multiaddr addressOf(SocketAddress socket) {
    InetSocketAddress inet = (InetSocketAddress) socket;
    return Multiaddr.of(inet.getAddress(), Protocol.TCP, inet.getPort());
  }

  @Override
  public List<Multiaddr> listenAddresses(SocketAddress bound) {
    InetSocketAddress inet = (InetSocketAddress) bound;
    return SocketAddresses.reachableIps(inet.getAddress(), engine.ip6OnlyOption().isPresent())
        .stream()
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
  public boolean isDirectTcp() {
    return true;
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

  /** A paused process soon fills such a socket, which is no reason to end it. */
  @Override
  public void onDedicated(Channel channel) {
    if (channel.isActive()) {
      engine.setUserTimeout(channel, DEDICATED_TIMEOUT_MS);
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
}
