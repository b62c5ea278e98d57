package io.kaiku.webtransport;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http3.Http3DataFrame;
import io.netty.handler.codec.http3.Http3ErrorCode;
import io.netty.handler.codec.http3.Http3RequestStreamInboundHandler;
import io.netty.handler.codec.quic.QuicStreamResetException;

/** Reads the CONNECT stream of a session, whose end is the end of the session. */
abstract class ConnectStreamHandler extends Http3RequestStreamInboundHandler {
  final WebTransportSession session;
  private final Capsules capsules = new Capsules();

  ConnectStreamHandler(WebTransportSession session) {
    this.session = session;
  }

  @Override
  protected final void channelRead(ChannelHandlerContext ctx, Http3DataFrame frame) {
    try {
      ErrorCode code = session.isEnded() ? null : capsules.read(frame.content());
      if (code != null) {
        session.onRemoteClose(code);
      }
    } catch (MalformedException e) {
      session.abort(Http3ErrorCode.H3_MESSAGE_ERROR, String.valueOf(e.getMessage()));
    } finally {
      frame.release();
    }
  }

  @Override
  protected final void channelInputClosed(ChannelHandlerContext ctx) {
    session.onRemoteClose(ErrorCode.NO_ERROR);
  }

  @Override
  public final void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    if (cause instanceof QuicStreamResetException) {
      session.onRemoteClose(ErrorCode.NO_ERROR);
    } else {
      session.abort(cause);
    }
  }
}
