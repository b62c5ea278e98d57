package io.kaiku.netty.socket;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.Role;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.connection.QuicApplication;
import io.kaiku.netty.connection.QuicHandshake;
import io.kaiku.netty.connection.QuicTls;
import io.kaiku.netty.connection.RawConnection;
import io.kaiku.netty.connection.SharedQuicConfig;
import io.kaiku.netty.connection.UpgradeHandler;
import io.kaiku.netty.engine.ChannelOperations;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.ChannelPromise;
import io.netty.channel.socket.DatagramPacket;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicChannelBootstrap;
import io.netty.handler.codec.quic.QuicChannelOption;
import io.netty.handler.codec.quic.QuicClientCodecBuilder;
import io.netty.handler.codec.quic.QuicCodecBuilder;
import io.netty.handler.codec.quic.QuicConnectionAddress;
import io.netty.handler.codec.quic.QuicConnectionStats;
import io.netty.handler.codec.quic.QuicServerCodecBuilder;
import io.netty.handler.codec.quic.QuicSslEngine;
import io.netty.handler.codec.quic.SegmentedDatagramPacketAllocator;
import io.netty.util.collection.LongObjectHashMap;
import io.netty.util.collection.LongObjectMap;
import io.netty.util.concurrent.Future;
import java.net.InetSocketAddress;
import java.net.PortUnreachableException;
import java.nio.ByteBuffer;
import java.security.SecureRandom;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Routes the packets of one UDP port to its QUIC connections. Inbound and outbound connections
 * share the port, because a NAT forwards incoming packets only to a port that has sent some. Netty
 * has separate server and client codecs; both follow this handler in the pipeline, and it chooses
 * between them by connection ID. A {@link QuicAcceptor} receives the packets that begin a
 * connection.
 *
 * <p>All IDs of a connection start with the same 8 bytes, called its tag. Confined to the channel's
 * event loop.
 */
final class QuicEndpoint extends ChannelDuplexHandler implements Executor {
  static final int ID_LENGTH = 20;

  /** Minimum length of the destination connection ID that a client chooses (RFC 9000, 7.2). */
  private static final int MIN_ID_LENGTH = 8;

  /** How long the route of a closed connection is kept, to handle late packets. */
  private static final long CLOSING_PERIOD_MS = 15_000;

  /**
   * The codec needs a task to reject early data, to verify a certificate, to choose one, and to
   * send.
   */
  private static final int MAX_HANDSHAKE_TASKS = 4;

  private final AbstractQuicTransport transport;
  private final QuicApplication application;

  /** Routes by connection ID tag. */
  private final LongObjectMap<QuicRoute> routes = new LongObjectHashMap<>();

  private final Map<InetSocketAddress, QuicRoute> outboundRoutes = new HashMap<>();
  private final ArrayDeque<Runnable> afterReadTasks = new ArrayDeque<>(0);
  private final SecureRandom random = new SecureRandom();
  private final QuicPacketBatch batch = new QuicPacketBatch(this::toCodec);

  /** Null if the endpoint only dials. */
  private final @Nullable QuicAcceptor acceptor;

  private @Nullable ChannelHandlerContext context;

  /** The context from which events reach the client codec, skipping the server codec. */
  private @Nullable ChannelHandlerContext beforeClientCodec;

  /** The connection that the codec is currently closing. */
  private @Nullable QuicRoute closing;

  private boolean reading;
  private int connections;

  /**
   * Creates an endpoint. It must be the only handler of its channel when it is added.
   *
   * @param accepts whether the endpoint accepts inbound connections
   */
  QuicEndpoint(AbstractQuicTransport transport, QuicApplication application, boolean accepts) {
    this.transport = transport;
    this.application = application;
    this.acceptor = accepts ? new QuicAcceptor(transport, this, random) : null;
  }

  @Override
  public void handlerAdded(ChannelHandlerContext ctx) {
    context = ctx;
    beforeClientCodec = ctx;
    if (acceptor != null) {
      ctx.pipeline()
          .addLast(
              configure(new QuicServerCodecBuilder())
                  .sslEngineProvider(quic -> application.newEngine(quic, Direction.INBOUND))
                  .connectionIdAddressGenerator(acceptor)
                  .tokenHandler(acceptor.tokens())
                  .option(QuicChannelOption.SEGMENTED_DATAGRAM_PACKET_ALLOCATOR, segmentAllocator())
                  .handler(new Initializer(acceptor::onChannel))
                  .build());
      beforeClientCodec = ctx.pipeline().lastContext();
    }
    addClientCodec(ctx.pipeline());
  }

