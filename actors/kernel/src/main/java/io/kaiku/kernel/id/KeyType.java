package io.kaiku.kernel.id;

import io.kaiku.kernel.bytes.MalformedException;

/** The signature algorithms that a peer's key can use (libp2p specs: peer-ids, "Key Types"). */
public enum KeyType {
  /** RSA with 2,048 to 8,192 bits. */
  RSA(0),
  /** Ed25519, which every libp2p implementation supports. */
  ED25519(1),
  /** ECDSA on the curve secp256k1. */
  SECP256K1(2),
  /** ECDSA on the curve P-256. */
  ECDSA(3);

  private final int number;

  KeyType(int number) {
    this.number = number;
  }

  /** Returns the value that identifies this type in the protobuf form of a key. */
  public int number() {
    return number;
  }

  static KeyType ofNumber(long number) throws MalformedException {
    for (KeyType type : values()) {
      if (type.number == number) {
        return type;
      }
    }
    throw new MalformedException(
        "key type "
            + number
            + " is unknown; supported are RSA 0, Ed25519 1, secp256k1 2 and ECDSA 3");
  }
}
