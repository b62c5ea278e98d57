package io.kaiku.webtransport;

import io.kaiku.kernel.net.End;
import io.kaiku.netty.connection.QuicHandshake;
import io.kaiku.netty.connection.RawConnection;
import io.kaiku.netty.connection.UpgradeHandler;
import io.kaiku.netty.engine.ChannelOperations;
import io.kaiku.wire.SecurityProtocol.Handshake;
import io.kaiku.wire.SecurityProtocol.HandshakeResult;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import io.kaiku.wire.noise.NoiseProtocol;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.quic.QuicStreamChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Completes a connection once its session is established and Noise has authenticated the remote
 * peer. Streams that arrive earlier are not read until then, so QUIC's limits bound them.
 */
class SessionHandshake extends QuicHandshake {
  /** The muxer name that WebTransport connections report. */
  static final String MUXER = "/webtransport";

  /** The ID of the client's first stream after the CONNECT stream. */
  private static final long NOISE_STREAM = 4;

  /** How long a refused client has to receive its HTTP response. */
  private static final long REFUSAL_LINGER_MS = 250;

  private final RawConnection raw;
  private final WebTransportSession session;
  private final Supplier<Handshake> newNoise;
  private final List<QuicStreamChannel> earlyStreams = new ArrayList<>(0);
  private boolean established;
  private @Nullable HandshakeResult authenticated;

  SessionHandshake(
      RawConnection raw,
      WebTransportSession session,
      Supplier<Handshake> newNoise,
      Executor afterRead,
      long timeoutMs,
      UpgradeHandler.Callback callback) {
    super(raw, afterRead, timeoutMs, callback);
    this.raw = raw;
    this.session = session;
    this.newNoise = newNoise;
  }

  @Override
  public void channelActive(ChannelHandlerContext ctx) {
    // TLS does not authenticate the client, so the handshake continues.
  }

  @Override
  protected final String step() {
    if (established) {
      return "the Noise handshake";
    }
    return channel().isActive() ? "the WebTransport handshake" : super.step();
  }

  @Override
  public final void channelRead(ChannelHandlerContext ctx, Object message) {
    QuicStreamChannel stream = (QuicStreamChannel) message;
    if (stream.streamId() == NOISE_STREAM) {
      stream.pipeline().addLast(newNoiseStream());
      ChannelOperations.ignoreResult(ctx.channel().eventLoop().register(stream));
    } else {
      earlyStreams.add(stream);
    }
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    switch (event) {
      case WebTransportSession.Event.Established ignored -> {
        established = true;
        completeIfReady();
      }
      case WebTransportSession.Event.Refused(String reason) -> {
        var unused =
            raw.schedule(
                REFUSAL_LINGER_MS,
                () -> reject(new WireException(Fault.MALFORMED_HANDSHAKE, reason)));
      }
      case End ignored ->
          reject(new WireException(Fault.ENDED_EARLY, "the remote peer closed the session"));
      default -> super.userEventTriggered(ctx, event);
    }
  }

  /** Returns the handler for the stream that carries the Noise handshake. */
  final NoiseStreamHandler newNoiseStream() {
    return new NoiseStreamHandler(
        newNoise.get(),
        result -> {
          authenticated = result;
          completeIfReady();
        },
        this::reject);
  }

  private void completeIfReady() {
    if (!established || authenticated == null) {
      return;
    }
    if (complete(
        raw.facts(authenticated.remoteKey(), authenticated.network(), NoiseProtocol.ID, MUXER),
        session)) {
      earlyStreams.forEach(session::deliver);
    }
    earlyStreams.clear();
  }
}
