package io.kaiku.webrtc.dtls;

import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.util.Hashtable;
import java.util.Objects;
import org.bouncycastle.asn1.x509.AlgorithmIdentifier;
import org.bouncycastle.asn1.x9.X9ObjectIdentifiers;
import org.bouncycastle.tls.AlertDescription;
import org.bouncycastle.tls.Certificate;
import org.bouncycastle.tls.CertificateRequest;
import org.bouncycastle.tls.CipherSuite;
import org.bouncycastle.tls.ClientCertificateType;
import org.bouncycastle.tls.DTLSRequest;
import org.bouncycastle.tls.DTLSServerProtocol;
import org.bouncycastle.tls.DTLSTransport;
import org.bouncycastle.tls.DatagramTransport;
import org.bouncycastle.tls.DefaultTlsServer;
import org.bouncycastle.tls.ProtocolVersion;
import org.bouncycastle.tls.TlsCredentialedSigner;
import org.bouncycastle.tls.TlsFatalAlert;
import org.bouncycastle.tls.TlsSRTPUtils;
import org.bouncycastle.tls.TlsUtils;
import org.bouncycastle.tls.UseSRTPData;
import org.jspecify.annotations.Nullable;

/**
 * The server's side of one DTLS 1.2 handshake, with the cipher suite that every WebRTC endpoint
 * must support (RFC 8827, 6.5). It accepts any client certificate with a P-256 key, because Noise
 * later binds that certificate to a PeerId.
 */
public final class DtlsServer extends DefaultTlsServer implements DtlsSession.Handshake {
  private static final int MAX_HANDSHAKE_MESSAGE = 4_096;
  private static final int RESEND_MS = 500;
  private static final AlgorithmIdentifier P256 =
      new AlgorithmIdentifier(X9ObjectIdentifiers.id_ecPublicKey, X9ObjectIdentifiers.prime256v1);

  private final DtlsCredentials credentials;
  private final DTLSRequest hello;
  private final int timeoutMs;
  private @Nullable Bytes clientCertificate;

  /** Creates the handshake for a ClientHello whose cookie has been verified. */
  public DtlsServer(DtlsCredentials credentials, DTLSRequest hello, long timeoutMs) {
    super(credentials.crypto());
    this.credentials = credentials;
    this.hello = hello;
    this.timeoutMs = Math.toIntExact(timeoutMs);
  }

  @Override
  public DTLSTransport run(DatagramTransport transport) throws IOException {
    return new DTLSServerProtocol().accept(this, transport, hello);
  }

  @Override
  public Bytes remoteCertificate() {
    return Objects.requireNonNull(clientCertificate, "clientCertificate");
  }

  @Override
  protected ProtocolVersion[] getSupportedVersions() {
    return ProtocolVersion.DTLSv12.only();
  }

  @Override
  protected int[] getSupportedCipherSuites() {
    return new int[] {CipherSuite.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256};
  }

  @Override
  public int getHandshakeTimeoutMillis() {
    return timeoutMs;
  }

  @Override
  public int getHandshakeResendTimeMillis() {
    return RESEND_MS;
  }

  @Override
  public int getMaxHandshakeMessageSize() {
    return MAX_HANDSHAKE_MESSAGE;
  }

  @Override
  protected TlsCredentialedSigner getECDSASignerCredentials() throws IOException {
    return credentials.signer(context);
  }

  /** Selects the client's first SRTP profile. No media is sent, but Pion insists on a profile. */
  @Override
  public Hashtable<?, ?> getServerExtensions() throws IOException {
    Hashtable<?, ?> extensions = super.getServerExtensions();
    UseSRTPData offered = TlsSRTPUtils.getUseSRTPExtension(clientExtensions);
    if (offered != null) {
      int[] first = {offered.getProtectionProfiles()[0]};
      TlsSRTPUtils.addUseSRTPExtension(extensions, new UseSRTPData(first, offered.getMki()));
    }
    return extensions;
  }

  @Override
  public CertificateRequest getCertificateRequest() {
    return new CertificateRequest(
        new short[] {ClientCertificateType.ecdsa_sign},
        TlsUtils.vectorOfOne(DtlsCredentials.SIGNATURE),
        null);
  }

  /** Checks the type of the key before it is used, since other types can be costly to verify. */
  @Override
  public void notifyClientCertificate(Certificate chain) throws IOException {
    if (chain.isEmpty()) {
      throw new TlsFatalAlert(AlertDescription.handshake_failure, "the client sent no certificate");
    }
    byte[] encoded = chain.getCertificateAt(0).getEncoded();
    var key = org.bouncycastle.asn1.x509.Certificate.getInstance(encoded).getSubjectPublicKeyInfo();
    if (!key.getAlgorithm().equals(P256)) {
      throw new TlsFatalAlert(
          AlertDescription.unsupported_certificate, "the client's certificate has no P-256 key");
    }
    clientCertificate = Bytes.wrap(encoded);
  }
}
