package io.kaiku.netty.socket;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.NameResolver;
import io.kaiku.kernel.net.StunPorts;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.config.NettyConfig.TimeoutConfig;
import io.kaiku.netty.connection.EventLoopContext;
import io.kaiku.netty.connection.QuicHandshake;
import io.kaiku.netty.connection.QuicInternals;
import io.kaiku.netty.connection.QuicTls;
import io.kaiku.netty.engine.Channels;
import io.kaiku.netty.engine.IoEngine;
import io.kaiku.netty.engine.NativeLibrary;
import io.kaiku.netty.engine.NettyVersion;
import io.kaiku.wire.yamux.YamuxConfig;
import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.FixedRecvByteBufAllocator;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.epoll.EpollChannelOption;
import io.netty.channel.socket.DatagramChannelConfig;
import io.netty.channel.socket.SocketProtocolFamily;
import io.netty.handler.codec.quic.EpollQuicUtils;
import io.netty.handler.codec.quic.FlushStrategy;
import io.netty.handler.codec.quic.Quic;
import io.netty.handler.codec.quic.QuicCodecBuilder;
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
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * QUIC version 1 at {@code /ip4/…/udp/…/quic-v1} (libp2p specs: quic). What listens also dials from
 * its port; otherwise each dial has a port of its own.
 */
public final class QuicTransport extends AbstractTransport {
  private static final Multiaddr QUIC = Multiaddr.of("/quic-v1");

  /** A connection without a packet for so long is over, whatever the muxer thinks of it. */
  private static final long IDLE_SECONDS = 30;

  /** What may be under way on all streams of a new connection; the codec lets it grow. */
  private static final long CONNECTION_WINDOW = 1 << 20;

  /** Datagrams that wait in the codec for the network, or for us; beyond it they are dropped. */
  private static final int WAITING_DATAGRAMS = 256;

  private static final int SEGMENTS = 40;

  /** What has arrived is acknowledged together, and not one segmented datagram after the other. */
  private static final int READS_A_TURN = 16;

  /** Far above what the codec flushes at, for at the high mark it sends what little it has. */
  private static final WriteBufferWaterMark UNSENT = new WriteBufferWaterMark(512 << 10, 1 << 20);

  private static final int SOCKET_BUFFER = 4 << 20;

  private final IoEngine engine;
  private final EventLoopGroup loops;
  private final NettyConfig config;
  private final NameResolver names;
  private final Supplier<QuicTls> newTls;
  private final List<Bound> listening = new CopyOnWriteArrayList<>();
  private final StunDemultiplexer stun;
  private @Nullable QuicTls tls;

  private record Bound(QuicEndpoint socket, Channel channel, InetSocketAddress address) {}

  /**
   * A transport of one peer.
   *
   * @param newContext makes what the peer's connections share on one event loop
   * @param newTls makes the peer's handshakes, when they are needed
   */
  public QuicTransport(
      IoEngine engine,
      EventLoopGroup loops,
      NettyConfig config,
      NameResolver names,
      Supplier<EventLoopContext> newContext,
      Supplier<QuicTls> newTls) {
    super(newContext);
    this.engine = engine;
    this.loops = loops;
    this.config = config;
    this.names = names;
    this.newTls = newTls;
    this.stun = new StunDemultiplexer(engine);
  }

  @Override
  public String name() {
    return "quic";
  }

  @Override
  public boolean listens(Multiaddr address) {
    return TcpChannelType.isSocket(withoutQuic(address), Protocol.UDP);
  }

  @Override
  public boolean limitsHops() {
    return engine.limitsHops();
  }

  @Override
  public Optional<StunPorts> stunPorts() {
    return Optional.of(stun);
  }

  @Override
  Optional<SocketAddress> connectAddress(Multiaddr address) {
    return TcpChannelType.socketAddress(withoutQuic(address), Protocol.UDP);
  }

  @Override
  CompletionStage<SocketAddress> bindAddress(Multiaddr address) {
    return TcpChannelType.resolved(address, names, this::connectAddress);
  }

  @Override
  Dialing dialing(Dial dial) {
    return new QuicDialing(dial);
  }

  // What its sockets need of it.

  TimeoutConfig deadlines() {
    return config.timeouts();
  }

