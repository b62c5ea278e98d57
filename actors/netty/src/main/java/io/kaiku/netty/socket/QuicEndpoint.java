package io.kaiku.netty.socket;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.Role;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.connection.QuicApplication;
import io.kaiku.netty.connection.QuicHandshake;
import io.kaiku.netty.connection.QuicInternals;
import io.kaiku.netty.connection.QuicTls;
import io.kaiku.netty.connection.RawConnection;
import io.kaiku.netty.connection.SharedQuicConfig;
import io.kaiku.netty.connection.UpgradeHandler;
import io.kaiku.netty.engine.ChannelOperations;
import io.kaiku.wire.quic.ConnectionRefusedPacket;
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
import io.netty.handler.codec.quic.QuicConnectionIdGenerator;
import io.netty.handler.codec.quic.QuicConnectionStats;
import io.netty.handler.codec.quic.QuicHeaderParser;
import io.netty.handler.codec.quic.QuicPacketType;
import io.netty.handler.codec.quic.QuicServerCodecBuilder;
import io.netty.handler.codec.quic.QuicSslEngine;
import io.netty.handler.codec.quic.SegmentedDatagramPacketAllocator;
import io.netty.util.collection.LongObjectHashMap;
import io.netty.util.collection.LongObjectMap;
import io.netty.util.concurrent.Future;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.PortUnreachableException;
import java.nio.ByteBuffer;
import java.security.SecureRandom;
import java.util.ArrayDeque;
import java.util.Arrays;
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
 * between them by connection ID. It also decides on admission and Retry before the server codec
 * creates any state.
 *
 * <p>All IDs of a connection start with the same 8 bytes, called its tag. Confined to the channel's
 * event loop.
 */
