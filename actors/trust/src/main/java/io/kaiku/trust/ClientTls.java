package io.kaiku.trust;

import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.x509.TrustAnchors;
import io.kaiku.netty.tls.ServerTrustManager;
import java.io.IOException;
import java.security.GeneralSecurityException;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;

/** Creates the TLS contexts of clients. */
public final class ClientTls {
  private ClientTls() {}

  /** Returns a context that trusts only some CAs. */
  public static SSLContext trusting(TrustAnchors anchors) {
    try {
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(null, new TrustManager[] {new ServerTrustManager(anchors)}, null);
      return context;
    } catch (GeneralSecurityException | IOException e) {
      throw new IllegalStateException("cannot create a TLS context: " + Causes.describe(e), e);
    }
  }
}
