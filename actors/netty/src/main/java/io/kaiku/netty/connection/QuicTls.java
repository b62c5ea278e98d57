package io.kaiku.netty.connection;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.netty.tls.PeerKeyManager;
import io.kaiku.netty.tls.PeerTrustManager;
import io.kaiku.wire.WireException;
import io.kaiku.wire.tls.PeerCertificate;
import io.kaiku.wire.tls.PeerCertificate.VerifiedIdentity;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicSslContext;
import io.netty.handler.codec.quic.QuicSslContextBuilder;
import io.netty.handler.codec.quic.QuicSslEngine;
import io.netty.handler.ssl.ClientAuth;
import io.netty.util.AttributeKey;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import javax.net.ssl.SSLEngine;
import org.jspecify.annotations.Nullable;

/**
 * Creates the TLS 1.3 engines for a peer's QUIC handshakes, which authenticate both peer IDs
 * (libp2p specs: quic, "Peer Authentication"). Thread-safe.
 */
public final class QuicTls {
  /**
   * Attribute of an outbound channel: the required remote peer ID. Unset if any peer is acceptable.
   */
  public static final AttributeKey<PeerId> EXPECTED_PEER =
      AttributeKey.valueOf(QuicTls.class, "expected");

  /** Attribute of an outbound channel: the address of a dial that may resume a session. */
  public static final AttributeKey<Multiaddr> RESUMES =
      AttributeKey.valueOf(QuicTls.class, "resumes");

  /** Attribute of an outbound channel: the session that it tries to resume. */
  static final AttributeKey<QuicSessions.Kept> RESUMED =
      AttributeKey.valueOf(QuicTls.class, "resumed");

  /**
   * The ALPN value of libp2p with {@link QuicSessions}. No other session is resumed, because
   * release 1.2 would refuse that.
   */
  static final String RESUMABLE = "kaiku/1";

  private static final String ALPN = "libp2p";

  final QuicSessions sessions = new QuicSessions();
  private final PeerTrustManager trustManager = new PeerTrustManager(InstantSource.system());
  private final PeerKeyManager keyManager;

  private final QuicSslContext serverEngine;

  /** The contexts of dials, by whether they resume. Most peers use only one. */
  private final Map<Boolean, QuicSslContext> clientEngines = new ConcurrentHashMap<>();

  /**
   * Generates a certificate and the TLS contexts for a peer.
   *
   * @param network the peer's network name, or empty if it has none
   */
  public QuicTls(Identity identity, String network) {
    keyManager = new PeerKeyManager(PeerCertificate.of(identity, network, new SecureRandom()));
    serverEngine =
        QuicSslContextBuilder.forServer(keyManager, null)
            .trustManager(trustManager)
            // With REQUIRE, Netty disables early data, whose sender it cannot name. Libp2pHandshake
            // passes on nothing of a dialer that has neither a certificate nor a token.
            .clientAuth(ClientAuth.OPTIONAL)
            .applicationProtocols(RESUMABLE, ALPN)
            .earlyData(true)
            .build();
  }

  private QuicSslContext newClientContext(boolean resumes) {
    return QuicSslContextBuilder.forClient()
        .keyManager(keyManager, null)
        .trustManager(trustManager)
        .endpointIdentificationAlgorithm(null)
        .applicationProtocols(resumes ? new String[] {RESUMABLE, ALPN} : new String[] {ALPN})
        .earlyData(resumes)
        .sessionCacheSize(QuicSessions.MAX_SESSIONS)
        .build();
  }

  /** Creates the engine for an outbound connection. */
  public QuicSslEngine clientEngine(QuicChannel channel) {
    PeerId expected = channel.attr(EXPECTED_PEER).get();
    Multiaddr resumedAt = channel.attr(RESUMES).get();
    boolean resumes = resumedAt != null;
    QuicSessions.Kept session =
        resumedAt != null && expected != null ? sessions.take(expected, resumedAt) : null;
    channel.attr(RESUMED).set(session);
    QuicSslContext context = clientEngines.computeIfAbsent(resumes, this::newClientContext);
    // The context files tickets under the host's name. A name without a dot is not sent as SNI.
    QuicSslEngine engine =
        resumes
            ? context.newEngine(
                channel.alloc(), session == null ? sessions.newName() : session.name(), 1)
            : context.newEngine(channel.alloc());
    if (expected != null) {
      PeerTrustManager.expect(engine, expected);
    }
    return engine;
  }

  /** Creates the engine for an inbound connection. */
  public QuicSslEngine serverEngine(QuicChannel channel) {
    return serverEngine.newEngine(channel.alloc());
  }

  /** Returns the remote peer of a completed handshake, or null if its certificate is rejected. */
  @Nullable VerifiedIdentity identityOf(SSLEngine engine) {
    if (PeerTrustManager.remoteIdentity(engine) == null) {
      trustManager.verifyResumed(engine);
    }
    return PeerTrustManager.remoteIdentity(engine);
  }

  /** Returns why the remote peer's certificate was rejected, or null if it was not. */
  static @Nullable WireException rejection(QuicChannel channel) {
    SSLEngine engine = channel.sslEngine();
    return engine == null ? null : PeerTrustManager.rejection(engine);
  }
}
