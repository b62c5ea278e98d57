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

/** An interface of the operating system for many sockets on few threads. */
public enum IoEngine {
  /** Linux, with the native library of Netty. */
  EPOLL,
  /** Everywhere. */
  NIO,
  /** Linux with a recent kernel that allows it, with the native library of Netty. */
  IO_URING;

  private static final ChannelOption<Integer> REUSE_PORT =
      new IntegerUnixChannelOption("SO_REUSEPORT", /* SOL_SOCKET */ 1, /* SO_REUSEPORT */ 15);

  private static final ChannelOption<Integer> LONGEST_RETRY =
      new IntegerUnixChannelOption("TCP_RTO_MAX_MS", /* IPPROTO_TCP */ 6, /* TCP_RTO_MAX_MS */ 44);

  private static final ChannelOption<Integer> FIRST_PROBE =
      new IntegerUnixChannelOption("TCP_KEEPIDLE", /* IPPROTO_TCP */ 6, /* TCP_KEEPIDLE */ 4);
  private static final ChannelOption<Integer> NEXT_PROBE =
      new IntegerUnixChannelOption("TCP_KEEPINTVL", /* IPPROTO_TCP */ 6, /* TCP_KEEPINTVL */ 5);
  private static final ChannelOption<Integer> SILENCE =
      new IntegerUnixChannelOption(
          "TCP_USER_TIMEOUT", /* IPPROTO_TCP */ 6, /* TCP_USER_TIMEOUT */ 18);
  private static final ChannelOption<Integer> TTL =
      new IntegerUnixChannelOption("IP_TTL", /* IPPROTO_IP */ 0, /* IP_TTL */ 2);
  private static final ChannelOption<Integer> LEAST_TTL =
      new IntegerUnixChannelOption("IP_MINTTL", /* IPPROTO_IP */ 0, /* IP_MINTTL */ 21);
  private static final int USUAL_TTL = -1;

  private static final int IPPROTO_IPV6 = 41;
  private static final int IPV6_V6ONLY = 26;

  /** The first that works on this machine; throws {@link IllegalStateException} if none does. */
  public static IoEngine firstAvailable(List<IoEngine> preferred) {
    StringBuilder causes = new StringBuilder();
    for (IoEngine engine : preferred) {
      Throwable cause = engine.unavailability();
      if (cause == null) {
        return engine;
      }
      causes.append(causes.isEmpty() ? "" : "; ").append(engine).append(": ").append(cause);
    }
    throw new IllegalStateException(
        "none of the engines " + preferred + " works here (" + causes + "); nio works everywhere");
  }

  /** Why it does not work on this machine, or null if it does. */
  public @Nullable Throwable unavailability() {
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

  /** As it stands in configuration: {@code epoll}, {@code nio} or {@code io_uring}. */
  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** Makes what its event loops run on. */
  public IoHandlerFactory ioHandlers() {
    return switch (this) {
      case EPOLL -> EpollIoHandler.newFactory();
      case NIO -> NioIoHandler.newFactory();
      case IO_URING -> IoUringIoHandler.newFactory();
    };
  }

  /** The class of TCP sockets. */
  public Class<? extends Channel> socketChannel() {
    return switch (this) {
      case EPOLL -> EpollSocketChannel.class;
      case NIO -> NioSocketChannel.class;
      case IO_URING -> IoUringSocketChannel.class;
    };
  }

  /** Makes TCP server sockets of one family. Those of {@link #IO_URING} take both. */
  public ChannelFactory<ServerChannel> serverChannels(SocketProtocolFamily family) {
    return switch (this) {
      case EPOLL -> () -> new EpollServerSocketChannel(family);
      case NIO -> () -> new NioServerSocketChannel(SelectorProvider.provider(), family);
      case IO_URING -> IoUringServerSocketChannel::new;
    };
  }

  /**
   * The option that keeps IPv4 away from a server socket of IPv6, so that another may listen at the
   * same port of IPv4; empty where such sockets always take both.
   */
  public Optional<ChannelOption<Integer>> ip6Only() {
    return this == EPOLL
        ? Optional.of(new IntegerUnixChannelOption("IPV6_V6ONLY", IPPROTO_IPV6, IPV6_V6ONLY))
        : Optional.empty();
  }

  /** Lets a socket that will be made bind a port that another of this process has. */
  public void sharePort(Bootstrap sockets) {
    sockets.option(ChannelOption.SO_REUSEADDR, true);
    if (this == NIO) {
      sockets.option(NioChannelOption.of(StandardSocketOptions.SO_REUSEPORT), true);
    } else {
      sockets.option(REUSE_PORT, 1);
    }
  }

  /** Lets others of this process bind the port that a socket has. */
  public void sharePort(Channel bound) {
    if (this == NIO) {
      bound.config().setOption(NioChannelOption.of(StandardSocketOptions.SO_REUSEPORT), true);
    } else {
      bound.config().setOption(REUSE_PORT, 1);
    }
  }

  /**
   * Has TCP send again every second what nobody has acknowledged, where the kernel can (Linux
   * 6.15). Else it waits twice as long each time, and finds a path that was away for ten seconds up
   * to ten seconds after it is back.
   */
  public void retryEverySecond(Channel connected) {
    if (this != NIO) {
      try {
        connected.config().setOption(LONGEST_RETRY, 1_000);
      } catch (ChannelException olderKernel) {
        return;
      }
    }
  }

  /**
   * Has the kernel end a connection whose other host takes and acknowledges nothing for so long.
   * The kernel of a process that stands still does, while its buffer has room. NIO has no such
   * option.
   */
  public void giveUpAfter(Channel connected, long silenceMs) {
    if (this != NIO) {
      connected.config().setOption(FIRST_PROBE, Math.clamp(silenceMs / 2_000, 1, Short.MAX_VALUE));
      connected.config().setOption(NEXT_PROBE, 1);
      connected.config().setOption(SILENCE, Math.clamp(silenceMs, 1, Integer.MAX_VALUE));
    }
  }

  /** Whether {@link #withHops} works: NIO has no such option, and io_uring sends too late. */
  public boolean limitsHops() {
    return this == EPOLL;
  }

  /**
   * Has the IPv4 packets that {@code send} causes die after so many hops.
   *
   * <p>The router at which one dies says so by ICMP, which would end a TCP connect. Linux ignores
   * that if the packet that it quotes has less time to live than the socket's minimum.
   */
  public void withHops(Channel socket, int hops, Runnable send) {
    socket.config().setOption(LEAST_TTL, 2);
    socket.config().setOption(TTL, hops);
    try {
      send.run();
    } finally {
      if (socket.isOpen()) {
        socket.config().setOption(TTL, USUAL_TTL);
      }
    }
  }

  /** Makes UDP sockets of one family. */
  public ChannelFactory<DatagramChannel> datagramChannels(SocketProtocolFamily family) {
    return switch (this) {
      case EPOLL -> () -> new EpollDatagramChannel(family);
      case NIO -> () -> new NioDatagramChannel(family);
      case IO_URING -> () -> new IoUringDatagramChannel(family);
    };
  }

  /** The class of UDP sockets. */
  public Class<? extends DatagramChannel> datagramChannel() {
    return switch (this) {
      case EPOLL -> EpollDatagramChannel.class;
      case NIO -> NioDatagramChannel.class;
      case IO_URING -> IoUringDatagramChannel.class;
    };
  }
}
