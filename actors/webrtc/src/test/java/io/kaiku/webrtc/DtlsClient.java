package io.kaiku.webrtc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.webrtc.dtls.DtlsCredentials;
import io.kaiku.webrtc.dtls.DtlsSession;
import java.io.IOException;
import org.bouncycastle.tls.CertificateRequest;
import org.bouncycastle.tls.DTLSClientProtocol;
import org.bouncycastle.tls.DTLSTransport;
import org.bouncycastle.tls.DatagramTransport;
import org.bouncycastle.tls.DefaultTlsClient;
import org.bouncycastle.tls.ProtocolVersion;
import org.bouncycastle.tls.TlsAuthentication;
import org.bouncycastle.tls.TlsContext;
import org.bouncycastle.tls.TlsCredentials;
import org.bouncycastle.tls.TlsServerCertificate;

/** The client's side of a DTLS handshake. Noise verifies the server's certificate later. */
class DtlsClient extends DefaultTlsClient implements DtlsSession.Handshake {
  private final DtlsCredentials credentials;
  private Bytes serverCertificate;

  DtlsClient(DtlsCredentials credentials) {
    super(credentials.crypto());
    this.credentials = credentials;
  }

  TlsCredentials clientCredentials(TlsContext tls) throws IOException {
    return credentials.signer(tls);
  }

  @Override
  public DTLSTransport run(DatagramTransport transport) throws IOException {
    return new DTLSClientProtocol().connect(this, transport);
  }

  @Override
  public Bytes remoteCertificate() {
    return serverCertificate;
  }

  @Override
  protected ProtocolVersion[] getSupportedVersions() {
    return ProtocolVersion.DTLSv12.only();
  }

  @Override
  public TlsAuthentication getAuthentication() {
    return new TlsAuthentication() {
      @Override
      public void notifyServerCertificate(TlsServerCertificate chain) throws IOException {
        serverCertificate = Bytes.wrap(chain.getCertificate().getCertificateAt(0).getEncoded());
      }

      @Override
      public TlsCredentials getClientCredentials(CertificateRequest request) throws IOException {
        return clientCredentials(context);
      }
    };
  }
}
