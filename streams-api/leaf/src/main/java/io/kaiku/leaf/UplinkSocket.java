package io.kaiku.leaf;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.leaf.core.LeafSession;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.channels.UnsupportedAddressTypeException;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/** Moves the bytes of a {@link LeafSession} over a socket. No method blocks. */
final class UplinkSocket {
  private static final int READ_BYTES = 16 << 10;

  final LeafSession session;

  private final Selector selector;
  private final Queue<InetSocketAddress> untried;
  private final long handshakeDeadlineMs;
  private final ByteBuffer input = ByteBuffer.allocate(READ_BYTES);
  private ByteBuffer output = ByteBuffer.allocate(0);
  private SocketChannel channel;
  private long connectDeadlineMs;
  private boolean hasResponded;

  /** Begins to connect. The addresses are tried in turn, each with a share of the time. */
  UplinkSocket(
      LeafSession session,
      Selector selector,
      List<InetSocketAddress> addresses,
      long handshakeDeadlineMs)
      throws IOException {
    this.session = session;
    this.selector = selector;
    this.untried = new ArrayDeque<>(addresses);
    this.handshakeDeadlineMs = handshakeDeadlineMs;
    this.channel = connectToNext(new IOException("it has no address"));
  }

  /**
   * Returns whether the uplink server has sent a frame, which shows that it has admitted the leaf.
   */
  boolean hasResponded() {
    return hasResponded;
  }

  /** Returns when {@link #poll} must be called, even if the socket is not ready. */
  long deadlineMs() {
    if (session.isEstablished()) {
      return Long.MAX_VALUE;
    }
    return channel.isConnected() ? handshakeDeadlineMs : connectDeadlineMs;
  }

  /** Returns the next input, or null after at most one read. */
  LeafSession.@Nullable Input poll() throws IOException {
    if (!finishConnect()) {
      return null;
    }
    LeafSession.Input next = session.poll(SyncSockets.nowMs());
    if (next == null && read()) {
      session.receive(Bytes.wrap(input.array(), 0, input.position()));
      next = session.poll(SyncSockets.nowMs());
    }
    if (SyncSockets.nowMs() >= deadlineMs()) {
      throw new IOException("it did not complete the handshake in time");
    }
    hasResponded |= next instanceof LeafSession.Frame;
    return next;
  }

  /** Writes as much as the socket takes. */
  void flush() throws IOException {
    if (!channel.isConnected()) {
      return;
    }
    do {
      if (!output.hasRemaining()) {
        output = session.transmit(SyncSockets.nowMs()).asByteBuffer();
      }
    } while (output.hasRemaining() && channel.write(output) > 0);
    channel.register(
        selector, SelectionKey.OP_READ | (output.hasRemaining() ? SelectionKey.OP_WRITE : 0));
  }

  /**
   * Sends a Go Away and closes the sending direction. Returns whether to await the uplink server's.
   */
  boolean beginClose() throws IOException {
    if (!session.isEstablished()) {
      return false;
    }
    session.close();
    flush();
    channel.shutdownOutput();
    return !output.hasRemaining();
  }

  /** Discards what has arrived. Returns whether the uplink server has closed its side. */
  boolean isClosedByServer() throws IOException {
    return channel.read(input.clear()) < 0;
  }

  /** Closes the socket. The kernel keeps nothing that it would send again while the leaf sleeps. */
  void close() {
    try (SocketChannel closing = channel) {
      closing.setOption(StandardSocketOptions.SO_LINGER, 0);
    } catch (IOException expected) {
      // It is closed already.
    }
  }

  private boolean read() throws IOException {
    String hint = session.isEstablished() ? "" : " during the handshake; check the network key";
    int count;
    try {
      count = channel.read(input.clear());
    } catch (IOException e) {
      throw new IOException("the connection was lost (" + Causes.describe(e) + ")" + hint, e);
    }
    if (count < 0) {
      throw new IOException("it closed the connection" + hint);
    }
    return count > 0;
  }

  private boolean finishConnect() throws IOException {
    IOException failure;
    try {
      boolean isConnected = channel.finishConnect();
      if (isConnected || SyncSockets.nowMs() < connectDeadlineMs) {
        return isConnected;
      }
      failure = new IOException("no response in time");
    } catch (IOException e) {
      failure = e;
    }
    close();
    channel = connectToNext(failure);
    return false;
  }

  private SocketChannel connectToNext(Exception previous) throws IOException {
    if (untried.isEmpty()) {
      throw new IOException("cannot connect: " + Causes.describe(previous), previous);
    }
    long nowMs = SyncSockets.nowMs();
    connectDeadlineMs = nowMs + (handshakeDeadlineMs - nowMs) / untried.size();
    SocketChannel next = SocketChannel.open();
    try {
      next.configureBlocking(false);
      next.setOption(StandardSocketOptions.TCP_NODELAY, true);
      boolean isConnected = next.connect(untried.remove());
      next.register(selector, isConnected ? SelectionKey.OP_WRITE : SelectionKey.OP_CONNECT);
      return next;
    } catch (IOException e) {
      next.close();
      return connectToNext(e);
    } catch (UnsupportedAddressTypeException e) {
      next.close();
      return connectToNext(new IOException("this host has no IPv6", e));
    }
  }
}
