package io.kaiku.netty.connection;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import io.kaiku.netty.engine.ChannelOperations;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicConnectionCloseEvent;
import io.netty.handler.codec.quic.QuicStreamChannel;
import io.netty.handler.codec.quic.QuicStreamType;

/** The mapping of {@code /quic-v1}: streams have no header, and error codes are QUIC's own. */
enum DirectQuicMapping implements QuicMapping {
  INSTANCE;

  @Override
  public Bytes streamHeader() {
    return Bytes.EMPTY;
  }

  @Override
  public long encodeReset(ErrorCode code) {
    return encodeClose(code);
  }

  @Override
  public ErrorCode decodeReset(long code) {
    return ErrorCode.ofWire(code);
  }

  /** Opens a stream and resets it before its first byte. */
  @Override
  public boolean probe(QuicChannel channel) {
    if (channel.peerAllowedStreams(QuicStreamType.BIDIRECTIONAL) <= 0) {
      return false;
    }
    var unused = channel.createStream(QuicStreamType.BIDIRECTIONAL, new Probe());
    return true;
  }

  @Override
  public boolean announceClose(ErrorCode code) {
    return false;
  }

  /** Maps an error code to 31 bits, because a larger one makes the codec abort the process. */
  @Override
  public int encodeClose(ErrorCode code) {
    long value = code.value();
    return (int) (value > Integer.MAX_VALUE ? ErrorCode.CODE_OUT_OF_RANGE.value() : value);
  }

  @Override
  public End decodeClose(QuicConnectionCloseEvent closed) {
    return new End(End.By.PEER, ErrorCode.ofWire(closed.error()), "");
  }

  /** Resets a probe stream immediately, and releases it when the remote peer has reset it too. */
  private static final class Probe extends ChannelInboundHandlerAdapter {
    @Override
    public void channelActive(ChannelHandlerContext ctx) {
      ChannelOperations.ignoreResult(((QuicStreamChannel) ctx.channel()).shutdownOutput(0));
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
      ChannelOperations.close(ctx);
      QuicStreamChannel stream = (QuicStreamChannel) ctx.channel();
      QuicMuxer muxer = stream.parent().pipeline().get(QuicMuxer.class);
      if (muxer != null) {
        muxer.releaseStream(stream);
      }
    }
  }
}
