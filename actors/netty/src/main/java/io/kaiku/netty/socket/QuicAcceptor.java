package io.kaiku.netty.socket;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.netty.engine.ChannelOperations;
import io.kaiku.wire.quic.ConnectionRefusedPacket;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.socket.DatagramPacket;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicConnectionIdGenerator;
import io.netty.handler.codec.quic.QuicHeaderParser;
import io.netty.handler.codec.quic.QuicPacketType;
import java.nio.ByteBuffer;
import java.security.SecureRandom;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Decides on admission and Retry for the inbound connections of a {@link QuicEndpoint}, before the
 * server codec creates any state, and generates their connection IDs. Confined to the endpoint's
 * event loop.
 */
final class QuicAcceptor implements QuicConnectionIdGenerator {
  /** Minimum size of a datagram that carries a client's Initial packet (RFC 9000, 14.1). */
  private static final int MIN_INITIAL_BYTES = 1_200;

  private static final int VERSION_1 = 1;

  /**
   * The handshake count at which address validation starts. New clients are sent a Retry once this
   * many handshakes are in progress, or have started in the current second without succeeding.
   */
  private static final int RETRY_THRESHOLD = 64;

  private final AbstractQuicTransport transport;
  private final QuicEndpoint endpoint;
  private final RetryTokenHandler tokens;
  private final QuicHeaderParser headers = new QuicHeaderParser(QuicEndpoint.ID_LENGTH);
  private @Nullable Inbound inbound;

  /**
   * The connection that the server codec is currently creating; {@code permit} is its admission.
   */
  private @Nullable QuicRoute accepting;

  private Inbound.@Nullable Permit permit;

  private int halfOpen;

  /** Handshakes started in the current second that have not succeeded. */
  private int unfinished;

  private long windowStartNanos = System.nanoTime();

  QuicAcceptor(AbstractQuicTransport transport, QuicEndpoint endpoint, SecureRandom random) {
    this.transport = transport;
    this.endpoint = endpoint;
    this.tokens = new RetryTokenHandler(random);
  }

  RetryTokenHandler tokens() {
    return tokens;
  }

  void start(Inbound receiver) {
    inbound = receiver;
  }

  void stop() {
    inbound = null;
  }

  boolean isListening() {
    return inbound != null;
  }

  /** Handles a long-header packet with an unknown connection ID. */
  void onPacket(DatagramPacket packet) {
    if (packet.content().readableBytes() < MIN_INITIAL_BYTES) {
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
              endpoint.context().fireChannelRead(packet.retain()); // triggers Version Negotiation
            } else if (type == QuicPacketType.INITIAL) {
              boolean underLoad = isUnderLoad();
              tokens.requireToken(underLoad);
              if (!token.isReadable() && underLoad) {
                endpoint.context().fireChannelRead(packet.retain()); // triggers a Retry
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
    endpoint.context().fireChannelRead(packet.retain());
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
    QuicRoute route = new QuicRoute(packet.sender(), Direction.INBOUND, ByteBufUtil.getBytes(to));
    Multiaddr remote = transport.addressOf(packet.sender());
    Optional<Inbound.Permit> granted;
    try {
      granted =
          receiver == null
              ? Optional.empty()
              : receiver.admit(remote, () -> endpoint.onLoop(route::evict));
    } catch (RuntimeException thrown) {
      transport
          .contextOf(endpoint.context().channel().eventLoop())
          .observer()
          .onIncident("listener.internal_error", remote, thrown.toString());
      granted = Optional.empty();
    }
    if (granted.isEmpty()) {
      Bytes refusal =
          ConnectionRefusedPacket.of(
              Bytes.wrap(ByteBufUtil.getBytes(to)), Bytes.wrap(ByteBufUtil.getBytes(from)));
      ChannelOperations.ignoreResult(
          endpoint
              .context()
              .writeAndFlush(
                  new DatagramPacket(Unpooled.wrappedBuffer(refusal.toArray()), packet.sender())));
      return;
    }
    accepting = route;
    permit = granted.get();
    endpoint.context().fireChannelRead(packet.retain());
    accepting = null;
    if (permit != null) { // the codec rejected the packet
      permit = null;
      granted.get().release();
    }
  }

  /** Starts the handshake on a channel that the server codec has created. */
  void onChannel(QuicChannel channel) {
    QuicRoute route = Objects.requireNonNull(accepting);
    Inbound.Permit granted = Objects.requireNonNull(permit);
    Inbound receiver = Objects.requireNonNull(inbound);
    permit = null;
    halfOpen++;
    unfinished++;
    transport.channels().add(channel, () -> endpoint.onLoop(route::refuse));
    InboundUpgrade upgrade =
        new InboundUpgrade(
            transport.channels(), channel, receiver, granted, () -> onHandshakeDone(channel));
    try {
      endpoint.add(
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
    if (channel.isOpen()) {
      unfinished--;
    }
  }

  // Connection IDs of inbound connections.

  /** Returns the first ID of the connection being accepted, or the ID for a Retry packet. */
  @Override
  public ByteBuffer newId(ByteBuffer from, ByteBuffer to, int length) {
    byte[] id = endpoint.newId();
    if (accepting != null) {
      accepting.firstId = id;
    }
    return ByteBuffer.wrap(id);
  }

  /** Returns an additional ID with the same tag as an existing one. */
  @Override
  public ByteBuffer newId(ByteBuffer local, int length) {
    return ByteBuffer.wrap(endpoint.newId()).putLong(0, local.getLong(local.position()));
  }

  @Override
  public ByteBuffer newId(int length) {
    return ByteBuffer.wrap(endpoint.newId());
  }

  @Override
  public int maxConnectionIdLength() {
    return QuicEndpoint.ID_LENGTH;
  }

  @Override
  public boolean isIdempotent() {
    return false;
  }
}
