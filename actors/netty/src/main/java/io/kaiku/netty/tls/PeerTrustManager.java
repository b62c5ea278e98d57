package io.kaiku.netty.tls;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.UnexpectedPeer;
import io.kaiku.wire.tls.PeerCertificate;
import io.kaiku.wire.tls.PeerCertificate.VerifiedIdentity;
import java.net.Socket;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.InstantSource;
import java.util.Objects;
import javax.net.ssl.SSLEngine;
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

  private final InstantSource clock;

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

  private void verify(X509Certificate[] chain, SSLEngine engine) throws CertificateException {
    try {
      VerifiedIdentity identity = PeerCertificate.verify(chain, clock.instant());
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