final class QuicEndpoint extends ChannelDuplexHandler
    implements Executor, QuicConnectionIdGenerator {
  private static final int ID_LENGTH = 20;

  /** Minimum length of the destination connection ID that a client chooses (RFC 9000, 7.2). */
  private static final int MIN_ID_LENGTH = 8;

  /** Minimum size of a datagram that carries a client's Initial packet (RFC 9000, 14.1). */
  private static final int MIN_INITIAL_BYTES = 1_200;

  private static final int VERSION_1 = 1;

  /**
   * The handshake count at which address validation starts. New clients are sent a Retry once this
   * many handshakes are in progress, or have started in the current second without succeeding.
   */
  private static final int RETRY_THRESHOLD = 64;

  /** Maximum packets passed directly to quiche before one goes through the codec. */
  private static final int MAX_BATCH_PACKETS = 64;

  /** How long the route of a closed connection is kept, to handle late packets. */
  private static final long CLOSING_PERIOD_MS = 15_000;

  private final QuicTransport transport;
  private final QuicApplication application;

  /** Routes by connection ID tag. */
  private final LongObjectMap<Route> routes = new LongObjectHashMap<>();

  private final Map<InetSocketAddress, Route> outboundRoutes = new HashMap<>();
  private final ArrayDeque<Runnable> afterReadTasks = new ArrayDeque<>(0);
  private final QuicHeaderParser headers = new QuicHeaderParser(ID_LENGTH);
  private final SecureRandom random = new SecureRandom();
  private final RetryTokenHandler tokens = new RetryTokenHandler(random);
  private final boolean accepts;
  private @Nullable ChannelHandlerContext context;

  /** The context from which events reach the client codec, skipping the server codec. */
  private @Nullable ChannelHandlerContext beforeClientCodec;

  private @Nullable Inbound inbound;

  /**
   * The connection that the server codec is currently creating; {@code permit} is its admission.
   */
  private @Nullable Route accepting;

  private Inbound.@Nullable Permit permit;

  /** The connection that the codec is currently closing. */
  private @Nullable Route closing;

  /** The latest packet of the current batch, which the codec has not seen yet. */
  private @Nullable DatagramPacket batchTail;

  private @Nullable Route batchRoute;

  /** Packets of the current batch that have been passed directly to quiche. */
  private int batchSize;

  private boolean reading;
  private int connections;
  private int halfOpen;

  /** Handshakes started in the current second that have not succeeded. */
  private int unfinished;

  private long windowStartNanos = System.nanoTime();

  /** The routing state of one connection. */
  private static final class Route {
    InetSocketAddress peer;
    final Direction direction;

    /**
     * The first local connection ID. Handshake packets must be addressed to it or to {@code
     * originalId}, the ID that the client chose.
     */
    byte[] firstId;

    byte[] originalId;
    @Nullable QuicChannel channel;
    @Nullable QuicHandshake handshake;
    boolean closed;

    /** The CONNECTION_CLOSE packet that was sent, if the connection was closed locally. */
    byte @Nullable [] closePacket;

    int packetsAfterClose;

    Route(InetSocketAddress peer, Direction direction, byte[] id) {
      this.peer = peer;
      this.direction = direction;
      this.firstId = id;
      this.originalId = id;
    }
  }

  /**
   * Creates an endpoint. It must be the only handler of its channel when it is added.
   *
   * @param accepts whether the endpoint accepts inbound connections
   */
  QuicEndpoint(QuicTransport transport, QuicApplication application, boolean accepts) {
    this.transport = transport;
    this.application = application;
    this.accepts = accepts;
  }

  @Override
  public void handlerAdded(ChannelHandlerContext ctx) {
    context = ctx;
    beforeClientCodec = ctx;
    if (accepts) {
      ctx.pipeline()
          .addLast(
              configure(new QuicServerCodecBuilder())
                  .sslEngineProvider(quic -> application.newEngine(quic, Direction.INBOUND))
                  .connectionIdAddressGenerator(this)
                  .tokenHandler(tokens)
                  .option(QuicChannelOption.SEGMENTED_DATAGRAM_PACKET_ALLOCATOR, segmentAllocator())
                  .handler(new Initializer(this::onInboundChannel))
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
        accepts ? Optional.empty() : SharedQuicConfig.of(application.name(), builder);
    if (shared.isPresent()) {
      shared.get().addCodec(pipeline, engines, ID_LENGTH, QuicTransport.FLUSH_STRATEGY);
    } else {
      pipeline.addLast(builder.sslEngineProvider(engines).build());
    }
  }

  @Override
  public void handlerRemoved(ChannelHandlerContext ctx) {
    if (batchTail != null) {
      batchTail.release();
      batchTail = null;
    }
  }

  /** Starts to accept connections. */
  Listener listen(Inbound receiver) {
    inbound = receiver;
    return new QuicListener();
  }

  /** Starts an outbound handshake. Must be called on the event loop. */
  QuicHandshake dial(Dial dial, InetSocketAddress to, UpgradeHandler.Callback callback) {
    Route route = new Route(to, Direction.OUTBOUND, newId());
    QuicChannelBootstrap bootstrap =
        QuicChannel.newBootstrap(channel())
            .remoteAddress(to)
            .localConnectionAddress(new QuicConnectionAddress(route.firstId))
            .option(QuicChannelOption.SEGMENTED_DATAGRAM_PACKET_ALLOCATOR, segmentAllocator())
            .handler(new Initializer(channel -> onOutboundChannel(route, channel, dial, callback)));
    dial.expected().ifPresent(peer -> bootstrap.attr(QuicTls.EXPECTED_PEER, peer));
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
    Route route = routes.get(content.getLong(idAt));
    if (route == null && longHeader) {
      onUnknownLongHeader(packet);
    } else if (route == null) {
      onUnknownShortHeader(packet);
    } else if (route.closed) {
      packet.release();
      resendClose(route, packet.sender());
    } else if (longHeader && !isHandshakeId(route, content, idAt, idSize)) {
      packet.release();
    } else if (isOpen(route) && !longHeader && packet.sender().equals(route.peer)) {
      addToBatch(route, packet);
    } else if (route.direction == Direction.INBOUND) {
      if (longHeader || !isHandshaking(route)) {
        toServerCodec(route, packet);
      } else {
        toServerCodecAfterHandshake(route, packet);
      }
    } else if (packet.sender().equals(route.peer)) {
      toClientCodec(packet);
      if (isHandshaking(route)) {
        runAfterCodec(() -> checkHandshake(route));
      }
    } else {
      packet.release(); // only a client may migrate (RFC 9000, 9)
    }
  }

  private static boolean isOpen(Route route) {
    return route.channel != null && route.channel.isActive();
  }

  /**
   * Batches consecutive packets of one connection. The codec scans all streams of a connection for
   * each packet, so many idle streams would slow down a busy one. Only the last packet of a batch
   * goes through the codec; the earlier ones go directly to quiche.
   */
  private void addToBatch(Route route, DatagramPacket packet) {
    DatagramPacket before = batchTail;
    Route previousRoute = batchRoute;
    batchTail = packet;
    batchRoute = route;
    if (before == null) {
      return;
    }
    if (previousRoute != route
        || !isOpen(route)
        || batchSize == MAX_BATCH_PACKETS
        || !QuicInternals.canReceiveDirectly(before.content())) {
      batchSize = 0;
      toCodec(Objects.requireNonNull(previousRoute), before);
      return;
    }
    batchSize++;
    QuicChannel connection = Objects.requireNonNull(route.channel);
    boolean valid = QuicInternals.receiveDirectly(connection, before.content());
    if (valid
        && route.direction == Direction.INBOUND
        && QuicInternals.lacksConnectionIds(connection)) {
      // The packet retired an ID, and only the codec issues a new one. Until it has, quiche treats
      // a retransmitted RETIRE_CONNECTION_ID as fatal. The packet is already consumed, so quiche
      // drops it.
      toCodec(route, before);
      return;
    }
    before.release();
    if (!valid) {
      connection.pipeline().fireExceptionCaught(new IOException("QUIC protocol violation"));
      ChannelOperations.close(connection);
    }
  }

  private void flushBatch() {
    DatagramPacket last = batchTail;
    if (last != null) {
      batchTail = null;
      batchSize = 0;
      toCodec(Objects.requireNonNull(batchRoute), last);
    }
  }

  private void toCodec(Route route, DatagramPacket packet) {
    if (route.closed) {
      packet.release();
    } else if (route.direction == Direction.INBOUND) {
      context().fireChannelRead(packet);
    } else {
      toClientCodec(packet);
    }
  }

  private static boolean isHandshaking(Route route) {
    return route.handshake != null && !route.handshake.channel().isActive();
  }

  private static void checkHandshake(Route route) {
    if (route.handshake != null) {
      route.handshake.checkCompletion();
    }
  }

  /**
   * Runs a task after the codec has advanced the handshake, which it does in a task that it submits
   * at the end of the read loop.
   */
  private void runAfterCodec(Runnable task) {
    onLoop(() -> onLoop(task));
  }

  /**
   * Delays a 1-RTT packet that arrived with the end of the client's handshake. The codec would drop
   * it, because it has not processed that end yet.
   */
  private void toServerCodecAfterHandshake(Route route, DatagramPacket packet) {
    runAfterCodec(
        () -> {
          checkHandshake(route);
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
    flushBatch();
    reading = false;
    for (int i = afterReadTasks.size(); i > 0; i--) {
      afterReadTasks.remove().run();
    }
    ctx.fireChannelReadComplete(); // the server codec does not forward this event
    if (accepts && ctx.channel().isOpen()) {
      Objects.requireNonNull(beforeClientCodec).fireChannelReadComplete();
    }
  }

  /**
   * Resends CONNECTION_CLOSE to a peer that still sends on a closed connection, for exponentially
   * fewer of its packets (RFC 9000, 10.2.1).
   */
  private void resendClose(Route route, InetSocketAddress sender) {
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
      for (Route route : List.copyOf(routes.values())) {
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
  private void toServerCodec(Route route, DatagramPacket packet) {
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
    Route route = outboundRoutes.get(packet.sender());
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
    if (!accepts || packet.content().readableBytes() < MIN_INITIAL_BYTES) {
      packet.release();
      return;
    }
    try {
      headers.parse(
          packet.sender(),
          packet.recipient(),
          packet.content(),
          (sender, recipient, content, type, version, from, to, token) -> {
            if (version != VERSION_1) {
              context().fireChannelRead(packet.retain()); // triggers Version Negotiation
            } else if (type == QuicPacketType.INITIAL) {
              boolean underLoad = isUnderLoad();
              tokens.requireToken(underLoad);
              if (!token.isReadable() && underLoad) {
                context().fireChannelRead(packet.retain()); // triggers a Retry
              } else if (!token.isReadable() || tokens.validateToken(token, sender) >= 0) {
                admit(packet, from, to);
              } else {
                retry(packet, 7 + from.readableBytes() + to.readableBytes());
              }
            }
          });
    } catch (Exception malformed) {
      return;
    } finally {
      packet.release();
    }
  }

  /**
   * Sends a Retry for a token that this endpoint did not issue. Such a token is not an error (RFC
   * 9000, 8.1.3): rust-libp2p reuses the token of the last peer it dialed. The codec would drop the
   * packet, so the token is removed first.
   */
  private void retry(DatagramPacket packet, int tokenLengthAt) {
    packet.content().setByte(tokenLengthAt, 0);
    tokens.requireToken(true);
    context().fireChannelRead(packet.retain());
  }

  private boolean isUnderLoad() {
    long now = System.nanoTime();
    if (now - windowStartNanos > 1_000_000_000) {
      windowStartNanos = now;
      unfinished = 0;
    }
    return halfOpen >= RETRY_THRESHOLD || unfinished >= RETRY_THRESHOLD;
  }

  /**
   * Creates a connection if admission is granted, and otherwise sends CONNECTION_REFUSED. After its
   * listener has closed, the port stays open for existing connections and refuses new ones.
   */
  private void admit(DatagramPacket packet, ByteBuf from, ByteBuf to) {
    Inbound receiver = inbound;
    Route route = new Route(packet.sender(), Direction.INBOUND, ByteBufUtil.getBytes(to));
    Multiaddr remote = transport.addressOf(packet.sender());
    Optional<Inbound.Permit> granted;
    try {
      granted =
          receiver == null
              ? Optional.empty()
              : receiver.admit(remote, () -> onLoop(() -> evict(route)));
    } catch (RuntimeException thrown) {
      transport
          .contextOf(channel().eventLoop())
          .observer()
          .onIncident("listener.internal_error", remote, thrown.toString());
      granted = Optional.empty();
    }
    if (granted.isEmpty()) {
      Bytes refusal =
          ConnectionRefusedPacket.of(
              Bytes.wrap(ByteBufUtil.getBytes(to)), Bytes.wrap(ByteBufUtil.getBytes(from)));
      ChannelOperations.ignoreResult(
          context()
              .writeAndFlush(
                  new DatagramPacket(Unpooled.wrappedBuffer(refusal.toArray()), packet.sender())));
      return;
    }
    accepting = route;
    permit = granted.get();
    context().fireChannelRead(packet.retain());
    accepting = null;
    if (permit != null) { // the codec rejected the packet
      permit = null;
      granted.get().release();
    }
  }

  private void toClientCodec(DatagramPacket packet) {
    Objects.requireNonNull(beforeClientCodec).fireChannelRead(packet);
  }

  // Connection IDs of inbound connections.

  /** Returns the first ID of the connection being accepted, or the ID for a Retry packet. */
  @Override
  public ByteBuffer newId(ByteBuffer from, ByteBuffer to, int length) {
    byte[] id = newId();
    if (accepting != null) {
      accepting.firstId = id;
    }
    return ByteBuffer.wrap(id);
  }

  /** Returns an additional ID with the same tag as an existing one. */
  @Override
  public ByteBuffer newId(ByteBuffer local, int length) {
    return ByteBuffer.wrap(newId()).putLong(0, local.getLong(local.position()));
  }

  @Override
  public ByteBuffer newId(int length) {
    return ByteBuffer.wrap(newId());
  }

  @Override
  public int maxConnectionIdLength() {
    return ID_LENGTH;
  }

  @Override
  public boolean isIdempotent() {
    return false;
  }

  private byte[] newId() {
    byte[] id = new byte[ID_LENGTH];
    random.nextBytes(id);
    return id;
  }

  private static long tag(byte[] id) {
    return ByteBuffer.wrap(id).getLong();
  }

  private static boolean isHandshakeId(Route route, ByteBuf content, int at, int size) {
    byte[] id = new byte[size];
    content.getBytes(at, id);
    return Arrays.equals(id, route.firstId) || Arrays.equals(id, route.originalId);
  }

  // Connection life cycle.

  private void onOutboundChannel(
      Route route, QuicChannel channel, Dial dial, UpgradeHandler.Callback callback) {
    Multiaddr remote = dial.address().withoutPeerId();
    outboundRoutes.put(route.peer, route);
    add(route, channel, remote, transport.timeouts().connectMs(), callback);
  }

  private void onInboundChannel(QuicChannel channel) {
    Route route = Objects.requireNonNull(accepting);
    Inbound.Permit granted = Objects.requireNonNull(permit);
    Inbound receiver = Objects.requireNonNull(inbound);
    permit = null;
    halfOpen++;
    unfinished++;
    transport.channels().add(channel, () -> onLoop(() -> refuse(route)));
    InboundUpgrade upgrade =
        new InboundUpgrade(
            transport.channels(), channel, receiver, granted, () -> onHandshakeDone(channel));
    try {
      add(
          route,
          channel,
          transport.addressOf(route.peer),
          transport.timeouts().upgradeMs(),
          upgrade);
    } catch (RuntimeException | LinkageError e) {
      upgrade.abort(); // the codec closes the channel
      throw e;
    }
  }

  private void onHandshakeDone(QuicChannel channel) {
    halfOpen--;
    if (channel.isActive()) {
      unfinished--;
    }
  }

  private void add(
      Route route,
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

  private void remove(Route route) {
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

  /** Aborts an unfinished handshake, because the listener or the transport is closing. */
  private static void refuse(Route route) {
    if (route.handshake != null) {
      route.handshake.fail(new TransportException.TransportClosed("listener"));
    }
  }

  private void evict(Route route) {
    if (route.channel != null) {
      ChannelOperations.ignoreResult(
          route.channel.close(
              true, (int) ErrorCode.RESOURCE_LIMIT_EXCEEDED.value(), Unpooled.EMPTY_BUFFER));
    }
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
              if (inbound == null && connections == 0) {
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

  private void onLoop(Runnable task) {
    channel().eventLoop().execute(task);
  }

  private ChannelHandlerContext context() {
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
    private final Route route;

    ClosePacketRecorder(Route route) {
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
            inbound = null;
            for (Route route : List.copyOf(routes.values())) {
              if (route.direction == Direction.INBOUND) {
                refuse(route);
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
