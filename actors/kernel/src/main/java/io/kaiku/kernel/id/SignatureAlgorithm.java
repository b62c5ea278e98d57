package io.kaiku.kernel.id;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;

/**
 * Decodes the keys of one {@link KeyType} into verifiers and signers. All three are thread-safe,
 * and signatures are deterministic.
 */
interface SignatureAlgorithm {
  static SignatureAlgorithm of(KeyType type) {
    return switch (type) {
      case RSA -> new RsaAlgorithm();
      case ED25519 -> new Ed25519Algorithm();
      case SECP256K1 -> new Secp256k1Algorithm();
      case ECDSA -> new EcdsaAlgorithm();
    };
  }

  /**
   * Decodes a public key.
   *
   * @param data the {@code Data} field of the key's protobuf form
   * @throws MalformedException if the data is not a key of this type in its canonical encoding
   */
  Verifier verifier(Bytes data) throws MalformedException;

  /**
   * Decodes a private key.
   *
   * @param data the {@code Data} field of the key's protobuf form
   * @throws MalformedException if the data is not a key of this type, or its fields are
   *     inconsistent
   */
  Signer signer(Bytes data) throws MalformedException;

  /** Verifies signatures with one public key. */
  interface Verifier {
    /**
     * Returns whether the signature is valid. A malformed signature returns false and does not
     * throw.
     */
    boolean verify(Bytes message, Bytes signature);
  }

  /** Signs messages with one private key. */
  interface Signer {
    /** Returns the {@code Data} field of the public key. */
    Bytes publicData();

    /** Returns the {@code Data} field of the private key, never in a legacy form. */
    Bytes privateData();

    Bytes sign(Bytes message);
  }
}
