package io.kaiku.telemetry.core;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.HpkeKeyPair;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;

/** The public description of an aggregator: its address, its PeerId and its HPKE key. Immutable. */
public final class AggregatorConfig {
  private static final Bytes KEY_LABEL = Bytes.utf8("kaiku-telemetry/1 aggregator key");

  private final Multiaddr address;
  private final Bytes publicKey;

  private AggregatorConfig(Multiaddr address, Bytes publicKey) throws MalformedException {
    if (address.peerId().isEmpty()) {
      throw new MalformedException("the address of an aggregator must end in /p2p/PEERID");
    }
    if (address.has(Protocol.P2P_CIRCUIT)
        || address.scope() == AddressScope.UNSPECIFIED
        || address.withoutPeerId().isEmpty()
        || address.port(Protocol.TCP).orElse(1) == 0
        || address.port(Protocol.UDP).orElse(1) == 0) {
      throw new MalformedException(
          "an aggregator needs an address that other hosts can dial without a relay, not "
              + address.withoutPeerId());
    }
    // Fails for a key of low order, which would otherwise fail every report.
    var unused =
        HpkeKeyPair.seal(publicKey, KEY_LABEL, Bytes.EMPTY, Bytes.EMPTY, new SplittableRandom(0));
    this.address = address;
    this.publicKey = publicKey;
  }

  /** Describes the aggregator that has this identity. */
  public static AggregatorConfig of(Identity identity, Multiaddr address)
      throws MalformedException {
    if (!address.peerId().orElse(identity.peerId()).equals(identity.peerId())) {
      throw new MalformedException(
          "the address ends in another PeerId than the key's, " + identity.peerId());
    }
    return new AggregatorConfig(
        address.withPeerId(identity.peerId()), keyPairOf(identity).publicKey());
  }

  /** Parses the result of {@link #toString}. */
  public static AggregatorConfig parse(String text) throws MalformedException {
    String[] words = text.strip().split("\\s+", 3);
    if (words.length != 2 || !words[1].matches("\\p{XDigit}{64}")) {
      throw new MalformedException("expected a multiaddr and an HPKE key of 64 hexadecimal digits");
    }
    return new AggregatorConfig(Multiaddr.parse(words[0]), Bytes.fromHex(words[1]));
  }

  /** Derives the HPKE keys from a peer's key, so that one file holds all secrets. */
  static HpkeKeyPair keyPairOf(Identity identity) throws MalformedException {
    if (identity.publicKey().type() != KeyType.ED25519) {
      throw new MalformedException(
          "an aggregator needs an Ed25519 key, not " + identity.publicKey().type());
    }
    return new HpkeKeyPair(KEY_LABEL.concat(identity.encoded()));
  }

  /** Returns the address, which ends in the PeerId. */
  public Multiaddr address() {
    return address;
  }

  public PeerId peer() {
    return address.peerId().orElseThrow();
  }

  Bytes publicKey() {
    return publicKey;
  }

  Bytes seal(Bytes info, Bytes associated, Bytes message, RandomGenerator random) {
    try {
      return HpkeKeyPair.seal(publicKey, info, associated, message, random);
    } catch (MalformedException e) {
      throw new IllegalStateException("the constructor has checked this key", e);
    }
  }

  @Override
  public String toString() {
    return address + " " + publicKey.hex();
  }
}
