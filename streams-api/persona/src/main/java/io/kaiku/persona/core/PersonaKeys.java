package io.kaiku.persona.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.HpkeKeyPair;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;

/** The private keys of a persona. All derive from its Ed25519 key, so one file holds them. */
public final class PersonaKeys {
  private final Identity identity;
  private final HpkeKeyPair cardKey;

  /**
   * Derives the keys.
   *
   * @throws MalformedException if the key is not an Ed25519 key
   */
  public PersonaKeys(Identity identity) throws MalformedException {
    if (identity.publicKey().type() != KeyType.ED25519) {
      throw new MalformedException(
          "a persona needs an Ed25519 key, not " + identity.publicKey().type());
    }
    this.identity = identity;
    this.cardKey = new HpkeKeyPair(derive("kaiku-persona/1 card key"));
  }

  public Identity identity() {
    return identity;
  }

  /** Returns the identity of the door that the card names. It does not reveal the persona. */
  public Identity door() {
    return Identity.ed25519(derive("kaiku-persona/1 door"));
  }

  /** Returns the key to which requests are sealed. */
  HpkeKeyPair cardKey() {
    return cardKey;
  }

  private Bytes derive(String label) {
    return Tags.hmac(identity.encoded(), Bytes.utf8(label));
  }
}
