package io.kaiku.netty.socket;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.connection.QuicHandshake;
import io.kaiku.netty.engine.ChannelOperations;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.quic.QuicChannel;
import java.net.InetSocketAddress;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** The routing state of one connection of a {@link QuicEndpoint}. Confined to its event loop. */
final class QuicRoute {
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

  QuicRoute(InetSocketAddress peer, Direction direction, byte[] id) {
    this.peer = peer;
    this.direction = direction;
    this.firstId = id;
    this.originalId = id;
  }

  boolean isOpen() {
    return channel != null && channel.isActive();
  }

  boolean isHandshaking() {
    return handshake != null && !handshake.channel().isActive();
  }

  /** Returns whether handshake packets may be addressed to the ID at this position of a packet. */
  boolean isHandshakeId(ByteBuf content, int at, int size) {
    byte[] id = new byte[size];
    content.getBytes(at, id);
    return Arrays.equals(id, firstId) || Arrays.equals(id, originalId);
  }

  void checkHandshake() {
    if (handshake != null) {
      handshake.checkCompletion();
    }
  }

  /** Aborts an unfinished handshake, because the listener or the transport is closing. */
  void refuse() {
    if (handshake != null) {
      handshake.fail(new TransportException.TransportClosed("listener"));
    }
  }

  /** Closes the connection to make room for another. */
  void evict() {
    if (channel != null) {
      ChannelOperations.ignoreResult(
          channel.close(
              true, (int) ErrorCode.RESOURCE_LIMIT_EXCEEDED.value(), Unpooled.EMPTY_BUFFER));
    }
  }
}
