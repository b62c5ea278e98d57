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
import io.kaiku.netty.connection.QuicHandshake;
import io.kaiku.netty.connection.QuicInternals;
import io.kaiku.netty.connection.QuicTls;
import io.kaiku.netty.connection.RawConnection;
import io.kaiku.netty.connection.UpgradeHandler.Outcome;
import io.kaiku.netty.engine.Channels;
import io.kaiku.wire.quic.ConnectionRefusedPacket;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOutboundHandlerAdapter;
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
import org.jspecify.annotations.Nullable;

/**
 * One UDP port and all QUIC connections on it, those that were accepted and those that were dialed,
 * since a NAT lets answers in only where it has seen something go out. The codec for either kind
 * stands behind it in the pipeline, and it tells by connection ids which of them a packet is for.
 *
 * <p>All ids of a connection begin with the same 8 bytes, its tag. Belongs to the event loop of its
 * channel.
 */
final class QuicEndpoint extends ChannelDuplexHandler
    implements Executor, QuicConnectionIdGenerator {
  private static final int ID = 20;

  /** Who dials chooses at least as many bytes for our id (RFC 9000, 7.2). */
  private static final int SHORTEST_ID = 8;

  /** The first packet of a connection fills at least a datagram of this size (RFC 9000, 14.1). */
  private static final int SMALLEST_INITIAL = 1_200;

  private static final int VERSION_1 = 1;

  /**
   * Handshakes under way, or begun in a second and not finished, from which on newcomers have to
   * prove their addresses.
   */
  private static final int CROWDED = 64;

  /** Packets that a connection reads before the codec looks at its streams. */
  private static final int MOST_READ = 64;

  /** For so long packets of a connection that is gone may still come. */
  private static final long AFTERLIFE_MS = 15_000;

  private final QuicTransport transport;
  private final QuicTls tls;

  /** By their tags. */
  private final LongObjectMap<Route> routes = new LongObjectHashMap<>();

  private final Map<InetSocketAddress, Route> dialed = new HashMap<>();
  private final ArrayDeque<Runnable> turns = new ArrayDeque<>(0);
  private final QuicHeaderParser headers = new QuicHeaderParser(ID);
  private final SecureRandom random = new SecureRandom();
  private final RetryTokenHandler tokens = new RetryTokenHandler(random);
  private final boolean accepts;
  private @Nullable ChannelHandlerContext context;

  /** Behind it stands the codec of dialed connections. */
  private @Nullable ChannelHandlerContext beforeDialed;

  private @Nullable Inbound inbound;

  /** The connection that the codec makes just now, and the permit that it has. */
  private @Nullable Route arriving;

  private Inbound.@Nullable Permit permit;

  /** The connection that the codec closes just now. */
  private @Nullable Route leaving;

  /** The newest packet of an open connection, which the codec has not seen yet. */
  private @Nullable DatagramPacket gathered;

  private @Nullable Route gatheredFor;

  /** Packets before it that the connection has read since the codec has last looked. */
  private int read;

  private boolean reading;
  private int connections;
  private int halfOpen;

  /** Handshakes of this second that did not succeed, or not yet. */
  private int unfinished;

  private long secondBegan = System.nanoTime();

  /** A connection as packets find it. */
  private static final class Route {
    InetSocketAddress peer;
    final Direction direction;

    /** Our first id, and the one that the dialer chose: its handshake is sent to no others. */
    byte[] first;

    byte[] original;
    @Nullable QuicChannel channel;
    @Nullable QuicHandshake handshake;
    boolean gone;

    /** The packet that closed it, and how many have come since. */
    byte @Nullable [] farewell;

    int late;

    Route(InetSocketAddress peer, Direction direction, byte[] id) {
      this.peer = peer;
      this.direction = direction;
      this.first = id;
      this.original = id;
    }
  }

  /**
   * The connections of a channel to which this is added as its only handler.
   *
   * @param accepts whether others may dial it
   */
  QuicEndpoint(QuicTransport transport, QuicTls tls, boolean accepts) {
    this.transport = transport;
    this.tls = tls;
    this.accepts = accepts;
  }

  @Override
  public void handlerAdded(ChannelHandlerContext ctx) {
    context = ctx;
    beforeDialed = ctx;
    if (accepts) {
      ctx.pipeline()
          .addLast(
              configure(new QuicServerCodecBuilder())
                  .sslEngineProvider(tls::answering)
                  .connectionIdAddressGenerator(this)
                  .tokenHandler(tokens)
                  .option(QuicChannelOption.SEGMENTED_DATAGRAM_PACKET_ALLOCATOR, segments())
                  .handler(new Made(this::arrived))
                  .build());
      beforeDialed = ctx.pipeline().lastContext();
    }
    ctx.pipeline()
        .addLast(configure(new QuicClientCodecBuilder()).sslEngineProvider(tls::dialing).build());
  }

  @Override
  public void handlerRemoved(ChannelHandlerContext ctx) {
    if (gathered != null) {
      gathered.release();
      gathered = null;
    }
  }

  /** Accepts from now on. */
  Listener listen(Inbound receiver) {
    inbound = receiver;
    return new Accepting();
  }

  /** Begins a handshake; to be called on the event loop. */
  QuicHandshake dial(Dial dial, InetSocketAddress to, Outcome outcome) {
    Route route = new Route(to, Direction.OUTBOUND, newId());
    QuicChannelBootstrap bootstrap =
        QuicChannel.newBootstrap(channel())
            .remoteAddress(to)
            .localConnectionAddress(new QuicConnectionAddress(route.first))
            .option(QuicChannelOption.SEGMENTED_DATAGRAM_PACKET_ALLOCATOR, segments())
            .handler(new Made(channel -> dialed(route, channel, dial, outcome)));
    dial.expected().ifPresent(peer -> bootstrap.attr(QuicTls.EXPECTED, peer));
    Future<QuicChannel> connected = bootstrap.connect();
    QuicHandshake handshake = Objects.requireNonNull(route.handshake, "handshake");
    connected.addListener(
        done -> {
          if (!connected.isSuccess()) {
            // Later, for the codec is sending just now, and could not tell the other side.
            onLoop(() -> handshake.broken(connected.cause()));
          }
        });
    return handshake;
  }

  /** Runs a task when all packets of this turn are read, so that its answers leave together. */
  @Override
  public void execute(Runnable task) {
    if (reading) {
      turns.add(task);
    } else {
      channel().eventLoop().execute(task);
    }
  }

  // Packets.

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    reading = true;
    DatagramPacket packet = (DatagramPacket) message;
    ByteBuf content = packet.content();
    int size = content.readableBytes();
    boolean longHeader = size > 0 && content.getByte(0) < 0;
    int idAt = longHeader ? 6 : 1;
    int idSize = !longHeader ? ID : size > 5 ? content.getUnsignedByte(5) : 0;
    if (idSize < SHORTEST_ID || idSize > ID || size < idAt + idSize) {
      packet.release();
      return;
    }
    Route route = routes.get(content.getLong(idAt));
    if (route == null && longHeader) {
      newcomer(packet);
    } else if (route == null) {
      stranger(packet);
    } else if (route.gone) {
      packet.release();
      tooLate(route, packet.sender());
    } else if (longHeader && !isFirst(route, content, idAt, idSize)) {
      packet.release();
    } else if (isOpen(route) && !longHeader && packet.sender().equals(route.peer)) {
      gather(route, packet);
    } else if (route.direction == Direction.INBOUND) {
      if (longHeader || !shakesHands(route)) {
        accepted(route, packet);
      } else {
        acceptedSoon(route, packet);
      }
    } else if (packet.sender().equals(route.peer)) {
      toDialed(packet);
      if (shakesHands(route)) {
        soon(() -> look(route));
      }
    } else {
      packet.release(); // only who dials may move (RFC 9000, 9)
    }
  }

  private static boolean isOpen(Route route) {
    return route.channel != null && route.channel.isActive();
  }

  /**
   * For each packet the codec looks at all streams of a connection, so many idle ones would slow a
   * busy one. It gets only the last packet of a turn; the connection reads those before by itself.
   */
  private void gather(Route route, DatagramPacket packet) {
    DatagramPacket before = gathered;
    Route its = gatheredFor;
    gathered = packet;
    gatheredFor = route;
    if (before == null) {
      return;
    }
    if (its != route
        || !isOpen(route)
        || read == MOST_READ
        || !QuicInternals.receives(before.content())) {
      read = 0;
      toCodec(Objects.requireNonNull(its), before);
      return;
    }
    read++;
    QuicChannel connection = Objects.requireNonNull(route.channel);
    boolean fine = QuicInternals.receive(connection, before.content());
    if (fine
        && route.direction == Direction.INBOUND
        && QuicInternals.lacksConnectionIds(connection)) {
      // The packet retired an id, and only the codec issues a new one. Until it has, quiche treats
      // a retransmitted RETIRE_CONNECTION_ID as fatal. The packet itself is spent and is dropped.
      toCodec(route, before);
      return;
    }
    before.release();
    if (!fine) {
      connection.pipeline().fireExceptionCaught(new IOException("it broke a rule of QUIC"));
      Channels.close(connection);
    }
  }

  private void deliverGathered() {
    DatagramPacket last = gathered;
    if (last != null) {
      gathered = null;
      read = 0;
      toCodec(Objects.requireNonNull(gatheredFor), last);
    }
  }

  private void toCodec(Route route, DatagramPacket packet) {
    if (route.gone) {
      packet.release();
    } else if (route.direction == Direction.INBOUND) {
      context().fireChannelRead(packet);
    } else {
      toDialed(packet);
    }
  }

  private static boolean shakesHands(Route route) {
    return route.handshake != null && !route.handshake.channel().isActive();
  }

  private static void look(Route route) {
    if (route.handshake != null) {
      route.handshake.look();
    }
  }

  /** The codec goes on with a handshake at the end of this turn, and then in a task. */
  private void soon(Runnable task) {
    onLoop(() -> onLoop(task));
  }

  /**
   * Who dials may say something together with the end of its handshake. The codec would lose it,
   * for it has not yet looked at that end.
   */
  private void acceptedSoon(Route route, DatagramPacket packet) {
    soon(
        () -> {
          look(route);
          if (route.gone) {
            packet.release();
          } else {
            reading = true;
            accepted(route, packet);
            channelReadComplete(context());
          }
        });
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext ctx) {
    deliverGathered();
    reading = false;
    for (int i = turns.size(); i > 0; i--) {
      turns.remove().run();
    }
    ctx.fireChannelReadComplete(); // which each codec keeps for itself
    if (accepts && ctx.channel().isOpen()) {
      Objects.requireNonNull(beforeDialed).fireChannelReadComplete();
    }
  }

  /**
   * Who still talks to a connection that we have closed has missed the packet that said so. It gets
   * it again, less and less often (RFC 9000, 10.2.1).
   */
  private void tooLate(Route route, InetSocketAddress sender) {
    if (route.farewell != null
        && sender.equals(route.peer)
        && Integer.bitCount(++route.late) == 1) {
      ByteBuf again = Unpooled.wrappedBuffer(route.farewell);
      Channels.unwatched(context().writeAndFlush(new DatagramPacket(again, sender)));
    }
  }

  @Override
  public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) {
    if (leaving != null
        && message instanceof DatagramPacket packet
        && packet.content().isReadable()) {
      leaving.farewell = ByteBufUtil.getBytes(packet.content());
    }
    Channels.unwatched(ctx.write(message, promise));
  }

  /** A port where nobody listens answers so, to a socket that is connected to it. */
  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    if (cause instanceof PortUnreachableException) {
      for (Route route : List.copyOf(routes.values())) {
        if (route.handshake != null) {
          Multiaddr there = QuicTransport.addressOf(route.peer);
          route.handshake.fail(new TransportException.Refused(there, cause));
        }
      }
    }
  }

  /**
   * The codec answers to whoever has sent the last packet, even if it could not decrypt it. Then it
   * gets another one that it cannot decrypt, from where the peer is.
   */
  private void accepted(Route route, DatagramPacket packet) {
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
    } else if (!route.gone) {
      ByteBuf nothing = context().alloc().directBuffer(64).writeByte(0x40);
      nothing.writeBytes(route.first).writeZero(40);
      context().fireChannelRead(new DatagramPacket(nothing, to, route.peer));
    }
  }

  private static long packetsOf(QuicChannel connection) {
    QuicConnectionStats stats = connection.collectStats().getNow();
    return stats == null ? 0 : stats.recv();
  }

  /** A short packet for a connection that is not ours, or that its sender has forgotten. */
  private void stranger(DatagramPacket packet) {
    Route route = dialed.get(packet.sender());
    if (route == null) {
      packet.release();
    } else {
      // It may end in the token of a stateless reset, whose id is random (RFC 9000, 10.3).
      packet.content().setBytes(1, route.first);
      toDialed(packet);
    }
  }

  private void newcomer(DatagramPacket packet) {
    if (!accepts || packet.content().readableBytes() < SMALLEST_INITIAL) {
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
              context().fireChannelRead(packet.retain()); // the codec names the versions it speaks
            } else if (type == QuicPacketType.INITIAL) {
              boolean crowded = isCrowded();
              tokens.demand(crowded);
              if (!token.isReadable() && crowded) {
                context().fireChannelRead(packet.retain()); // the codec sends a token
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
   * A token that is not ours proves nothing, and is no fault (RFC 9000, 8.1.3): rust-libp2p brings
   * that of the last peer which it has dialed. The codec would drop the packet, so it is shown one
   * without a token, and sends one of its own.
   */
  private void retry(DatagramPacket packet, int tokenLengthAt) {
    packet.content().setByte(tokenLengthAt, 0);
    tokens.demand(true);
    context().fireChannelRead(packet.retain());
  }

  private boolean isCrowded() {
    long now = System.nanoTime();
    if (now - secondBegan > 1_000_000_000) {
      secondBegan = now;
      unfinished = 0;
    }
    return halfOpen >= CROWDED || unfinished >= CROWDED;
  }

  /**
   * Once its listener is closed the port is still there for its connections, and refuses others.
   */
  private void admit(DatagramPacket packet, ByteBuf from, ByteBuf to) {
    Inbound receiver = inbound;
    Route route = new Route(packet.sender(), Direction.INBOUND, ByteBufUtil.getBytes(to));
    Multiaddr remote = QuicTransport.addressOf(packet.sender());
    Optional<Inbound.Permit> granted;
    try {
      granted =
          receiver == null
              ? Optional.empty()
              : receiver.admit(remote, () -> onLoop(() -> giveWay(route)));
    } catch (RuntimeException thrown) {
      transport
          .contextOf(channel().eventLoop())
          .events()
          .onIncident("listener.internal_error", remote, thrown.toString());
      granted = Optional.empty();
    }
    if (granted.isEmpty()) {
      Bytes refusal =
          ConnectionRefusedPacket.of(
              Bytes.wrap(ByteBufUtil.getBytes(to)), Bytes.wrap(ByteBufUtil.getBytes(from)));
      Channels.unwatched(
          context()
              .writeAndFlush(
                  new DatagramPacket(Unpooled.wrappedBuffer(refusal.toArray()), packet.sender())));
      return;
    }
    arriving = route;
    permit = granted.get();
    context().fireChannelRead(packet.retain());
    arriving = null;
    if (permit != null) { // the codec did not like the packet
      permit = null;
      granted.get().release();
    }
  }

  private void toDialed(DatagramPacket packet) {
    Objects.requireNonNull(beforeDialed).fireChannelRead(packet);
  }

  // Connection ids of accepted connections.

  /** The first id of a connection that is arriving, or the one that it is to come back to. */
  @Override
  public ByteBuffer newId(ByteBuffer from, ByteBuffer to, int length) {
    byte[] id = newId();
    if (arriving != null) {
      arriving.first = id;
    }
    return ByteBuffer.wrap(id);
  }

  /** One more id of a connection. */
  @Override
  public ByteBuffer newId(ByteBuffer own, int length) {
    return ByteBuffer.wrap(newId()).putLong(0, own.getLong(own.position()));
  }

  @Override
  public ByteBuffer newId(int length) {
    return ByteBuffer.wrap(newId());
  }

  @Override
  public int maxConnectionIdLength() {
    return ID;
  }

  @Override
  public boolean isIdempotent() {
    return false;
  }

  private byte[] newId() {
    byte[] id = new byte[ID];
    random.nextBytes(id);
    return id;
  }

  private static long tag(byte[] id) {
    return ByteBuffer.wrap(id).getLong();
  }

  private static boolean isFirst(Route route, ByteBuf content, int at, int size) {
    byte[] id = new byte[size];
    content.getBytes(at, id);
    return Arrays.equals(id, route.first) || Arrays.equals(id, route.original);
  }

  // Connections come and go.

  private void dialed(Route route, QuicChannel channel, Dial dial, Outcome outcome) {
    Multiaddr remote = dial.address().withoutPeerId();
    dialed.put(route.peer, route);
    add(route, channel, remote, transport.deadlines().connectMs(), outcome);
  }

  private void arrived(QuicChannel channel) {
    Route route = Objects.requireNonNull(arriving);
    Inbound.Permit granted = Objects.requireNonNull(permit);
    Inbound receiver = Objects.requireNonNull(inbound);
    permit = null;
    halfOpen++;
    unfinished++;
    transport.sockets().add(channel, () -> onLoop(() -> refuse(route)));
    add(
        route,
        channel,
        QuicTransport.addressOf(route.peer),
        transport.deadlines().upgradeMs(),
        new ListeningSocket.HalfOpen(
            transport.sockets(), channel, receiver, granted, () -> handshakeOver(channel)));
  }

  private void handshakeOver(QuicChannel channel) {
    halfOpen--;
    if (channel.isActive()) {
      unfinished--;
    }
  }

  private void add(
      Route route, QuicChannel channel, Multiaddr remote, long withinMs, Outcome outcome) {
    boolean ours = route.direction == Direction.OUTBOUND;
    InetSocketAddress own = (InetSocketAddress) channel().localAddress();
    RawConnection pipe =
        new RawConnection(
            channel,
            transport.contextOf(channel.eventLoop()),
            transport.name(),
            route.direction,
            ours ? Role.INITIATOR : Role.RESPONDER,
            QuicTransport.addressOf(QuicTransport.sourceTo(route.peer, own)),
            remote,
            false);
    QuicHandshake handshake = new QuicHandshake(pipe, this, withinMs, outcome);
    route.channel = channel;
    route.handshake = handshake;
    routes.put(tag(route.first), route);
    routes.put(tag(route.original), route);
    connections++;
    channel.closeFuture().addListener(closed -> remove(route));
    channel.pipeline().addLast(new Leaving(route), handshake);
  }

  private void remove(Route route) {
    route.gone = true;
    route.handshake = null;
    route.channel = null;
    dialed.remove(route.peer, route);
    connections--;
    closeIfUnused();
    var unused =
        channel()
            .eventLoop()
            .schedule(
                () -> {
                  routes.remove(tag(route.first));
                  routes.remove(tag(route.original));
                },
                AFTERLIFE_MS,
                TimeUnit.MILLISECONDS);
  }

  /** Ends a handshake, if it is not over, because nobody is taken any more. */
  private static void refuse(Route route) {
    if (route.handshake != null) {
      route.handshake.fail(new TransportException.TransportClosed("listener"));
    }
  }

  private void giveWay(Route route) {
    if (route.channel != null) {
      Channels.unwatched(
          route.channel.close(
              true, (int) ErrorCode.RESOURCE_LIMIT_EXCEEDED.value(), Unpooled.EMPTY_BUFFER));
    }
  }

  /** Later, for the codec may still have to say good-bye. */
  void closeIfUnused() {
    channel()
        .eventLoop()
        .execute(
            () -> {
              if (inbound == null && connections == 0) {
                Channels.close(channel());
              }
            });
  }

  private <B extends QuicCodecBuilder<B>> B configure(B codec) {
    return transport.configure(codec).localConnectionIdLength(ID);
  }

  private SegmentedDatagramPacketAllocator segments() {
    return transport.segments();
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

  /** Hears of a connection that the codec has made, before anything happens to it. */
  private static final class Made extends ChannelInitializer<QuicChannel> {
    private final Consumer<QuicChannel> receiver;

    Made(Consumer<QuicChannel> receiver) {
      this.receiver = receiver;
    }

    @Override
    protected void initChannel(QuicChannel made) {
      receiver.accept(made);
    }
  }

  /** Hears when a connection is closed by us; the last packet that it sends then is kept. */
  private final class Leaving extends ChannelOutboundHandlerAdapter {
    private final Route route;

    Leaving(Route route) {
      this.route = route;
    }

    @Override
    public void close(ChannelHandlerContext ctx, ChannelPromise promise) {
      leaving = route;
      try {
        Channels.unwatched(ctx.close(promise));
      } finally {
        leaving = null;
      }
    }
  }

  private final class Accepting implements Listener {
    @Override
    public List<Multiaddr> addresses() {
      return transport.dialable((InetSocketAddress) channel().localAddress());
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