  private void addClientCodec(ChannelPipeline pipeline) {
    Function<QuicChannel, QuicSslEngine> engines =
        quic -> application.newEngine(quic, Direction.OUTBOUND);
    QuicClientCodecBuilder builder = configure(new QuicClientCodecBuilder());
    Optional<SharedQuicConfig> shared =
        acceptor != null ? Optional.empty() : SharedQuicConfig.of(application.name(), builder);
    if (shared.isPresent()) {
      shared.get().addCodec(pipeline, engines, ID_LENGTH, AbstractQuicTransport.FLUSH_STRATEGY);
    } else {
      pipeline.addLast(builder.sslEngineProvider(engines).build());
    }
  }

  @Override
  public void handlerRemoved(ChannelHandlerContext ctx) {
    batch.discard();
  }

  /** Starts to accept connections. */
  Listener listen(Inbound receiver) {
    Objects.requireNonNull(acceptor).start(receiver);
    return new QuicListener();
  }

  /** Starts an outbound handshake. Must be called on the event loop. */
  QuicHandshake dial(Dial dial, InetSocketAddress to, UpgradeHandler.Callback callback) {
    QuicRoute route = new QuicRoute(to, Direction.OUTBOUND, newId());
    QuicChannelBootstrap bootstrap =
        QuicChannel.newBootstrap(channel())
            .remoteAddress(to)
            .localConnectionAddress(new QuicConnectionAddress(route.firstId))
            .option(QuicChannelOption.SEGMENTED_DATAGRAM_PACKET_ALLOCATOR, segmentAllocator())
            .handler(new Initializer(channel -> onOutboundChannel(route, channel, dial, callback)));
    dial.expected().ifPresent(peer -> bootstrap.attr(QuicTls.EXPECTED_PEER, peer));
    if (dial.resumes()) {
      bootstrap.attr(QuicTls.RESUMES, dial.address());
    }
    Future<QuicChannel> connected = bootstrap.connect();
    QuicHandshake handshake = Objects.requireNonNull(route.handshake, "handshake");
    connected.addListener(
        done -> {
          if (!connected.isSuccess()) {
            // Deferred, because the codec is sending and could not send the close now.
            onLoop(() -> handshake.onCodecFailure(connected.cause()));
          }
        });
    return handshake;
  }

  /**
   * Runs a task after the current read loop, so that the responses to its packets are sent
   * together.
   */
  @Override
  public void execute(Runnable task) {
    if (reading) {
      afterReadTasks.add(task);
    } else {
      channel().eventLoop().execute(task);
    }
  }

