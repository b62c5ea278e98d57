package io.kaiku.netty.tls;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.x509.PathValidator;
import io.kaiku.kernel.x509.TrustAnchors;
import java.io.IOException;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedTrustManager;
import org.jspecify.annotations.Nullable;

/**
 * Verifies a TLS server against the CAs of a file. The {@link PathValidator} checks the chain, and
 * the JDK's trust manager then checks the host name and the rules of TLS.
 */
public final class ServerTrustManager extends X509ExtendedTrustManager {
  private final TrustAnchors anchors;
  private final X509ExtendedTrustManager jdk;

  /** Trusts only these anchors. */
  public ServerTrustManager(TrustAnchors anchors) throws GeneralSecurityException, IOException {
    KeyStore store = KeyStore.getInstance("PKCS12");
    store.load(null, null);
    for (X509Certificate authority : anchors.trusted()) {
      store.setCertificateEntry("ca-" + store.size(), authority);
    }
    this.anchors = anchors;
    this.jdk = managerOf(store);
  }

  /** Trusts these anchors and those of the JVM. */
  public static ServerTrustManager withJvmAnchors(TrustAnchors anchors)
      throws GeneralSecurityException, IOException {
    List<X509Certificate> all = new ArrayList<>(anchors.trusted());
    Collections.addAll(all, managerOf(null).getAcceptedIssuers());
    return new ServerTrustManager(new TrustAnchors(all, anchors.restricted()));
  }

  private static X509ExtendedTrustManager managerOf(@Nullable KeyStore store)
      throws GeneralSecurityException {
    var factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    factory.init(store);
    for (TrustManager manager : factory.getTrustManagers()) {
      if (manager instanceof X509ExtendedTrustManager extended) {
        return extended;
      }
    }
    throw new GeneralSecurityException("the JVM has no trust manager that checks host names");
  }

  private X509Certificate[] pathOf(X509Certificate[] chain) throws CertificateException {
    long nowMs = System.currentTimeMillis();
    try {
      return new PathValidator(
              anchors, PathValidator.Purpose.SERVER, "the server's certificate", nowMs, nowMs)
          .validate(List.of(chain))
          .toArray(X509Certificate[]::new);
    } catch (MalformedException e) {
      throw new CertificateException(e.getMessage(), e);
    }
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String authType)
      throws CertificateException {
    jdk.checkServerTrusted(pathOf(chain), authType);
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String authType, Socket socket)
      throws CertificateException {
    jdk.checkServerTrusted(pathOf(chain), authType, socket);
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
      throws CertificateException {
    jdk.checkServerTrusted(pathOf(chain), authType, engine);
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String authType)
      throws CertificateException {
    throw new CertificateException("this trust manager verifies only servers");
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String authType, Socket socket)
      throws CertificateException {
    checkClientTrusted(chain, authType);
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
      throws CertificateException {
    checkClientTrusted(chain, authType);
  }

  @Override
  public X509Certificate[] getAcceptedIssuers() {
    return jdk.getAcceptedIssuers();
  }
}
