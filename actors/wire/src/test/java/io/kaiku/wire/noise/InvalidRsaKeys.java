package io.kaiku.wire.noise;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.Varint;
import java.math.BigInteger;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.spec.RSAPublicKeySpec;

/** Creates RSA public keys in the libp2p protobuf form, with sizes that libp2p forbids. */
final class InvalidRsaKeys {
  private InvalidRsaKeys() {}

  static Bytes encoded(int bits) {
    BigInteger modulus = BigInteger.ONE.shiftLeft(bits - 1).setBit(0);
    try {
      byte[] der =
          KeyFactory.getInstance("RSA")
              .generatePublic(new RSAPublicKeySpec(modulus, BigInteger.valueOf(65_537)))
              .getEncoded();
      return Bytes.fromHex("080012").concat(Varint.delimited(Bytes.wrap(der)));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
  }
}
