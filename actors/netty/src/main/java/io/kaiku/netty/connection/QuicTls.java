package io.kaiku.netty.connection;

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

  private static final String ALPN = "libp2p";

  private final QuicSslContext clientEngine;
  private final QuicSslContext serverEngine;

  /**
   * Generates a certificate and the TLS contexts for a peer.
   *
   * @param network the peer's network name, or empty if it has none
   */
  public QuicTls(Identity identity, String network) {
    PeerTrustManager trustManager = new PeerTrustManager(InstantSource.system());
    PeerKeyManager keyManager =
        new PeerKeyManager(PeerCertificate.of(identity, network, new SecureRandom()));
    clientEngine =
        QuicSslContextBuilder.forClient()
            .keyManager(keyManager, null)
            .trustManager(trustManager)
            .endpointIdentificationAlgorithm(null)
            .applicationProtocols(ALPN)
            .build();
    serverEngine =
        QuicSslContextBuilder.forServer(keyManager, null)
            .trustManager(trustManager)
            .clientAuth(ClientAuth.REQUIRE)
            .applicationProtocols(ALPN)
            .build();
  }

  /** Creates the engine for an outbound connection. */
  public QuicSslEngine clientEngine(QuicChannel channel) {
    QuicSslEngine engine = clientEngine.newEngine(channel.alloc());
    PeerId expected = channel.attr(EXPECTED_PEER).get();
    if (expected != null) {
      PeerTrustManager.expect(engine, expected);
    }
    return engine;
  }

  /** Creates the engine for an inbound connection. */
  public QuicSslEngine serverEngine(QuicChannel channel) {
    return serverEngine.newEngine(channel.alloc());
  }

  /** Returns the remote peer's identity, or null if its certificate has not been verified. */
  static @Nullable VerifiedIdentity remoteIdentity(QuicChannel channel) {
    SSLEngine engine = channel.sslEngine();
    return engine == null ? null : PeerTrustManager.remoteIdentity(engine);
  }

  /** Returns why the remote peer's certificate was rejected, or null if it was not. */
  static @Nullable WireException rejection(QuicChannel channel) {
    SSLEngine engine = channel.sslEngine();
    return engine == null ? null : PeerTrustManager.rejection(engine);
  }
}