  // Packet routing.

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    reading = true;
    DatagramPacket packet = (DatagramPacket) message;
    ByteBuf content = packet.content();
    int size = content.readableBytes();
    boolean longHeader = size > 0 && content.getByte(0) < 0;
    int idAt = longHeader ? 6 : 1;
    int idSize = !longHeader ? ID_LENGTH : size > 5 ? content.getUnsignedByte(5) : 0;
    if (idSize < MIN_ID_LENGTH || idSize > ID_LENGTH || size < idAt + idSize) {
      packet.release();
      return;
    }
    QuicRoute route = routes.get(content.getLong(idAt));
    if (route == null && longHeader) {
      onUnknownLongHeader(packet);
    } else if (route == null) {
      onUnknownShortHeader(packet);
    } else if (route.closed) {
      packet.release();
      resendClose(route, packet.sender());
    } else if (longHeader && !route.isHandshakeId(content, idAt, idSize)) {
      packet.release();
    } else if (route.isOpen() && !longHeader && packet.sender().equals(route.peer)) {
      batch.add(route, packet);
    } else if (route.direction == Direction.INBOUND) {
      if (longHeader || !route.isHandshaking()) {
        toServerCodec(route, packet);
        if (route.isHandshaking()) {
          checkHandshake(
              route, MAX_HANDSHAKE_TASKS); // quiche may have set early data aside until then.
        }
      } else {
        toServerCodecAfterHandshake(route, packet);
      }
    } else if (packet.sender().equals(route.peer)) {
      toClientCodec(packet);
      if (route.isHandshaking()) {
        checkHandshake(route, MAX_HANDSHAKE_TASKS);
      }
    } else {
      packet.release(); // only a client may migrate (RFC 9000, 9)
    }
  }

  private void toCodec(QuicRoute route, DatagramPacket packet) {
    if (route.closed) {
      packet.release();
    } else if (route.direction == Direction.INBOUND) {
      context().fireChannelRead(packet);
    } else {
      toClientCodec(packet);
    }
  }

  /**
   * Runs a task after the codec has advanced the handshake, which it does in a task that it submits
   * at the end of the read loop.
   */
  private void runAfterCodec(Runnable task) {
    onLoop(() -> onLoop(task));
  }

  /** Checks a handshake after each of the next tasks in which the codec may advance it. */
  private void checkHandshake(QuicRoute route, int tasks) {
    onLoop(
        () -> {
          route.checkHandshake();
          if (tasks > 1 && route.isHandshaking()) {
            checkHandshake(route, tasks - 1);
          }
        });
  }

  /**
   * Delays a 1-RTT packet that arrived with the end of the client's handshake. The codec would drop
   * it, because it has not processed that end yet.
   */
  private void toServerCodecAfterHandshake(QuicRoute route, DatagramPacket packet) {
    runAfterCodec(
        () -> {
          route.checkHandshake();
          if (route.closed) {
            packet.release();
          } else {
            reading = true;
            toServerCodec(route, packet);
            channelReadComplete(context());
          }
        });
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext ctx) {
    batch.flush();
    reading = false;
    for (int i = afterReadTasks.size(); i > 0; i--) {
      afterReadTasks.remove().run();
    }
    ctx.fireChannelReadComplete(); // the server codec does not forward this event
    if (acceptor != null && ctx.channel().isOpen()) {
      Objects.requireNonNull(beforeClientCodec).fireChannelReadComplete();
    }
  }

  /**
   * Resends CONNECTION_CLOSE to a peer that still sends on a closed connection, for exponentially
   * fewer of its packets (RFC 9000, 10.2.1).
   */
  private void resendClose(QuicRoute route, InetSocketAddress sender) {
    if (route.closePacket != null
        && sender.equals(route.peer)
        && Integer.bitCount(++route.packetsAfterClose) == 1) {
      ByteBuf copy = Unpooled.wrappedBuffer(route.closePacket);
      ChannelOperations.ignoreResult(context().writeAndFlush(new DatagramPacket(copy, sender)));
    }
  }

  @Override
  public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) {
    if (closing != null
        && message instanceof DatagramPacket packet
        && packet.content().isReadable()) {
      closing.closePacket = ByteBufUtil.getBytes(packet.content());
    }
    ChannelOperations.ignoreResult(ctx.write(message, promise));
  }

  /** Fails handshakes on ICMP port unreachable, which only a connected socket receives. */
  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    if (cause instanceof PortUnreachableException) {
      for (QuicRoute route : List.copyOf(routes.values())) {
        if (route.handshake != null) {
          Multiaddr remote = transport.addressOf(route.peer);
          route.handshake.fail(new TransportException.Refused(remote, cause));
        }
      }
    }
  }

  /**
   * Passes a packet to the server codec. The codec replies to the sender of the last packet even if
   * it could not decrypt it, so a spoofed packet could redirect the connection. In that case a
   * dummy packet from the real address restores the destination.
   */
  private void toServerCodec(QuicRoute route, DatagramPacket packet) {
    InetSocketAddress from = packet.sender();
    InetSocketAddress to = packet.recipient();
    QuicChannel connection = route.channel;
    if (connection == null || from.equals(route.peer)) {
      context().fireChannelRead(packet);
      return;
    }
    long before = packetsOf(connection);
    context().fireChannelRead(packet);
    if (packetsOf(connection) > before) {
      route.peer = from;
    } else if (!route.closed) {
      ByteBuf undecryptable = context().alloc().directBuffer(64).writeByte(0x40);
      undecryptable.writeBytes(route.firstId).writeZero(40);
      context().fireChannelRead(new DatagramPacket(undecryptable, to, route.peer));
    }
  }

  private static long packetsOf(QuicChannel connection) {
    QuicConnectionStats stats = connection.collectStats().getNow();
    return stats == null ? 0 : stats.recv();
  }

  /**
   * Handles a short-header packet with an unknown connection ID: a stateless reset, or a stray
   * packet.
   */
  private void onUnknownShortHeader(DatagramPacket packet) {
    QuicRoute route = outboundRoutes.get(packet.sender());
    if (route == null) {
      packet.release();
    } else {
      // A stateless reset has a random ID (RFC 9000, 10.3); substitute ours so the codec checks its
      // token.
      packet.content().setBytes(1, route.firstId);
      toClientCodec(packet);
    }
  }

  private void onUnknownLongHeader(DatagramPacket packet) {
    if (acceptor == null) {
      packet.release();
    } else {
      acceptor.onPacket(packet);
    }
  }

  private void toClientCodec(DatagramPacket packet) {
    Objects.requireNonNull(beforeClientCodec).fireChannelRead(packet);
  }

  byte[] newId() {
    byte[] id = new byte[ID_LENGTH];
    random.nextBytes(id);
    return id;
  }

  private static long tag(byte[] id) {
    return ByteBuffer.wrap(id).getLong();
  }

  // Connection life cycle.

  private void onOutboundChannel(
      QuicRoute route, QuicChannel channel, Dial dial, UpgradeHandler.Callback callback) {
    Multiaddr remote = dial.address().withoutPeerId();
    outboundRoutes.put(route.peer, route);
    add(route, channel, remote, transport.timeouts().connectMs(), callback);
  }

  /** Starts the handshake of a new connection, and routes its packets until it has closed. */
  void add(
      QuicRoute route,
      QuicChannel channel,
      Multiaddr remote,
      long timeoutMs,
      UpgradeHandler.Callback callback) {
    boolean outbound = route.direction == Direction.OUTBOUND;
    InetSocketAddress local = (InetSocketAddress) channel().localAddress();
    RawConnection raw =
        new RawConnection(
            channel,
            transport.contextOf(channel.eventLoop()),
            transport.name(),
            route.direction,
            outbound ? Role.INITIATOR : Role.RESPONDER,
            transport.addressOf(QuicTransport.sourceAddress(route.peer, local)),
            remote,
            false);
    QuicHandshake handshake = application.newHandshake(raw, this, timeoutMs, callback);
    route.channel = channel;
    route.handshake = handshake;
    routes.put(tag(route.firstId), route);
    routes.put(tag(route.originalId), route);
    connections++;
    channel.closeFuture().addListener(closed -> remove(route));
    channel.pipeline().addLast(new ClosePacketRecorder(route), handshake);
  }

  private void remove(QuicRoute route) {
    route.closed = true;
    route.handshake = null;
    route.channel = null;
    outboundRoutes.remove(route.peer, route);
    connections--;
    closeIfUnused();
    var unused =
        channel()
            .eventLoop()
            .schedule(
                () -> {
                  routes.remove(tag(route.firstId));
                  routes.remove(tag(route.originalId));
                },
                CLOSING_PERIOD_MS,
                TimeUnit.MILLISECONDS);
  }

  /**
   * Closes the port if it has no listener and no connections. The check is deferred, because the
   * codec may still have to send CONNECTION_CLOSE.
   */
  void closeIfUnused() {
    channel()
        .eventLoop()
        .execute(
            () -> {
              if (connections == 0
                  && !transport.keepsUnusedChannel()
                  && (acceptor == null || !acceptor.isListening())) {
                ChannelOperations.close(channel());
              }
            });
  }

  private <B extends QuicCodecBuilder<B>> B configure(B codec) {
    return transport.configure(codec).localConnectionIdLength(ID_LENGTH);
  }

  private SegmentedDatagramPacketAllocator segmentAllocator() {
    return transport.segmentAllocator();
  }

  void onLoop(Runnable task) {
    channel().eventLoop().execute(task);
  }

  ChannelHandlerContext context() {
    return Objects.requireNonNull(context, "context");
  }

  private Channel channel() {
    return context().channel();
  }

  /** Passes a new QUIC channel to a callback before any event reaches it. */
  private static final class Initializer extends ChannelInitializer<QuicChannel> {
    private final Consumer<QuicChannel> receiver;

    Initializer(Consumer<QuicChannel> receiver) {
      this.receiver = receiver;
    }

    @Override
    protected void initChannel(QuicChannel channel) {
      receiver.accept(channel);
    }
  }

  /**
   * Marks a connection while it is closed locally, so that {@link #write} keeps its last packet.
   */
  private final class ClosePacketRecorder extends ChannelOutboundHandlerAdapter {
    private final QuicRoute route;

    ClosePacketRecorder(QuicRoute route) {
      this.route = route;
    }

    @Override
    public void close(ChannelHandlerContext ctx, ChannelPromise promise) {
      closing = route;
      try {
        ChannelOperations.ignoreResult(ctx.close(promise));
      } finally {
        closing = null;
      }
    }
  }

  private final class QuicListener implements Listener {
    @Override
    public List<Multiaddr> addresses() {
      return transport.listenAddresses((InetSocketAddress) channel().localAddress());
    }

    @Override
    public CompletionStage<Void> close() {
      CompletableFuture<Void> closed = new CompletableFuture<>();
      onLoop(
          () -> {
            Objects.requireNonNull(acceptor).stop();
            for (QuicRoute route : List.copyOf(routes.values())) {
              if (route.direction == Direction.INBOUND) {
                route.refuse();
              }
            }
            closeIfUnused();
            closed.complete(null);
          });
      return closed.minimalCompletionStage();
    }

    @Override
    public String toString() {
      return "listener at " + addresses();
    }
  }
}
