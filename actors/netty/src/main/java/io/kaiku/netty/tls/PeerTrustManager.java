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
 * Wants a {@link PeerCertificate} of the other side of each handshake, over TCP and inside of QUIC,
 * and notes in its session what that has proved. Thread-safe.
 */
public final class PeerTrustManager extends X509ExtendedTrustManager {
  private static final String EXPECTED = "kaiku.expected";
  private static final String PROVEN = "kaiku.proven";
  private static final String REFUSED = "kaiku.refused";

  private final InstantSource clock;

  /**
   * @param clock by which certificates are valid
   */
  public PeerTrustManager(InstantSource clock) {
    this.clock = clock;
  }

  /** Says which peer alone will do, before the handshake begins. */
  public static void expect(SSLEngine engine, PeerId peer) {
    engine.getSession().putValue(EXPECTED, peer);
  }

  /** Who the other side is; null as long as it has not proved it. */
  public static @Nullable VerifiedIdentity proven(SSLEngine engine) {
    return (VerifiedIdentity) engine.getSession().getValue(PROVEN);
  }

  /** Why the other side was refused; null if it was not. */
  public static @Nullable WireException refused(SSLEngine engine) {
    return (WireException) engine.getSession().getValue(REFUSED);
  }

  private void verify(X509Certificate[] chain, SSLEngine engine) throws CertificateException {
    try {
      VerifiedIdentity proven = PeerCertificate.verify(chain, clock.instant());
      PeerId actual = PeerId.of(proven.key());
      PeerId expected = (PeerId) engine.getSession().getValue(EXPECTED);
      if (expected != null && !expected.equals(actual)) {
        throw new UnexpectedPeer(expected, actual);
      }
      engine.getSession().putValue(PROVEN, proven);
    } catch (WireException e) {
      engine.getSession().putValue(REFUSED, e);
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

  // Without an engine there is nobody to prove anything to.

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String type, Socket socket)
      throws CertificateException {
    throw new CertificateException("peers are verified by engines");
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket)
      throws CertificateException {
    throw new CertificateException("peers are verified by engines");
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String type) throws CertificateException {
    throw new CertificateException("peers are verified by engines");
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String type) throws CertificateException {
    throw new CertificateException("peers are verified by engines");
  }
}
