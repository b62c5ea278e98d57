package io.kaiku.netty.engine;

import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelException;
import io.netty.channel.ChannelFactory;
import io.netty.channel.ChannelOption;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.ServerChannel;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollDatagramChannel;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.DatagramChannel;
import io.netty.channel.socket.SocketProtocolFamily;
import io.netty.channel.socket.nio.NioChannelOption;
import io.netty.channel.socket.nio.NioDatagramChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.channel.unix.IntegerUnixChannelOption;
import io.netty.channel.uring.IoUring;
import io.netty.channel.uring.IoUringDatagramChannel;
import io.netty.channel.uring.IoUringIoHandler;
import io.netty.channel.uring.IoUringServerSocketChannel;
import io.netty.channel.uring.IoUringSocketChannel;
import java.net.StandardSocketOptions;
import java.nio.channels.spi.SelectorProvider;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * An I/O multiplexing mechanism of the operating system, with its Netty channels and socket
 * options.
 */
public enum IoEngine {
  /** Linux epoll. Requires Netty's native library. */
  EPOLL,
  /** Java NIO, available on every platform. */
  NIO,
  /** Linux io_uring. Requires Netty's native library, and a recent kernel that permits io_uring. */
  IO_URING;

  private static final ChannelOption<Integer> SO_REUSEPORT =
      new IntegerUnixChannelOption("SO_REUSEPORT", /* SOL_SOCKET */ 1, 15);

  private static final ChannelOption<Integer> TCP_RTO_MAX_MS =
      new IntegerUnixChannelOption("TCP_RTO_MAX_MS", /* IPPROTO_TCP */ 6, 44);

  private static final ChannelOption<Integer> TCP_KEEPIDLE =
      new IntegerUnixChannelOption("TCP_KEEPIDLE", /* IPPROTO_TCP */ 6, 4);
  private static final ChannelOption<Integer> TCP_KEEPINTVL =
      new IntegerUnixChannelOption("TCP_KEEPINTVL", /* IPPROTO_TCP */ 6, 5);
  private static final ChannelOption<Integer> TCP_USER_TIMEOUT =
      new IntegerUnixChannelOption("TCP_USER_TIMEOUT", /* IPPROTO_TCP */ 6, 18);
  private static final ChannelOption<Integer> IP_TTL =
      new IntegerUnixChannelOption("IP_TTL", /* IPPROTO_IP */ 0, 2);
  private static final ChannelOption<Integer> IP_MINTTL =
      new IntegerUnixChannelOption("IP_MINTTL", /* IPPROTO_IP */ 0, 21);
  private static final int DEFAULT_TTL = -1;

  private static final int IPPROTO_IPV6 = 41;
  private static final int IPV6_V6ONLY = 26;

  /**
   * Returns the first available engine, or throws {@link IllegalStateException} if there is none.
   */
  public static IoEngine firstAvailable(List<IoEngine> preferred) {
    StringBuilder causes = new StringBuilder();
    for (IoEngine engine : preferred) {
      Throwable cause = engine.unavailabilityCause();
      if (cause == null) {
        return engine;
      }
      causes.append(causes.isEmpty() ? "" : "; ").append(engine).append(": ").append(cause);
    }
    throw new IllegalStateException(
        "none of the engines "
            + preferred
            + " is available ("
            + causes
            + "); nio works everywhere");
  }

  /** Returns why this engine is unavailable on this host, or null if it is available. */
  public @Nullable Throwable unavailabilityCause() {
    return switch (this) {
      case EPOLL -> Epoll.unavailabilityCause();
      case NIO -> null;
      case IO_URING -> ioUringUnavailability();
    };
  }

  private static @Nullable Throwable ioUringUnavailability() {
    try {
      return IoUring.unavailabilityCause();
    } catch (NoClassDefFoundError absent) {
      return new IllegalStateException(
          "add the dependency io.netty:netty-transport-native-io_uring", absent);
    }
  }

  /** Returns the name used in settings: {@code epoll}, {@code nio} or {@code io_uring}. */
  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** Returns the I/O handler factory for event loops of this engine. */
  public IoHandlerFactory ioHandlers() {
    return switch (this) {
      case EPOLL -> EpollIoHandler.newFactory();
      case NIO -> NioIoHandler.newFactory();
      case IO_URING -> IoUringIoHandler.newFactory();
    };
  }

  /** Returns the TCP channel class. */
  public Class<? extends Channel> socketChannel() {
    return switch (this) {
      case EPOLL -> EpollSocketChannel.class;
      case NIO -> NioSocketChannel.class;
      case IO_URING -> IoUringSocketChannel.class;
    };
  }

