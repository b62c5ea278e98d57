package io.kaiku.records.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.record.SignedEnvelope;

/**
 * The rules that the envelopes of grants and entries must satisfy beyond libp2p's RFC 0002. They
 * give an entry a small maximum size and a constant cost of verification.
 */
final class Envelopes {
  /** The start of every Ed25519 PeerId: an identity multihash of a key of that type. */
  private static final Bytes ED25519_PEER_ID = Bytes.fromHex("002408011220");

  private Envelopes() {}

  static void requireEd25519(String role, PeerId peer) throws MalformedException {
    if (!peer.bytes().startsWith(ED25519_PEER_ID)) {
      throw new MalformedException(
          "shared records need Ed25519 keys, but the " + role + " " + peer + " has another type");
    }
  }

  /**
   * Verifies an envelope. Its encoding must be canonical, because the signature does not cover the
   * encoding, and any peer could otherwise pad a copy with unknown fields.
   */
  static SignedEnvelope open(Bytes encoded, int maxBytes, String domain, Bytes payloadType)
      throws MalformedException {
    if (encoded.size() > maxBytes) {
      throw new MalformedException("the envelope has more than " + maxBytes + " bytes");
    }
    SignedEnvelope envelope = SignedEnvelope.open(encoded, domain);
    Bytes canonical =
        Bytes.join(
            field(1, envelope.signerKey().encoded()),
            field(2, payloadType),
            field(3, envelope.payload()),
            field(5, envelope.signature()));
    if (!canonical.equals(encoded)) {
      throw new MalformedException("the envelope has another payload type, or is not canonical");
    }
    return envelope;
  }

  /** Encodes a length-delimited protobuf field. */
  private static Bytes field(int number, Bytes value) {
    return Bytes.wrap(new byte[] {(byte) (number << 3 | 2)}).concat(Varint.delimited(value));
  }
}