  /** Sets what both codecs of a socket have in common. */
  <B extends QuicCodecBuilder<B>> B configure(B codec) {
    return codec
        .maxIdleTimeout(IDLE_SECONDS, TimeUnit.SECONDS)
        .initialMaxData(CONNECTION_WINDOW)
        .initialMaxStreamDataBidirectionalLocal(YamuxConfig.INITIAL_WINDOW)
        .initialMaxStreamDataBidirectionalRemote(YamuxConfig.INITIAL_WINDOW)
        .initialMaxStreamsBidirectional(config.yamux().limits().maxInboundStreams())
        .initialMaxStreamsUnidirectional(0)
        .datagram(WAITING_DATAGRAMS, WAITING_DATAGRAMS)
        .flushStrategy(FlushStrategy.afterNumBytes(64 * 1024));
  }

  SegmentedDatagramPacketAllocator segments() {
    return engine == IoEngine.EPOLL
        ? EpollQuicUtils.newSegmentedAllocator(SEGMENTS)
        : SegmentedDatagramPacketAllocator.NONE;
  }

  List<Multiaddr> dialable(InetSocketAddress bound) {
    return TcpChannelType.reachable(bound.getAddress(), engine.ip6Only().isPresent()).stream()
        .map(ip -> addressOf(new InetSocketAddress(ip, bound.getPort())))
        .toList();
  }

  static Multiaddr addressOf(InetSocketAddress socket) {
    return Multiaddr.of(socket.getAddress(), Protocol.UDP, socket.getPort()).encapsulate(QUIC);
  }

  /** Whether a socket that is bound here can send there. */
  static boolean reaches(InetSocketAddress bound, InetSocketAddress to) {
    InetAddress from = bound.getAddress();
    return (from instanceof Inet6Address) == (to.getAddress() instanceof Inet6Address)
        && (from.isAnyLocalAddress()
            || from.isLoopbackAddress() == to.getAddress().isLoopbackAddress());
  }

