package io.kaiku.webrtc.dtls;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.wire.tls.DerivedCertificate;
import java.io.IOException;
import java.security.cert.CertificateEncodingException;
import java.time.Instant;
import org.bouncycastle.crypto.params.AsymmetricKeyParameter;
import org.bouncycastle.crypto.util.PrivateKeyFactory;
import org.bouncycastle.tls.Certificate;
import org.bouncycastle.tls.HashAlgorithm;
import org.bouncycastle.tls.SignatureAlgorithm;
import org.bouncycastle.tls.SignatureAndHashAlgorithm;
import org.bouncycastle.tls.TlsContext;
import org.bouncycastle.tls.TlsCredentialedSigner;
import org.bouncycastle.tls.crypto.TlsCertificate;
import org.bouncycastle.tls.crypto.TlsCryptoParameters;
import org.bouncycastle.tls.crypto.impl.bc.BcDefaultTlsCredentialedSigner;

/**
 * The DTLS certificate of a peer, with its key. It is derived from the identity key and never
 * expires, so the listener's address stays valid as long as that key does.
 */
public final class DtlsCredentials {
  /** The only signature algorithm, for both sides. */
  public static final SignatureAndHashAlgorithm SIGNATURE =
      SignatureAndHashAlgorithm.getInstance(HashAlgorithm.sha256, SignatureAlgorithm.ecdsa);

  // Changing any of these would change the address of every listener.
  private static final String PURPOSE = "webrtc-direct";
  private static final Instant NOT_BEFORE = Instant.parse("2020-01-01T00:00:00Z");
  private static final Instant NOT_AFTER = Instant.parse("9999-12-31T23:59:59Z");

  private final WebRtcCrypto crypto = new WebRtcCrypto();
  private final Bytes certificate;
  private final Component hash;
  private final AsymmetricKeyParameter key;

  /** Derives the credentials of an identity. */
  public DtlsCredentials(Identity identity) {
    DerivedCertificate derived = DerivedCertificate.of(identity, PURPOSE, NOT_BEFORE, NOT_AFTER);
    this.hash = derived.hash();
    try {
      this.certificate = Bytes.wrap(derived.certificate().getEncoded());
      this.key = PrivateKeyFactory.createKey(derived.key().getEncoded());
    } catch (CertificateEncodingException | IOException e) {
      throw new IllegalStateException("cannot convert the derived certificate", e);
    }
  }

  public WebRtcCrypto crypto() {
    return crypto;
  }

  /** Returns the certificate in DER. */
  public Bytes certificate() {
    return certificate;
  }

  /** Returns the {@code /certhash} component of the listener's address. */
  public Component hash() {
    return hash;
  }

  /** Returns the signer for one handshake. */
  public TlsCredentialedSigner signer(TlsContext context) throws IOException {
    TlsCertificate[] chain = {crypto.createCertificate(certificate.toArray())};
    return new BcDefaultTlsCredentialedSigner(
        new TlsCryptoParameters(context), crypto, key, new Certificate(chain), SIGNATURE);
  }
}
