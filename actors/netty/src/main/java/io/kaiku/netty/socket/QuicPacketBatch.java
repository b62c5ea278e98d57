package io.kaiku.netty.socket;

import io.kaiku.kernel.machine.Direction;
import io.kaiku.netty.connection.QuicInternals;
import io.kaiku.netty.engine.ChannelOperations;
import io.netty.channel.socket.DatagramPacket;
import io.netty.handler.codec.quic.QuicChannel;
import java.io.IOException;
import java.util.Objects;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Batches consecutive packets of one connection. The codec scans all streams of a connection for
 * each packet, so many idle streams would slow down a busy one. Only the last packet of a batch
 * goes through the codec; the earlier ones go directly to quiche. Confined to an event loop.
 */
final class QuicPacketBatch {
  /** Maximum packets passed directly to quiche before one goes through the codec. */
  private static final int MAX_PACKETS = 64;

  private final BiConsumer<QuicRoute, DatagramPacket> codec;

  /** The latest packet, which the codec has not seen yet. */
  private @Nullable DatagramPacket tail;

  private @Nullable QuicRoute tailRoute;

  /** The number of packets that have been passed directly to quiche. */
  private int size;

  QuicPacketBatch(BiConsumer<QuicRoute, DatagramPacket> codec) {
    this.codec = codec;
  }

  void add(QuicRoute route, DatagramPacket packet) {
    DatagramPacket before = tail;
    QuicRoute previousRoute = tailRoute;
    tail = packet;
    tailRoute = route;
    if (before == null) {
      return;
    }
    if (previousRoute != route
        || !route.isOpen()
        || size == MAX_PACKETS
        || !QuicInternals.canReceiveDirectly(before.content())) {
      size = 0;
      codec.accept(Objects.requireNonNull(previousRoute), before);
      return;
    }
    size++;
    QuicChannel connection = Objects.requireNonNull(route.channel);
    boolean valid = QuicInternals.receiveDirectly(connection, before.content());
    if (valid
        && route.direction == Direction.INBOUND
        && QuicInternals.lacksConnectionIds(connection)) {
      // The packet retired an ID, and only the codec issues a new one. Until it has, quiche treats
      // a retransmitted RETIRE_CONNECTION_ID as fatal. The packet is already consumed, so quiche
      // drops it.
      codec.accept(route, before);
      return;
    }
    before.release();
    if (!valid) {
      connection.pipeline().fireExceptionCaught(new IOException("QUIC protocol violation"));
      ChannelOperations.close(connection);
    }
  }

  /** Ends the batch, at the end of a read loop. */
  void flush() {
    DatagramPacket last = tail;
    if (last != null) {
      tail = null;
      size = 0;
      codec.accept(Objects.requireNonNull(tailRoute), last);
    }
  }

  /** Drops the pending packet, because the socket has closed. */
  void discard() {
    if (tail != null) {
      tail.release();
      tail = null;
    }
  }
}
