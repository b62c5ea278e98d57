package io.kaiku.netty.socket;

import io.kaiku.kernel.addr.BrowserAddresses;
import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.NameResolver;
import io.kaiku.kernel.net.StunPorts;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.connection.QuicApplication;
import io.kaiku.netty.engine.ChannelOperations;
import io.kaiku.netty.engine.IoEngine;
import io.netty.bootstrap.Bootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.FixedRecvByteBufAllocator;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.epoll.EpollChannelOption;
import io.netty.channel.epoll.EpollDatagramChannel;
import io.netty.channel.socket.DatagramChannelConfig;
import io.netty.channel.socket.DatagramPacket;
import io.netty.channel.socket.SocketProtocolFamily;
import io.netty.channel.unix.SegmentedDatagramPacket;
import io.netty.handler.codec.quic.SegmentedDatagramPacketAllocator;
import java.io.IOException;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.channels.DatagramChannel;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

/**
 * A transport over QUIC version 1, for one {@link QuicApplication}. Dials use a listening port if a
 * suitable one exists; otherwise each dial gets its own port.
 */
public final class QuicTransport extends AbstractQuicTransport {
  private static final int GSO_SEGMENTS = 40;

  /** Datagrams read in one loop, so that they are acknowledged together and not one by one. */
  private static final int MAX_DATAGRAMS_PER_READ = 16;

  /**
   * The write buffer water marks. They are far above the codec's flush threshold, because the codec
   * sends tiny batches once the high water mark is reached.
   */
  private static final WriteBufferWaterMark WRITE_WATER_MARK =
      new WriteBufferWaterMark(512 << 10, 1 << 20);

  private static final int SOCKET_BUFFER = 4 << 20;

  private final IoEngine engine;
  private final EventLoopGroup loops;

  private final NameResolver resolver;

  private final List<BoundEndpoint> listening = new CopyOnWriteArrayList<>();
  private final StunDemultiplexer stun;

  private record BoundEndpoint(QuicEndpoint socket, Channel channel, InetSocketAddress address) {}

  /** Creates the transport of one peer. */
  public QuicTransport(TransportEnvironment environment, QuicApplication application) {
    super(environment, application);
    this.engine = environment.engine();
    this.loops = environment.loops();

    this.resolver = environment.resolver();

    this.stun = new StunDemultiplexer(engine, this::addressOf);
  }

  @Override
  public String name() {
    return application.name();
  }

  @Override
  public boolean listens(Multiaddr address) {
    return SocketAddresses.isHostAndPort(withoutSuffix(address), Protocol.UDP);
  }

  @Override
  public boolean limitsHops() {
    return application.dials() && engine.supportsTtl();
  }

  @Override
  public Optional<StunPorts> stunPorts() {
    return application.dials() ? Optional.of(stun) : Optional.empty();
  }

  @Override
  Optional<SocketAddress> connectAddress(Multiaddr address) {
    return application.dials() ? socketAddress(address) : Optional.empty();
  }

  private Optional<SocketAddress> socketAddress(Multiaddr address) {
    return SocketAddresses.of(withoutSuffix(address), Protocol.UDP);
  }

  @Override
  CompletionStage<SocketAddress> bindAddress(Multiaddr address) {
    return SocketAddresses.resolve(address, resolver, this::socketAddress);
  }

  @Override
  AbstractDial newDial(Dial dial) {
    return new PortDial(dial);
  }

  @Override
  SegmentedDatagramPacketAllocator segmentAllocator() {
    if (engine != IoEngine.EPOLL || !EpollDatagramChannel.isSegmentedDatagramPacketSupported()) {
      return SegmentedDatagramPacketAllocator.NONE;
    }
    // Netty's own allocator fails on the module path, where its module cannot read the packet's.
    return new SegmentedDatagramPacketAllocator() {
      @Override
      public int maxNumSegments() {
        return GSO_SEGMENTS;
      }

      @Override
      public DatagramPacket newPacket(ByteBuf buffer, int segmentSize, InetSocketAddress remote) {
        return new SegmentedDatagramPacket(buffer, segmentSize, remote);
      }
    };
  }

