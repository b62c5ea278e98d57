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
import java.time.Instant;
import java.time.InstantSource;
import javax.net.ssl.SSLEngine;
import org.jspecify.annotations.Nullable;

/**
 * The TLS 1.3 inside of QUIC, in which both sides prove their PeerIds (libp2p specs: quic, "Peer
 * Authentication"). Thread-safe.
 */
public final class QuicTls {
  /** The only peer that will do, on a channel that dials; unset if any will. */
  public static final AttributeKey<PeerId> EXPECTED =
      AttributeKey.valueOf(QuicTls.class, "expected");

  private static final String PROTOCOL = "libp2p";

  private final QuicSslContext dialing;
  private final QuicSslContext answering;

  /**
   * The handshakes of a peer, with a certificate of their own.
   *
   * @param network that it belongs to; empty: none
   */
  public QuicTls(Identity identity, String network) {
    PeerTrustManager verifier = new PeerTrustManager(InstantSource.system());
    PeerKeyManager own =
        new PeerKeyManager(
            PeerCertificate.of(identity, network, Instant.now(), new SecureRandom()));
    dialing =
        QuicSslContextBuilder.forClient()
            .keyManager(own, null)
            .trustManager(verifier)
            .endpointIdentificationAlgorithm(null)
            .applicationProtocols(PROTOCOL)
            .build();
    answering =
        QuicSslContextBuilder.forServer(own, null)
            .trustManager(verifier)
            .clientAuth(ClientAuth.REQUIRE)
            .applicationProtocols(PROTOCOL)
            .build();
  }

  /** The handshake of a channel that dials. */
  public QuicSslEngine dialing(QuicChannel channel) {
    QuicSslEngine engine = dialing.newEngine(channel.alloc());
    PeerId expected = channel.attr(EXPECTED).get();
    if (expected != null) {
      PeerTrustManager.expect(engine, expected);
    }
    return engine;
  }

  /** The handshake of a channel that was accepted. */
  public QuicSslEngine answering(QuicChannel channel) {
    return answering.newEngine(channel.alloc());
  }

  /** Who the other side is; null as long as it has not proved it. */
  static @Nullable VerifiedIdentity proven(QuicChannel channel) {
    SSLEngine engine = channel.sslEngine();
    return engine == null ? null : PeerTrustManager.proven(engine);
  }

  /** Why we have refused the other side; null if we have not. */
  static @Nullable WireException refused(QuicChannel channel) {
    SSLEngine engine = channel.sslEngine();
    return engine == null ? null : PeerTrustManager.refused(engine);
  }
}
