package io.kaiku.webtransport;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.netty.engine.ChannelOperations;
import io.kaiku.wire.SecurityProtocol.Handshake;
import io.kaiku.wire.SecurityProtocol.HandshakeResult;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.ChannelInputShutdownReadComplete;
import io.netty.handler.codec.quic.QuicStreamFrame;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** Runs a Noise handshake on a stream, and then closes the stream. It reports one outcome. */
final class NoiseStreamHandler extends ChannelInboundHandlerAdapter {
  private final Handshake noise;
  private final Consumer<HandshakeResult> onSuccess;
  private final Consumer<WireException> onFailure;
  private boolean done;

  NoiseStreamHandler(
      Handshake noise, Consumer<HandshakeResult> onSuccess, Consumer<WireException> onFailure) {
    this.noise = noise;
    this.onSuccess = onSuccess;
    this.onFailure = onFailure;
  }

  @Override
  public void channelActive(ChannelHandlerContext ctx) {
    List<Bytes> out = new ArrayList<>(1);
    noise.start(out);
    send(ctx, out);
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    ByteBuf in = (ByteBuf) message;
    try {
      if (!done) {
        receive(ctx, in);
      }
    } catch (WireException e) {
      fail(e);
    } finally {
      in.release();
    }
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (event == ChannelInputShutdownReadComplete.INSTANCE) {
      fail(new WireException(Fault.ENDED_EARLY, "the remote peer closed the stream"));
    }
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    fail(new WireException(Fault.MALFORMED_HANDSHAKE, Causes.describe(cause)));
    ChannelOperations.close(ctx);
  }

  private void receive(ChannelHandlerContext ctx, ByteBuf in) throws WireException {
    List<Bytes> out = new ArrayList<>(1);
    HandshakeResult result = noise.receive(in, out);
    send(ctx, out);
    if (result != null) {
      done = true;
      ChannelOperations.ignoreResult(ctx.writeAndFlush(QuicStreamFrame.EMPTY_FIN));
      onSuccess.accept(result);
    }
  }

  private void fail(WireException failure) {
    if (!done) {
      done = true;
      onFailure.accept(failure);
    }
  }

  private static void send(ChannelHandlerContext ctx, List<Bytes> messages) {
    for (Bytes message : messages) {
      ChannelOperations.ignoreResult(ctx.writeAndFlush(Unpooled.wrappedBuffer(message.toArray())));
    }
  }
}
