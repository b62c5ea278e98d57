package io.kaiku.nats.transport;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.codec.CodecException;
import io.netty.handler.codec.http.websocketx.BinaryWebSocketFrame;
import io.netty.handler.codec.http.websocketx.WebSocketFrame;
import io.netty.handler.codec.http.websocketx.WebSocketHandshakeException;
import io.netty.handler.codec.http.websocketx.WebSocketServerProtocolHandler;
import io.netty.handler.ssl.SslHandler;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLPeerUnverifiedException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One connection of a client. Only the event loop may use it. */
public final class Link {
  /** The unsent bytes from which a connection is {@linkplain #isBusy busy}. */
  private static final int BUSY_BYTES = 1 << 20;

  private static final int CHUNK_BYTES = 64 << 10;
  private static final long CLOSE_TIMEOUT_MS = 1_000;
  private static final Logger LOG = LoggerFactory.getLogger(Link.class);

  private final Channel channel;
  private final boolean isWebSocket;
  private final @Nullable SSLEngine tls;
  private final Runnable flushTask = this::flush;
  private @Nullable Listener listener;
  private @Nullable ByteBuf chunk;
  private int lastChunkBytes;
  private long unsentBytes;
  private long sentBytes;

  /** The bytes that have been read, but wait for the rest of their WebSocket frame. */
  private long undecodedBytes;

  /** Receives the events of a connection on the event loop. */
  public interface Listener {
    /** The server should now {@linkplain #greet greet} the client. */
    void onOpen();

    /** Takes all readable bytes of a buffer, which it must not keep. */
    void onInput(ByteBuf bytes);

    /** No more input is waiting. */
    void onInputPaused();

    /** The memory that the connection holds may have changed. */
    void onBuffersChanged();

    /**
     * The socket has accepted output. The listener must not write to the connection or close it.
     */
    void onOutputSent();

    /** The connection is no longer {@linkplain #isBusy busy}. */
    void onDrained();

    void onClosed();
  }

  Link(Channel channel, boolean isWebSocket, @Nullable SSLEngine tls) {
    this.channel = channel;
    this.isWebSocket = isWebSocket;
    this.tls = tls;
  }

  /** Adds the handlers that pass the input on, around those of the transport. */
  void attach(Listener receiver) {
    listener = receiver;
    if (isWebSocket) {
      channel.pipeline().addFirst(new RawInput(receiver));
    }
    channel.pipeline().addLast(new Input(receiver));
  }

  /** Returns whether the client must start TLS after the greeting. */
  public boolean upgradesToTls() {
    return tls != null && !isWebSocket;
  }

  /** Sends the first line. */
  public void greet(String line) {
    ByteBufUtil.writeUtf8(output(), line);
    flush();
    if (upgradesToTls()) {
      channel.pipeline().addFirst(new SslHandler(tls));
    }
  }

  /** Returns the certificates that the client has presented, if any. */
  public List<X509Certificate> certificates() {
    try {
      return tls == null
          ? List.of()
          : Stream.of(tls.getSession().getPeerCertificates())
              .map(X509Certificate.class::cast)
              .toList();
    } catch (SSLPeerUnverifiedException none) {
      return List.of();
    }
  }

  /** Returns the buffer for the next frame, which is sent after the current task of the loop. */
  public ByteBuf output() {
    if (chunk != null && chunk.readableBytes() >= CHUNK_BYTES) {
      flush();
    }
    if (chunk == null) {
      chunk = channel.alloc().ioBuffer(Math.min(lastChunkBytes, CHUNK_BYTES) + 512);
      channel.eventLoop().execute(flushTask);
    }
    return chunk;
  }

