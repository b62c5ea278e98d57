package io.kaiku.netty.connection;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.netty.tls.PeerTrustManager;
import io.kaiku.netty.tls.TlsProtocol;
import io.kaiku.wire.WireException;
import io.kaiku.wire.tls.PeerCertificate.VerifiedIdentity;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.SslEarlyDataReadyEvent;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import javax.net.ssl.SSLEngine;
import org.jspecify.annotations.Nullable;

/**
 * The handshake of {@code /quic-v1}. Between two Kaiku peers, it resumes a session with early data
 * (RFC 9001, 4.6), and passes on the tokens of {@link QuicSessions} in datagrams. If a token is
 * lost, early data waits for the end of the handshake.
 */
final class Libp2pHandshake extends QuicHandshake {

  /** The stream ID that begins a token's datagram. No such stream can exist. */
  private static final int TOKEN_ID = 2;

  private final RawConnection raw;
  private final QuicChannel channel;
  private final QuicTls tls;
  private final QuicSessions sessions;

  /** The streams of early data, until their dialer is known. The limit on streams bounds them. */
  private final List<Object> held = new ArrayList<>(0);

  /** The remote peer of the earlier session, once the connection has begun early. */
  private @Nullable VerifiedIdentity assumed;

  Libp2pHandshake(
      RawConnection raw,
      Executor afterRead,
      long timeoutMs,
      UpgradeHandler.Callback callback,
      QuicTls tls) {
    super(raw, afterRead, timeoutMs, callback);
    this.raw = raw;
    this.channel = (QuicChannel) raw.channel();
    this.tls = tls;
    this.sessions = tls.sessions;
  }

  /** The codec otherwise reads only when the handshake has completed. */
  @Override
  public void channelRegistered(ChannelHandlerContext ctx) {
    if (raw.direction() == Direction.INBOUND) {
      ctx.read();
    }
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {

    if (event instanceof SslEarlyDataReadyEvent) {
      channel.eventLoop().execute(this::resume); // The codec is still sending its first packet.
    } else {
      super.userEventTriggered(ctx, event);
    }
  }

  private void resume() {
    QuicSessions.Kept session = channel.attr(QuicTls.RESUMED).get();

    checkCompletion(); // This also loads the stream limit of the earlier session.
    if (session != null && channel.isOpen() && !channel.isActive()) {
      sendToken(session.token());
      assumed = session.listener();
      beginEarly(factsOf(assumed));
    }
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    if (assumed != null) {
      ctx.fireChannelRead(message);
    } else if (message instanceof ByteBuf datagram) {
      Bytes token = takeToken(datagram);
      assumed = token == null ? null : sessions.redeem(token, raw.remote());
      if (assumed != null) {
        sendToken(sessions.issue(assumed, raw.remote()));
        beginEarly(factsOf(assumed));
        releaseHeld();
      }
    } else {
      held.add(message);
    }
  }

  private static @Nullable Bytes takeToken(ByteBuf datagram) {
    Bytes content = Bytes.wrap(ByteBufUtil.getBytes(datagram));
    datagram.release();
    Bytes prefix = QuicDatagrams.prefixOf(TOKEN_ID);
    return content.startsWith(prefix) ? content.slice(prefix.size()) : null;
  }

  @Override
  public void channelActive(ChannelHandlerContext ctx) {
    SSLEngine engine = channel.sslEngine();
    if (engine == null) {
      fail(diagnoseFailure());
      return;
    }
    boolean isResumed = PeerTrustManager.remoteIdentity(engine) == null;
    VerifiedIdentity identity = tls.identityOf(engine);
    if (identity == null) {
      fail(diagnoseFailure());
    } else if (assumed != null && !assumed.key().equals(identity.key())) {
      reject(
          new WireException(
              WireException.Fault.BAD_IDENTITY, "quic: the token belongs to another peer"));
    } else if (assumed != null && !assumed.network().equals(identity.network())) {
      reject(
          new WireException(
              WireException.Fault.BAD_IDENTITY, "quic: the peer has changed its network"));
    } else {
      finish(engine, identity, isResumed);
    }
  }

  private void finish(SSLEngine engine, VerifiedIdentity identity, boolean isResumed) {

    QuicMuxer early = channel.pipeline().get(QuicMuxer.class);
    if (early != null) {
      early.onEarlyDataSettled(isResumed);
    }
    if (!complete(factsOf(identity), DirectQuicMapping.INSTANCE)) {
      return;
    }
    releaseHeld();
    QuicMuxer muxer = channel.pipeline().get(QuicMuxer.class);
    if (muxer == null || !QuicTls.RESUMABLE.equals(engine.getApplicationProtocol())) {
      engine.getSession().invalidate(); // The TLS context then drops its ticket.
    } else if (raw.direction() == Direction.OUTBOUND) {
      muxer
          .datagrams()
          .setReceiver(
              TOKEN_ID,
              keeperOf(sessions, engine.getSession().getPeerHost(), identity, raw.remote()));
    } else if (assumed == null) {
      sendToken(sessions.issue(identity, raw.remote()));
    }
  }

  /** It is static, so that the connection does not retain this handler. */
  private static Consumer<Bytes> keeperOf(
      QuicSessions sessions, String name, VerifiedIdentity listener, Multiaddr at) {
    return token -> {
      if (token.size() == QuicSessions.TOKEN_BYTES) {
        sessions.keep(new QuicSessions.Kept(name, listener, at.ip(), token));
      }
    };
  }

  private void sendToken(Bytes token) {
    if (QuicInternals.canSendDatagrams()) {
      var unused = QuicDatagrams.send(channel, TOKEN_ID, token);
    }
  }

  private void releaseHeld() {
    List<Object> streams = List.copyOf(held);
    held.clear();
    streams.forEach(channel.pipeline()::fireChannelRead);
  }

  private Connection.Facts factsOf(VerifiedIdentity remote) {
    return raw.facts(remote.key(), remote.network(), TlsProtocol.ID, QuicMuxer.QUIC);
  }
}
