package io.kaiku.webtransport;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import io.kaiku.netty.connection.QuicMapping;
import io.kaiku.netty.connection.RawConnection;
import io.kaiku.netty.engine.ChannelOperations;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.http3.DefaultHttp3DataFrame;
import io.netty.handler.codec.http3.DefaultHttp3UnknownFrame;
import io.netty.handler.codec.http3.Http3;
import io.netty.handler.codec.http3.Http3ConnectionHandler;
import io.netty.handler.codec.http3.Http3ErrorCode;
import io.netty.handler.codec.http3.Http3Exception;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicConnectionCloseEvent;
import io.netty.handler.codec.quic.QuicDatagramExtensionEvent;
import io.netty.handler.codec.quic.QuicStreamChannel;
import io.netty.handler.codec.quic.QuicStreamResetException;
import io.netty.handler.codec.quic.QuicStreamType;
import io.netty.util.ReferenceCountUtil;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The one WebTransport session of a QUIC connection. Confined to the connection's event loop.
 *
 * <p>Netty's HTTP/3 codec takes every bidirectional stream for a request. This class therefore puts
 * a handler on each side of it, and passes it only the CONNECT stream and the unidirectional
 * streams. All other streams, and the user events of {@link Event}, go to the handler at the end of
 * the pipeline: first the {@link SessionHandshake}, and then the muxer.
 */
final class WebTransportSession implements QuicMapping {
  /** The ID of the CONNECT stream, which identifies the session. */
  static final long ID = 0;

  /**
   * The limit for the whole connection. HTTP/3 needs three, and a client may add some of a reserved
   * type. libp2p uses none.
   */
  static final int MAX_UNIDIRECTIONAL_STREAMS = 16;

  /** A frame type that every HTTP/3 peer ignores (RFC 9114, 7.2.8). */
  private static final long RESERVED_FRAME = 0x40;

  /** The outcome of the CONNECT request. */
  sealed interface Event {
    record Established() implements Event {}

    record Refused(String reason) implements Event {}
  }

  private final RawConnection raw;
  private final QuicChannel channel;
  private @Nullable ChannelHandlerContext afterHttp3;
  private @Nullable QuicStreamChannel connectStream;
  private @Nullable ChannelFuture lastProbe;
  private int unidirectionalStreams;
  private boolean acceptsDatagrams;
  private boolean ended;

  WebTransportSession(RawConnection raw) {
    this.raw = raw;
    this.channel = (QuicChannel) raw.channel();
  }

  /** Adds the HTTP/3 codec to the connection's pipeline. */
  void install(Http3ConnectionHandler http3) {
    channel.pipeline().addLast(new BeforeHttp3(), http3, new AfterHttp3());
  }

  /** Passes a WebTransport stream to the last handler. */
  void deliver(QuicStreamChannel stream) {
    afterHttp3().fireChannelRead(stream);
  }

  boolean isEnded() {
    return ended;
  }

  void onEstablished(QuicStreamChannel stream) {
    connectStream = stream;
    afterHttp3().fireUserEventTriggered(new Event.Established());
  }

  void onRefused(String reason) {
    afterHttp3().fireUserEventTriggered(new Event.Refused(reason));
  }

  void onRemoteClose(ErrorCode code) {
    if (!ended) {
      ended = true;
      afterHttp3().fireUserEventTriggered(new End(End.By.PEER, code, ""));
    }
  }

  /** Closes the connection after a failure in the HTTP/3 codec. */
  void abort(Throwable cause) {
    abort(
        cause instanceof Http3Exception error
            ? error.errorCode()
            : Http3ErrorCode.H3_GENERAL_PROTOCOL_ERROR,
        cause.toString());
  }

  /** Closes the connection because the remote peer has violated HTTP/3 or a limit. */
  void abort(Http3ErrorCode code, String reason) {
    if (!ended) {
      ended = true;
      raw.reportIncident("connection.muxer_violation", reason);
    }
    ChannelOperations.ignoreResult(channel.close(true, code.code(), Unpooled.EMPTY_BUFFER));
  }

