package io.kaiku.kernel.crypto;

import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import org.bouncycastle.asn1.ASN1OctetString;
import org.bouncycastle.asn1.ASN1Sequence;
import org.bouncycastle.asn1.DERNull;
import org.bouncycastle.asn1.pkcs.PKCSObjectIdentifiers;
import org.bouncycastle.asn1.pkcs.PrivateKeyInfo;
import org.bouncycastle.asn1.sec.ECPrivateKey;
import org.bouncycastle.asn1.x509.AlgorithmIdentifier;
import org.bouncycastle.asn1.x9.X9ObjectIdentifiers;

/** Reads the three DER encodings of private keys that OpenSSL writes. */
public final class PrivateKeyDer {
  private PrivateKeyDer() {}

  /**
   * Converts PKCS #8, SEC 1 or PKCS #1 to PKCS #8. They differ in their second element, which
   * follows the version. BouncyCastle also throws unchecked exceptions for malformed input.
   */
  public static PrivateKeyInfo parse(Bytes der) throws IOException {
    ASN1Sequence sequence = ASN1Sequence.getInstance(der.toArray());
    return switch (sequence.getObjectAt(1)) {
      case ASN1Sequence pkcs8Algorithm -> PrivateKeyInfo.getInstance(sequence);
      case ASN1OctetString sec1Scalar ->
          new PrivateKeyInfo(
              new AlgorithmIdentifier(
                  X9ObjectIdentifiers.id_ecPublicKey,
                  ECPrivateKey.getInstance(sequence).getParametersObject()),
              sequence);
      default ->
          new PrivateKeyInfo(
              new AlgorithmIdentifier(PKCSObjectIdentifiers.rsaEncryption, DERNull.INSTANCE),
              sequence);
    };
  }
}