  @Override
  List<Multiaddr> listenAddresses(InetSocketAddress bound) {
    Multiaddr hashes = application.certificateHashes();
    return SocketAddresses.reachableIps(bound.getAddress(), engine.ip6OnlyOption().isPresent())
        .stream()
        .map(ip -> addressOf(new InetSocketAddress(ip, bound.getPort())).encapsulate(hashes))
        .toList();
  }

  @Override
  Multiaddr addressOf(InetSocketAddress socket) {
    return Multiaddr.of(socket.getAddress(), Protocol.UDP, socket.getPort())
        .encapsulate(application.suffix());
  }

  /** Returns whether a socket bound to {@code bound} can send to {@code to}. */
  static boolean canReach(InetSocketAddress bound, InetSocketAddress to) {
    InetAddress from = bound.getAddress();
    return (from instanceof Inet6Address) == (to.getAddress() instanceof Inet6Address)
        && (from.isAnyLocalAddress()
            || from.isLoopbackAddress() == to.getAddress().isLoopbackAddress());
  }

  /** Returns the source address of packets to a peer, even if the socket has a wildcard address. */
  public static InetSocketAddress sourceAddress(InetSocketAddress peer, InetSocketAddress bound) {
    if (!bound.getAddress().isAnyLocalAddress()) {
      return bound;
    }
    try (DatagramChannel probe = DatagramChannel.open()) {
      probe.connect(peer);
      InetAddress source = ((InetSocketAddress) probe.getLocalAddress()).getAddress();
      return new InetSocketAddress(source, bound.getPort());
    } catch (IOException unreachable) {
      return bound;
    }
  }

  private void warnIfBufferIsSmall(Channel socket) {
    int actual = ((DatagramChannelConfig) socket.config()).getReceiveBufferSize();
    if (actual < SOCKET_BUFFER) {
      contextOf(socket.eventLoop())
          .observer()
          .onWarning(
              "QUIC loses packets at high rates, because UDP socket buffers are limited to "
                  + actual / 1024
                  + " KiB: "
                  + bufferRemedy());
    }
  }

  private static String bufferRemedy() {
    return "Linux".equals(System.getProperty("os.name"))
        ? "sysctl -w net.core.rmem_max=" + SOCKET_BUFFER + " net.core.wmem_max=" + SOCKET_BUFFER
        : "raise the limit for UDP socket buffers to " + SOCKET_BUFFER + " bytes";
  }

  @Override
  void listen(
      Multiaddr address,
      SocketAddress socketAddress,
      Inbound inbound,
      CompletableFuture<Listener> result) {
    Throwable unavailable = unavailabilityCause();
    if (unavailable != null) {
      result.completeExceptionally(new TransportException.ListenFailed(address, unavailable));
      return;
    }
    EventLoop loop = loops.next();
    QuicEndpoint socket = newEndpoint(loop, true);
    ChannelFuture bound =
        bootstrap((InetSocketAddress) socketAddress, loop).handler(socket).bind(socketAddress);
    Consumer<Throwable> failed =
        cause -> result.completeExceptionally(new TransportException.ListenFailed(address, cause));
    bound.addListener(
        done -> {
          if (bound.isSuccess()) {
            guarded(
                () -> result.complete(accept(socket, bound.channel(), inbound)),
                failed.andThen(cause -> ChannelOperations.close(bound.channel())));
          } else {
            failed.accept(bound.cause());
          }
        });
  }

  /** Starts to accept connections on a bound channel. */
  private Listener accept(QuicEndpoint socket, Channel channel, Inbound inbound) {
    if (application.dials()) {
      channel.pipeline().addFirst(stun);
    }
    warnIfBufferIsSmall(channel);
    BoundEndpoint entry =
        new BoundEndpoint(socket, channel, (InetSocketAddress) channel.localAddress());
    Listener listener = socket.listen(inbound);
    listening.add(entry);
    channel.closeFuture().addListener(closed -> listening.remove(entry));
    channels().add(channel, () -> listener.close());
    return listener;
  }