  /**
   * Returns a factory for TCP server channels of one address family. With {@link #IO_URING} they
   * always accept both families.
   */
  public ChannelFactory<ServerChannel> serverChannels(SocketProtocolFamily family) {
    return switch (this) {
      case EPOLL -> () -> new EpollServerSocketChannel(family);
      case NIO -> () -> new NioServerSocketChannel(SelectorProvider.provider(), family);
      case IO_URING -> IoUringServerSocketChannel::new;
    };
  }

  /**
   * Returns the IPV6_V6ONLY option, which lets separate IPv4 and IPv6 sockets bind the same port.
   * Empty if this engine's IPv6 sockets are always dual-stack.
   */
  public Optional<ChannelOption<Integer>> ip6OnlyOption() {
    return this == EPOLL
        ? Optional.of(new IntegerUnixChannelOption("IPV6_V6ONLY", IPPROTO_IPV6, IPV6_V6ONLY))
        : Optional.empty();
  }

  /** Allows the bootstrap's sockets to bind a port that this process already uses. */
  public void reusePort(Bootstrap bootstrap) {
    bootstrap.option(ChannelOption.SO_REUSEADDR, true);
    if (this == NIO) {
      bootstrap.option(NioChannelOption.of(StandardSocketOptions.SO_REUSEPORT), true);
    } else {
      bootstrap.option(SO_REUSEPORT, 1);
    }
  }

  /** Allows other sockets to bind the port of this bound channel. */
  public void reusePort(Channel bound) {
    if (this == NIO) {
      bound.config().setOption(NioChannelOption.of(StandardSocketOptions.SO_REUSEPORT), true);
    } else {
      bound.config().setOption(SO_REUSEPORT, 1);
    }
  }

  /**
   * Caps TCP's retransmission timeout at one second, if the kernel supports it (Linux 6.15). With
   * the default exponential back-off, recovery from a ten-second outage can take ten more seconds.
   */
  public void capRetransmissionTimeout(Channel connected) {
    if (this != NIO) {
      try {
        connected.config().setOption(TCP_RTO_MAX_MS, 1_000);
      } catch (ChannelException olderKernel) {
        return;
      }
    }
  }

  /**
   * Makes the kernel close the connection if the remote host accepts and acknowledges nothing for
   * the given time. A paused remote process does not trigger this while its kernel's buffer has
   * room. Has no effect with NIO.
   */
  public void setUserTimeout(Channel connected, long timeoutMs) {
    if (this != NIO) {
      connected.config().setOption(TCP_KEEPIDLE, Math.clamp(timeoutMs / 2_000, 1, Short.MAX_VALUE));
      connected.config().setOption(TCP_KEEPINTVL, 1);
      connected.config().setOption(TCP_USER_TIMEOUT, Math.clamp(timeoutMs, 1, Integer.MAX_VALUE));
    }
  }

  /**
   * Returns whether {@link #withTtl} works. NIO has no TTL option, and io_uring sends only after
   * the option has been restored.
   */
  public boolean supportsTtl() {
    return this == EPOLL;
  }

  /**
   * Runs {@code send} with a temporary TTL for the IPv4 packets of a socket.
   *
   * <p>The router at which a packet expires replies with an ICMP error, which would abort a TCP
   * connect. Linux ignores that error if the TTL of the quoted packet is below the socket's
   * IP_MINTTL.
   */
  public void withTtl(Channel socket, int ttl, Runnable send) {
    socket.config().setOption(IP_MINTTL, 2);
    socket.config().setOption(IP_TTL, ttl);
    try {
      send.run();
    } finally {
      if (socket.isOpen()) {
        socket.config().setOption(IP_TTL, DEFAULT_TTL);
      }
    }
  }

  /** Returns a factory for UDP channels of one address family. */
  public ChannelFactory<DatagramChannel> datagramChannels(SocketProtocolFamily family) {
    return switch (this) {
      case EPOLL -> () -> new EpollDatagramChannel(family);
      case NIO -> () -> new NioDatagramChannel(family);
      case IO_URING -> () -> new IoUringDatagramChannel(family);
    };
  }

  /** Returns the UDP channel class. */
  public Class<? extends DatagramChannel> datagramChannel() {
    return switch (this) {
      case EPOLL -> EpollDatagramChannel.class;
      case NIO -> NioDatagramChannel.class;
      case IO_URING -> IoUringDatagramChannel.class;
    };
  }
}
