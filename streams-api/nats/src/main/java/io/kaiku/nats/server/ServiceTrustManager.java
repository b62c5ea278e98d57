package io.kaiku.nats.server;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.text.Printable;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.trust.PeerTrust;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.List;
import javax.net.ssl.X509TrustManager;

/** Accepts the certificates of clients that the network's CAs have issued to a service. */
final class ServiceTrustManager implements X509TrustManager {
  private final PeerTrust trust;
  private final LogThrottle refusalLog = new LogThrottle();

  ServiceTrustManager(PeerTrust trust) {
    this.trust = trust;
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String authType)
      throws CertificateException {
    try {
      var unused = trust.serviceOf(List.of(chain));
    } catch (MalformedException e) {
      if (refusalLog.record(1, Context.nowMs()) > 0) {
        Context.LOG.warn(
            "refused the certificate of a client: {}",
            Printable.replaceControls(String.valueOf(e.getMessage()), '?'));
      }
      throw new CertificateException(e.getMessage(), e);
    }
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String authType)
      throws CertificateException {
    throw new CertificateException("the gateway is no TLS client");
  }

  /** Returns no issuers, because a client's certificate may come from an intermediate CA. */
  @Override
  public X509Certificate[] getAcceptedIssuers() {
    return new X509Certificate[0];
  }
}