  /** The address that packets to a peer come from, when the socket is bound to all of them. */
  static InetSocketAddress sourceTo(InetSocketAddress peer, InetSocketAddress bound) {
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

  /** Why there is no QUIC on this machine; null if there is. */
  private static @Nullable Throwable unavailability() {
    Optional<String> outdated = NettyVersion.quicProblem();
    if (outdated.isPresent()) {
      return new IllegalStateException(outdated.get());
    }
    Throwable cause = Quic.unavailabilityCause();
    return cause == null ? null : NativeLibrary.QUIC.unavailable(cause);
  }

  private void lookAtBuffers(Channel socket) {
    int given = ((DatagramChannelConfig) socket.config()).getReceiveBufferSize();
    if (given < SOCKET_BUFFER) {
      contextOf(socket.eventLoop())
          .events()
          .onWarning(
              "QUIC loses packets when it is fast, because the system allows its sockets only "
                  + given / 1024
                  + " KiB: "
                  + bufferRemedy());
    }
  }

  private static String bufferRemedy() {
    return "Linux".equals(System.getProperty("os.name"))
        ? "sysctl -w net.core.rmem_max=" + SOCKET_BUFFER + " net.core.wmem_max=" + SOCKET_BUFFER
        : "raise the limit for UDP socket buffers to " + SOCKET_BUFFER + " bytes";
  }

  private synchronized QuicTls tls(EventLoop loop) {
    if (tls == null) {
      tls = newTls.get();
      QuicInternals.warning().ifPresent(contextOf(loop).events()::onWarning);
    }
    return tls;
  }

  @Override
  void listen(
      Multiaddr address, SocketAddress where, Inbound inbound, CompletableFuture<Listener> result) {
    Throwable missing = unavailability();
    if (missing != null) {
      result.completeExceptionally(new TransportException.ListenFailed(address, missing));
      return;
    }
    EventLoop loop = loops.next();
    QuicEndpoint socket = new QuicEndpoint(this, tls(loop), true);
    ChannelFuture bound = bootstrap((InetSocketAddress) where, loop).handler(socket).bind(where);
    Consumer<Throwable> failed =
        cause -> result.completeExceptionally(new TransportException.ListenFailed(address, cause));
    bound.addListener(
        done -> {
          if (bound.isSuccess()) {
            guarded(
                () -> result.complete(accept(socket, bound.channel(), inbound)),
                failed.andThen(cause -> Channels.close(bound.channel())));
          } else {
            failed.accept(bound.cause());
          }
        });
  }

  /** Starts to accept connections on a bound channel. */
  private Listener accept(QuicEndpoint socket, Channel channel, Inbound inbound) {
    channel.pipeline().addFirst(stun);
    lookAtBuffers(channel);
    Bound one = new Bound(socket, channel, (InetSocketAddress) channel.localAddress());
    Listener listener = socket.listen(inbound);
    listening.add(one);
    channel.closeFuture().addListener(closed -> listening.remove(one));
    sockets().add(channel, () -> listener.close());
    return listener;
  }

  private Bootstrap bootstrap(InetSocketAddress where, EventLoop loop) {
    SocketProtocolFamily family =
        where.getAddress() instanceof Inet6Address
            ? SocketProtocolFamily.INET6
            : SocketProtocolFamily.INET;
    Bootstrap bootstrap = new Bootstrap();
    if (family == SocketProtocolFamily.INET6) {
      engine.ip6Only().ifPresent(only -> bootstrap.option(only, 1));
    }
    if (engine == IoEngine.EPOLL) {
      bootstrap.option(EpollChannelOption.UDP_GRO, true);
    }
    return bootstrap
        .group(loop)
        .channelFactory(engine.datagramChannels(family))
        .option(ChannelOption.SO_RCVBUF, SOCKET_BUFFER)
        .option(ChannelOption.SO_SNDBUF, SOCKET_BUFFER)
        .option(ChannelOption.WRITE_BUFFER_WATER_MARK, UNSENT)
        .option(
            ChannelOption.RECVBUF_ALLOCATOR,
            new FixedRecvByteBufAllocator(64 * 1024).maxMessagesPerRead(READS_A_TURN))
        .disableResolver();
  }

  /** What stands before {@code /quic-v1}; nothing if the address does not end in it. */
  private static List<Component> withoutQuic(Multiaddr address) {
    List<Component> parts = address.withoutPeerId().components();
    int last = parts.size() - 1;
    return last > 0 && parts.get(last).protocol() == Protocol.QUIC_V1
        ? parts.subList(0, last)
        : List.of();
  }

  private final class QuicDialing extends Dialing {
    private @Nullable QuicHandshake handshake;

    QuicDialing(Dial dial) {
      super(dial);
    }

    @Override
    @Nullable Channel channel() {
      return handshake == null ? null : handshake.channel();
    }

    @Override
    public void cancel() {
      end(new TransportException.Cancelled(dial.address()));
    }

    @Override
    public void failed(TransportException why) {
      result.completeExceptionally(why);
    }

    @Override
    void begin(SocketAddress where) {
      InetSocketAddress to = (InetSocketAddress) where;
      Throwable missing = unavailability();
      if (missing != null) {
        failed(new TransportException.Refused(dial.address(), missing));
        return;
      }
      for (Bound one : listening) {
        boolean wanted =
            dial.fromPort() == Dial.ANY_PORT || dial.fromPort() == one.address.getPort();
        if (wanted && reaches(one.address, to)) {
          loop = one.channel.eventLoop();
          onLoop(() -> shakeHands(one.socket, to));
          return;
        }
      }
      EventLoop chosen = loops.next();
      loop = chosen;
      onLoop(() -> connect(chosen, to));
    }

    /** A socket that is connected hears at once when nobody listens at the other end. */
    private void connect(EventLoop on, InetSocketAddress to) {
      if (result.isDone()) {
        return;
      }
      QuicEndpoint socket = new QuicEndpoint(QuicTransport.this, tls(on), false);
      Bootstrap bootstrap = bootstrap(to, on).handler(socket);
      ChannelFuture connected =
          dial.fromPort() <= 0
              ? bootstrap.connect(to)
              : bootstrap.connect(to, new InetSocketAddress(dial.fromPort()));
      sockets().add(connected.channel(), () -> end(new TransportException.TransportClosed(name())));
      connected.addListener(
          done -> {
            if (connected.isSuccess()) {
              onLoop(() -> shakeHands(socket, to));
              socket.closeIfUnused(); // if the dial has ended or failed meanwhile
            } else {
              sockets().remove(connected.channel());
              failed(new TransportException.Refused(dial.address(), connected.cause()));
            }
          });
    }

    private void shakeHands(QuicEndpoint socket, InetSocketAddress to) {
      if (!result.isDone()) {
        QuicHandshake begun = socket.dial(dial, to, this);
        handshake = begun;
        sockets().add(begun.channel(), () -> end(new TransportException.TransportClosed(name())));
      }
    }

    private void end(TransportException why) {
      onLoop(
          () -> {
            if (handshake != null) {
              handshake.fail(why);
            }
            failed(why);
          });
    }
  }
}
