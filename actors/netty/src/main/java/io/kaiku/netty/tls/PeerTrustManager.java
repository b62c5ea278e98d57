package io.kaiku.netty.tls;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.UnexpectedPeer;
import io.kaiku.wire.tls.PeerCertificate;
import io.kaiku.wire.tls.PeerCertificate.VerifiedIdentity;
import java.net.Socket;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.X509ExtendedTrustManager;
import org.jspecify.annotations.Nullable;

/**
 * Verifies the remote peer's {@link PeerCertificate} in TLS and QUIC handshakes, and stores the
 * result in the TLS session. Thread-safe.
 */
public final class PeerTrustManager extends X509ExtendedTrustManager {
  private static final String EXPECTED = "kaiku.expected";
  private static final String IDENTITY = "kaiku.proven";
  private static final String REJECTION = "kaiku.refused";

  private static final int MAX_VERIFIED = 1_024;

  private final InstantSource clock;
  private final Map<Bytes, VerifiedIdentity> verified = new ConcurrentHashMap<>();

  /** Creates a trust manager that checks certificate validity against this clock. */
  public PeerTrustManager(InstantSource clock) {
    this.clock = clock;
  }

  /** Requires the remote peer to have this peer ID. Call it before the certificate arrives. */
  public static void expect(SSLEngine engine, PeerId peer) {
    engine.getSession().putValue(EXPECTED, peer);
  }

  /** Returns the remote peer's identity, or null if its certificate has not been verified. */
  public static @Nullable VerifiedIdentity remoteIdentity(SSLEngine engine) {
    return (VerifiedIdentity) engine.getSession().getValue(IDENTITY);
  }

  /** Returns why the remote peer's certificate was rejected, or null if it was not. */
  public static @Nullable WireException rejection(SSLEngine engine) {
    return (WireException) engine.getSession().getValue(REJECTION);
  }

  /**
   * Verifies the certificate of a resumed session, for which TLS calls no trust manager, and stores
   * the result.
   */
  public void verifyResumed(SSLEngine engine) {
    try {
      // Netty lists a client's certificate twice.
      verify(
          new X509Certificate[] {(X509Certificate) engine.getSession().getPeerCertificates()[0]},
          engine);
    } catch (CertificateException | SSLPeerUnverifiedException e) {
      return; // The session then has no identity.
    }
  }

  /**
   * A process keeps its certificate, so a peer that reconnects needs no check of the two
   * signatures.
   */
  private VerifiedIdentity identityOf(X509Certificate[] chain)
      throws WireException, CertificateException {
    Instant now = clock.instant();
    Bytes hash = chain.length == 1 ? Sha256.of(Bytes.wrap(chain[0].getEncoded())) : Bytes.EMPTY;
    VerifiedIdentity known = verified.get(hash);
    if (known != null && !now.isAfter(known.notAfter())) {
      return known;
    }
    VerifiedIdentity identity = PeerCertificate.verify(chain, now);
    if (verified.size() >= MAX_VERIFIED) {
      verified.clear();
    }
    verified.put(hash, identity);
    return identity;
  }

  private void verify(X509Certificate[] chain, SSLEngine engine) throws CertificateException {
    try {
      VerifiedIdentity identity = identityOf(chain);
      PeerId actual = PeerId.of(identity.key());
      PeerId expected = (PeerId) engine.getSession().getValue(EXPECTED);
      if (expected != null && !expected.equals(actual)) {
        throw new UnexpectedPeer(expected, actual);
      }
      engine.getSession().putValue(IDENTITY, identity);
    } catch (WireException e) {
      engine.getSession().putValue(REJECTION, e);
      throw new CertificateException(Objects.requireNonNull(e.getMessage()), e);
    }
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String type, SSLEngine engine)
      throws CertificateException {
    verify(chain, engine);
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String type, SSLEngine engine)
      throws CertificateException {
    verify(chain, engine);
  }

  @Override
  public X509Certificate[] getAcceptedIssuers() {
    return new X509Certificate[0];
  }

  // The overloads without an SSLEngine have no session for the result, so they reject every peer.

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String type, Socket socket)
      throws CertificateException {
    throw new CertificateException("peer verification requires an SSLEngine");
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket)
      throws CertificateException {
    throw new CertificateException("peer verification requires an SSLEngine");
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String type) throws CertificateException {
    throw new CertificateException("peer verification requires an SSLEngine");
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String type) throws CertificateException {
    throw new CertificateException("peer verification requires an SSLEngine");
  }
}
