package io.kaiku.gossipsub.core.rpc;

import io.kaiku.kernel.bytes.Bytes;
import java.util.Locale;

/** Which messages a topic carries (pubsub README, "Signature Policy Options"). */
public enum SignaturePolicy {
  /** Every message names its author and a number, and the author signed it. */
  STRICT_SIGN,
  /** No message says who wrote it. */
  STRICT_NO_SIGN,

  /**
   * Every message names its author and a number, and each peer believes the one before it, whose
   * connection is authenticated. For closed networks only: any member can write in the name of any
   * other. Not in the spec.
   */
  HOP_BY_HOP;

  /** No multihash of a PeerId is longer. */
  private static final int MAX_FROM_BYTES = 64;

  /** As settings name it. */
  @Override
  public String toString() {
    return name().replace('_', '-').toLowerCase(Locale.ROOT);
  }

  /** Whether the message has the fields that it must have and none that it must not have. */
  public boolean allows(GossipMessage message) {
    Bytes from = message.from();
    Bytes seqno = message.seqno();
    return switch (this) {
      case STRICT_SIGN, HOP_BY_HOP ->
          from != null
              && !from.isEmpty()
              && from.size() <= MAX_FROM_BYTES
              && seqno != null
              && seqno.size() == Long.BYTES
              && (message.signature() != null) == (this == STRICT_SIGN);
      case STRICT_NO_SIGN ->
          from == null && seqno == null && message.signature() == null && message.key() == null;
    };
  }
}
