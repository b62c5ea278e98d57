package io.kaiku.kademlia.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Multibase;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Optional;

/** Decodes the text forms that IPFS tools use for DHT keys. */
public final class DhtKeyParser {
  /** The namespaces whose keys end in a binary PeerId. */
  private static final List<String> PEER_PREFIXES = List.of("/pk/", "/ipns/", "/peer/");

  private static final int CID_V0_LENGTH = 46;

  private DhtKeyParser() {}

  /**
   * Returns the multihash of a CID of version 0 or 1, which is the key of its providers; empty if
   * the text is not a CID (https://github.com/multiformats/cid, "Decoding Algorithm").
   */
  public static Optional<Bytes> multihashOfCid(String text) {
    try {
      Bytes multihash;
      if (text.length() == CID_V0_LENGTH && text.startsWith("Qm")) {
        multihash = Multibase.BASE58_BTC.decodeDigits(text);
      } else {
        Bytes cid = Multibase.decode(text);
        if (Varint.get(cid, 0) != 1) {
          return Optional.empty();
        }
        multihash = afterVarint(afterVarint(cid)); // the version and the codec
      }
      Bytes sizedDigest = afterVarint(multihash); // the hash function
      return Varint.get(sizedDigest, 0) == afterVarint(sizedDigest).size()
          ? Optional.of(multihash)
          : Optional.empty();
    } catch (MalformedException notACid) {
      return Optional.empty();
    }
  }

  /**
   * Returns the binary form of {@code /pk/ID}, {@code /ipns/ID} or {@code /peer/ID}, where the ID
   * is any text form of a PeerId; empty for all other text.
   */
  public static Optional<Bytes> peerKey(String text) {
    for (String prefix : PEER_PREFIXES) {
      if (text.startsWith(prefix)) {
        try {
          PeerId peer = PeerId.parse(text.substring(prefix.length()));
          return Optional.of(Bytes.utf8(prefix).concat(peer.bytes()));
        } catch (MalformedException notAPeerId) {
          return Optional.empty();
        }
      }
    }
    return Optional.empty();
  }

  private static Bytes afterVarint(Bytes bytes) throws MalformedException {
    return bytes.slice(Varint.size(Varint.get(bytes, 0)));
  }
}