  private Bootstrap bootstrap(InetSocketAddress socketAddress, EventLoop loop) {
    SocketProtocolFamily family =
        socketAddress.getAddress() instanceof Inet6Address
            ? SocketProtocolFamily.INET6
            : SocketProtocolFamily.INET;
    Bootstrap bootstrap = new Bootstrap();
    if (family == SocketProtocolFamily.INET6) {
      engine.ip6OnlyOption().ifPresent(only -> bootstrap.option(only, 1));
    }
    if (engine == IoEngine.EPOLL) {
      bootstrap.option(EpollChannelOption.UDP_GRO, true);
    }
    return bootstrap
        .group(loop)
        .channelFactory(engine.datagramChannels(family))
        .option(ChannelOption.SO_RCVBUF, SOCKET_BUFFER)
        .option(ChannelOption.SO_SNDBUF, SOCKET_BUFFER)
        .option(ChannelOption.WRITE_BUFFER_WATER_MARK, WRITE_WATER_MARK)
        .option(
            ChannelOption.RECVBUF_ALLOCATOR,
            new FixedRecvByteBufAllocator(64 * 1024).maxMessagesPerRead(MAX_DATAGRAMS_PER_READ))
        .disableResolver();
  }

  /**
   * Returns the components before the application's suffix, or an empty list if the address does
   * not end with it. WebTransport's certificate hashes are ignored.
   */
  private List<Component> withoutSuffix(Multiaddr address) {
    List<Component> parts = address.withoutPeerId().components();
    List<Component> suffix = application.suffix().components();
    int end = parts.size();
    while (end > 0
        && BrowserAddresses.contains(address)
        && parts.get(end - 1).protocol() == Protocol.CERTHASH) {
      end--;
    }
    int start = end - suffix.size();
    return start > 0 && parts.subList(start, end).equals(suffix)
        ? parts.subList(0, start)
        : List.of();
  }

  private final class PortDial extends QuicDial {
    PortDial(Dial dial) {
      super(dial);
    }

    @Override
    void start(SocketAddress socketAddress) {
      InetSocketAddress to = (InetSocketAddress) socketAddress;
      Throwable unavailable = unavailabilityCause();
      if (unavailable != null) {
        onFailure(new TransportException.Refused(dial.address(), unavailable));
        return;
      }
      for (BoundEndpoint entry : listening) {
        boolean wanted =
            dial.fromPort() == Dial.ANY_PORT || dial.fromPort() == entry.address.getPort();
        if (wanted && canReach(entry.address, to)) {
          loop = entry.channel.eventLoop();
          onLoop(() -> startHandshake(entry.socket, to));
          return;
        }
      }
      EventLoop chosen = loops.next();
      loop = chosen;
      onLoop(() -> connect(chosen, to));
    }

    /** Dials from a new connected socket, which learns immediately if the remote port is closed. */
    private void connect(EventLoop eventLoop, InetSocketAddress to) {
      if (result.isDone()) {
        return;
      }
      QuicEndpoint socket = newEndpoint(eventLoop, false);
      Bootstrap bootstrap = bootstrap(to, eventLoop).handler(socket);
      ChannelFuture connected =
          dial.fromPort() <= 0
              ? bootstrap.connect(to)
              : bootstrap.connect(to, new InetSocketAddress(dial.fromPort()));
      channels()
          .add(connected.channel(), () -> abort(new TransportException.TransportClosed(name())));
      connected.addListener(
          done -> {
            if (connected.isSuccess()) {
              onLoop(() -> startHandshake(socket, to));
              socket.closeIfUnused(); // in case the dial has already ended
            } else {
              channels().remove(connected.channel());
              onFailure(new TransportException.Refused(dial.address(), connected.cause()));
            }
          });
    }
  }
}