  /** Sends the output now, instead of after the current task. */
  public void flush() {
    ByteBuf full = chunk;
    if (full == null) {
      return;
    }
    chunk = null;
    int size = full.readableBytes();
    // A buffer that waits takes its whole capacity.
    int memory = full.capacity();
    lastChunkBytes = size;
    unsentBytes += memory;
    ChannelFuture written =
        channel.writeAndFlush(isWebSocket ? new BinaryWebSocketFrame(full) : full);
    if (written.isDone()) {
      unsentBytes -= memory;
      sentBytes += size;
      Objects.requireNonNull(listener).onOutputSent();
    } else {
      var unused = written.addListener(result -> onSent(size, memory));
      // The caller may be iterating over clients, so the listener must not close one now.
      channel.eventLoop().execute(Objects.requireNonNull(listener)::onBuffersChanged);
    }
  }

  private void onSent(int size, int memory) {
    boolean wasBusy = isBusy();
    unsentBytes -= memory;
    sentBytes += size;
    Objects.requireNonNull(listener).onOutputSent();
    if (wasBusy && !isBusy()) {
      channel.eventLoop().execute(Objects.requireNonNull(listener)::onDrained);
    }
  }

  /** Returns whether so much output waits that senders which can wait should do so. */
  public boolean isBusy() {
    return unsentBytes >= BUSY_BYTES;
  }

  /** Returns the memory of the output that waits for the client. */
  public long unsentBytes() {
    return unsentBytes + (chunk == null ? 0 : chunk.capacity());
  }

  /** Returns the total of the output that the socket has taken. */
  public long sentBytes() {
    return sentBytes;
  }

  public long undecodedBytes() {
    return undecodedBytes;
  }

  public InetSocketAddress localAddress() {
    return (InetSocketAddress) channel.localAddress();
  }

  /** Returns the IP address of the client, or an empty string. */
  public String remoteHost() {
    return channel.remoteAddress() instanceof InetSocketAddress address
        ? address.getHostString()
        : "";
  }

  public void setReading(boolean isReading) {
    channel.config().setAutoRead(isReading);
  }

  /** Closes the connection after its output is sent, or at once if the client is behind. */
  public void close() {
    flush();
    if (isBusy()) {
      var unused = channel.pipeline().firstContext().close();
    } else {
      var unusedClose =
          channel.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(ChannelFutureListener.CLOSE);
      Runnable giveUp =
          () -> {
            var unusedForced = channel.close();
          };
      var unusedTimer =
          channel.eventLoop().schedule(giveUp, CLOSE_TIMEOUT_MS, TimeUnit.MILLISECONDS);
    }
  }

  /** Returns the address of the client. */
  @Override
  public String toString() {
    return channel.remoteAddress() instanceof InetSocketAddress address
        ? address.getHostString() + ":" + address.getPort()
        : "an unknown address";
  }

  private final class RawInput extends ChannelInboundHandlerAdapter {
    private final Listener receiver;

    RawInput(Listener receiver) {
      this.receiver = receiver;
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
      undecodedBytes += ((ByteBuf) message).readableBytes();
      context.fireChannelRead(message);
      // Netty answers the pings of a WebSocket, even if the client reads nothing.
      if (channel.bytesBeforeWritable() > 2 * unsentBytes + BUSY_BYTES) {
        var unused = context.close();
      }
      receiver.onBuffersChanged();
    }
  }

  private final class Input extends SimpleChannelInboundHandler<Object> {
    private final Listener receiver;

    Input(Listener receiver) {
      this.receiver = receiver;
    }

    @Override
    public void channelActive(ChannelHandlerContext context) {
      if (!isWebSocket) {
        receiver.onOpen();
      }
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
      if (event instanceof WebSocketServerProtocolHandler.HandshakeComplete) {
        receiver.onOpen();
      }
    }

    @Override
    protected void channelRead0(ChannelHandlerContext context, Object message) {
      undecodedBytes = 0;
      receiver.onInput(
          message instanceof WebSocketFrame frame ? frame.content() : (ByteBuf) message);
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext context) {
      receiver.onInputPaused();
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
      receiver.onClosed();
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
      if (cause instanceof IOException
          || cause instanceof CodecException
          || cause instanceof WebSocketHandshakeException) {
        LOG.debug("closing the connection from {}", Link.this, cause);
      } else {
        LOG.error("closing the connection from {} after a fault", Link.this, cause);
      }
      var unused = context.close();
    }
  }
}