  @Override
  public Bytes streamHeader() {
    return StreamHeaderDecoder.HEADER;
  }

  @Override
  public long encodeReset(ErrorCode code) {
    return Http3Profile.encodeReset(code);
  }

  @Override
  public ErrorCode decodeReset(long code) {
    return Http3Profile.decodeReset(code);
  }

  /**
   * Sends an empty frame on the control stream. A stream that is reset before its header, as plain
   * QUIC uses, is an error in HTTP/3. If unread substreams have used up the connection's window, it
   * sends an empty datagram instead, which needs no credit but which the page can see.
   */
  @Override
  public boolean probe(QuicChannel connection) {
    QuicStreamChannel control = Http3.getLocalControlStream(connection);
    if (control != null && (lastProbe == null || lastProbe.isDone())) {
      lastProbe =
          control.writeAndFlush(
              new DefaultHttp3UnknownFrame(RESERVED_FRAME, Unpooled.EMPTY_BUFFER));
      if (lastProbe.isSuccess()) {
        return true;
      }
    }
    if (acceptsDatagrams) {
      ChannelOperations.ignoreResult(
          connection.writeAndFlush(connection.alloc().directBuffer(1).writeByte((int) ID)));
    }
    return acceptsDatagrams;
  }

  @Override
  public boolean announceClose(ErrorCode code) {
    if (ended || connectStream == null) {
      return false;
    }
    connectStream
        .writeAndFlush(new DefaultHttp3DataFrame(Capsules.close(code)))
        .addListener(QuicStreamChannel.SHUTDOWN_OUTPUT);
    return true;
  }

  @Override
  public int encodeClose(ErrorCode code) {
    return Http3ErrorCode.H3_NO_ERROR.code();
  }

  @Override
  public End decodeClose(QuicConnectionCloseEvent closed) {
    boolean graceful = closed.error() == 0 || closed.error() == Http3ErrorCode.H3_NO_ERROR.code();
    return new End(
        End.By.PEER,
        ErrorCode.NO_ERROR,
        graceful ? "" : "HTTP/3 error 0x" + Integer.toHexString(closed.error()));
  }

  private ChannelHandlerContext afterHttp3() {
    return Objects.requireNonNull(afterHttp3, "afterHttp3");
  }

  /** Routes inbound streams. Drops datagrams, which HTTP/3 must offer but libp2p does not use. */
  private final class BeforeHttp3 extends ChannelInboundHandlerAdapter {
    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
      if (!(message instanceof QuicStreamChannel stream)) {
        ReferenceCountUtil.release(message);
      } else if (stream.type() == QuicStreamType.BIDIRECTIONAL && stream.streamId() != ID) {
        stream.pipeline().addLast(new StreamHeaderDecoder());
        deliver(stream);
      } else if (stream.streamId() == ID || ++unidirectionalStreams <= MAX_UNIDIRECTIONAL_STREAMS) {
        ctx.fireChannelRead(stream);
      } else {
        abort(Http3ErrorCode.H3_EXCESSIVE_LOAD, "too many unidirectional streams");
      }
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
      if (event instanceof QuicDatagramExtensionEvent) {
        acceptsDatagrams = true;
      } else {
        ctx.fireUserEventTriggered(event);
      }
    }
  }

  /** Registers the streams that the HTTP/3 codec has taken. */
  private final class AfterHttp3 extends ChannelInboundHandlerAdapter {
    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
      afterHttp3 = ctx;
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
      QuicStreamChannel stream = (QuicStreamChannel) message;
      stream.pipeline().addLast(new StreamFailures());
      ChannelOperations.ignoreResult(channel.eventLoop().register(stream));
    }
  }

  /** Handles the exceptions of HTTP/3's own streams, which Netty would log for each one. */
  private final class StreamFailures extends ChannelInboundHandlerAdapter {
    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
      if (cause instanceof QuicStreamResetException) {
        ChannelOperations.close(ctx); // the codec closes the connection if it needs this stream
      } else {
        abort(cause);
      }
    }
  }
}
