package io.kaiku.netty.connection;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Datagrams;
import io.netty.buffer.ByteBuf;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.util.collection.LongObjectHashMap;
import io.netty.util.collection.LongObjectMap;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Iterator;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Sends and receives the unreliable datagrams of a QUIC connection (RFC 9221). Each datagram starts
 * with the ID of the stream that it belongs to (libp2p specs: datagrams, pull request 680).
 */
final class QuicDatagrams {
  /** Maximum outbound datagrams waiting for the event loop; further ones are dropped. */
  private static final int MAX_QUEUED = 256;

  /** Maximum datagrams buffered for streams without a receiver; the oldest is dropped first. */
  private static final int MAX_EARLY = 64;

  private static final int MAX_ID_BYTES = 8;

  private final MuxedConnection owner;
  private final QuicMuxer muxer;
  private final QuicChannel channel;
  private final AtomicInteger queued = new AtomicInteger();
  private final LongObjectMap<Consumer<Bytes>> receivers = new LongObjectHashMap<>(1);
  private final ArrayDeque<EarlyDatagram> early = new ArrayDeque<>(0);
  private volatile int maxSize;

  private record EarlyDatagram(long stream, Bytes data) {}

  QuicDatagrams(MuxedConnection owner, QuicMuxer muxer, QuicChannel channel) {
    this.owner = owner;
    this.muxer = muxer;
    this.channel = channel;
  }

  /** Sets the largest datagram that the remote peer accepts, including the stream ID. */
  void setRemoteMaxSize(int bytes) {
    maxSize = QuicInternals.canSendDatagrams() ? Math.max(0, bytes - MAX_ID_BYTES) : 0;
  }

  /**
   * Returns the datagram channel of a stream, or null if this connection has no datagram support.
   */
  @Nullable Datagrams forStream(QuicStream stream) {
    return maxSize == 0 ? null : new StreamDatagrams(stream);
  }

  void received(ByteBuf datagram) {
    int idSize = datagram.isReadable() ? 1 << (datagram.getUnsignedByte(0) >> 6) : 1;
    if (datagram.readableBytes() < idSize) {
      muxer.close(ErrorCode.PROTOCOL_VIOLATION, "a datagram has no stream ID");
      return;
    }
    long id = datagram.readByte() & 0x3f;
    for (int i = 1; i < idSize; i++) {
      id = id << 8 | datagram.readUnsignedByte();
    }
    byte[] data = new byte[datagram.readableBytes()];
    datagram.readBytes(data);
    Consumer<Bytes> receiver = receivers.get(id);
    if (receiver != null) {
      receiver.accept(Bytes.wrap(data));
      return;
    }
    if (early.size() == MAX_EARLY) {
      early.remove();
    }
    early.add(new EarlyDatagram(id, Bytes.wrap(data)));
  }

  /** Sets the receiver of the datagrams with an ID that no stream has. */
  void setReceiver(long id, Consumer<Bytes> receiver) {
    receivers.put(id, receiver);
  }

  void removeReceiver(long stream) {
    receivers.remove(stream);
  }

  /** Returns the variable-length integer that begins the datagrams of a stream. */
  static Bytes prefixOf(long stream) {
    return Bytes.wrap(
        stream < 1 << 14
            ? ByteBuffer.allocate(Short.BYTES).putShort((short) (1 << 14 | stream)).array()
            : ByteBuffer.allocate(Long.BYTES).putLong(3L << 62 | stream).array());
  }

  /** Queues a datagram in the codec, and returns false if that drops it. */
  static boolean send(QuicChannel channel, long stream, Bytes data) {
    ByteBuf out = channel.alloc().directBuffer(MAX_ID_BYTES + data.size());
    try {
      out.writeBytes(prefixOf(stream).array());
      out.writeBytes(data.array(), data.offset(), data.size());
      return QuicInternals.sendDatagram(channel, out);
    } finally {
      out.release();
    }
  }

  private final class StreamDatagrams implements Datagrams {
    private final QuicStream stream;

    StreamDatagrams(QuicStream stream) {
      this.stream = stream;
    }

    @Override
    public int largest() {
      return maxSize;
    }

    @Override
    public void send(Bytes data, Runnable dropped) {
      if (queued.incrementAndGet() > MAX_QUEUED) {
        queued.decrementAndGet();
        dropped.run();
        return;
      }
      owner.run(
          () -> {
            queued.decrementAndGet();
            if (stream.isEnded() || !QuicDatagrams.send(channel, stream.id(), data)) {
              dropped.run();
            }
          });
    }

    @Override
    public void receive(Consumer<Bytes> receiver) {
      owner.execute(
          () -> {
            if (!stream.isEnded()) {
              receivers.put(stream.id(), receiver);
              for (Iterator<EarlyDatagram> iterator = early.iterator(); iterator.hasNext(); ) {
                EarlyDatagram next = iterator.next();
                if (next.stream == stream.id()) {
                  iterator.remove();
                  receiver.accept(next.data);
                }
              }
            }
          });
    }
  }
}
