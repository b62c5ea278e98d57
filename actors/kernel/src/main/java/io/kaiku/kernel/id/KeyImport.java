package io.kaiku.kernel.id;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.PrivateKeyDer;
import io.kaiku.kernel.crypto.RsaKeyParameters;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.text.Pem;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.util.List;
import javax.crypto.EncryptedPrivateKeyInfo;
import javax.crypto.SecretKeyFactory;
import javax.crypto.spec.PBEKeySpec;
import org.bouncycastle.crypto.ec.CustomNamedCurves;
import org.bouncycastle.crypto.params.AsymmetricKeyParameter;
import org.bouncycastle.crypto.params.ECPrivateKeyParameters;
import org.bouncycastle.crypto.params.Ed25519PrivateKeyParameters;
import org.bouncycastle.crypto.params.RSAPrivateCrtKeyParameters;
import org.bouncycastle.crypto.util.OpenSSHPrivateKeyUtil;
import org.bouncycastle.crypto.util.PrivateKeyFactory;
import org.bouncycastle.util.BigIntegers;
import org.jspecify.annotations.Nullable;

/**
 * Reads the private keys that OpenSSL and OpenSSH write: PKCS #8 (RFC 5958), PKCS #1, SEC 1 and
 * {@code openssh-key-v1} in PEM, and the first three also in DER. PKCS #8 and OpenSSH keys in PEM
 * may be encrypted.
 */
final class KeyImport {
  private static final int DER_SEQUENCE = 0x30;
  private static final int SCALAR_SIZE = 32;

  /** The magic string of an OpenSSH key, followed by the cipher name "none". */
  private static final Bytes OPENSSH_UNENCRYPTED = Bytes.utf8("openssh-key-v1\0\0\0\0\4none");

  private static final String SUPPORTED_TYPES =
      "a peer's key is Ed25519, RSA, ECDSA P-256 or secp256k1";

  private KeyImport() {}

  static Identity decode(Bytes file, char @Nullable [] password) throws MalformedException {
    List<Pem> blocks = Pem.parse(file);
    List<Pem> keys = blocks.stream().filter(pem -> pem.label().endsWith("PRIVATE KEY")).toList();
    boolean isDer = blocks.isEmpty() && !file.isEmpty() && file.at(0) == DER_SEQUENCE;
    if (keys.size() != 1 && !isDer) {
      throw new MalformedException(describeUnusable(file, blocks, keys.size()));
    }
    try {
      return identity(isDer ? parseDer(file) : parsePem(keys.getFirst(), password));
    } catch (IOException | RuntimeException e) { // BouncyCastle throws many types for bad input
      throw new MalformedException(
          "the key is damaged or of an unsupported type; " + SUPPORTED_TYPES, e);
    }
  }

  private static String describeUnusable(Bytes file, List<Pem> blocks, int keys) {
    if (keys > 1) {
      return "it contains " + keys + " private keys; keep one";
    }
    if (!blocks.isEmpty()) {
      return "it contains a " + blocks.getFirst().label() + " but no private key";
    }
    if (file.startsWith(Bytes.utf8("ssh-")) || file.startsWith(Bytes.utf8("ecdsa-"))) {
      return "it is a public SSH key; use the private key, whose name does not end in .pub";
    }
    return file.isEmpty() ? "it is empty" : "it is not a libp2p, OpenSSL or OpenSSH private key";
  }

  private static AsymmetricKeyParameter parsePem(Pem key, char @Nullable [] password)
      throws IOException, MalformedException {
    if (key.hasHeaders()) {
      throw new MalformedException(
          "it uses legacy PEM encryption; convert it with `openssl pkcs8 -topk8`");
    }
    return switch (key.label()) {
      case "OPENSSH PRIVATE KEY" -> parseOpenSsh(key.content(), password);
      case "ENCRYPTED PRIVATE KEY" ->
          parseDer(decryptPkcs8(key.content(), KeyFiles.required(password)));
      default -> parseDer(key.content());
    };
  }

  private static AsymmetricKeyParameter parseDer(Bytes der) throws IOException {
    return PrivateKeyFactory.createKey(PrivateKeyDer.parse(der));
  }

  private static AsymmetricKeyParameter parseOpenSsh(Bytes blob, char @Nullable [] password)
      throws MalformedException {
    if (blob.startsWith(OPENSSH_UNENCRYPTED)) {
      return OpenSSHPrivateKeyUtil.parsePrivateKeyBlob(blob.toArray());
    }
    byte[] passphrase = new String(KeyFiles.required(password)).getBytes(UTF_8);
    try {
      return OpenSSHPrivateKeyUtil.parsePrivateKeyBlob(blob.toArray(), passphrase);
    } catch (RuntimeException e) {
      throw cannotDecrypt(e);
    }
  }

  private static Bytes decryptPkcs8(Bytes der, char[] password) throws MalformedException {
    try {
      var info = new EncryptedPrivateKeyInfo(der.toArray());
      var key =
          SecretKeyFactory.getInstance(info.getAlgName()).generateSecret(new PBEKeySpec(password));
      return Bytes.wrap(info.getKeySpec(key).getEncoded());
    } catch (IOException | GeneralSecurityException e) {
      throw cannotDecrypt(e);
    }
  }

  private static MalformedException cannotDecrypt(Exception cause) {
    return new MalformedException(
        "the password is wrong, or the key or its cipher is unsupported: " + Causes.describe(cause),
        cause);
  }

  /** Converts to the libp2p encoding, so that an imported key is validated like any other key. */
  private static Identity identity(AsymmetricKeyParameter key) throws MalformedException {
    return switch (key) {
      case Ed25519PrivateKeyParameters ed25519 ->
          Identity.ed25519(Bytes.wrap(ed25519.getEncoded()));
      case RSAPrivateCrtKeyParameters rsa ->
          identity(
              KeyType.RSA,
              new RsaKeyParameters(
                      rsa.getModulus(),
                      rsa.getPublicExponent(),
                      rsa.getExponent(),
                      rsa.getP(),
                      rsa.getQ())
                  .pkcs1());
      case ECPrivateKeyParameters ec when usesCurve(ec, "secp256r1") ->
          identity(KeyType.ECDSA, EcdsaAlgorithm.privateData(scalar(ec)));
      case ECPrivateKeyParameters ec when usesCurve(ec, "secp256k1") ->
          identity(KeyType.SECP256K1, scalar(ec));
      default ->
          throw new MalformedException("the key type or curve is unsupported; " + SUPPORTED_TYPES);
    };
  }

  private static Identity identity(KeyType type, Bytes data) throws MalformedException {
    return Identity.decode(new KeyCodec(type, data).encode());
  }

  private static boolean usesCurve(ECPrivateKeyParameters key, String curve) {
    return key.getParameters().getG().equals(CustomNamedCurves.getByName(curve).getG());
  }

  private static Bytes scalar(ECPrivateKeyParameters key) {
    return Bytes.wrap(BigIntegers.asUnsignedByteArray(SCALAR_SIZE, key.getD()));
  }
}
