package io.kaiku.gossipsub.core.rpc;

import io.kaiku.kernel.bytes.Bytes;
import java.util.Locale;

/** Which messages a topic accepts (pubsub spec, "Signature Policy Options"). */
public enum SignaturePolicy {
  /** Every message has an author, a sequence number and the author's signature. */
  STRICT_SIGN,
  /** Messages have no author, sequence number or signature. */
  STRICT_NO_SIGN,

  /**
   * Every message has an author and a sequence number but no signature: each peer trusts the
   * previous hop, whose connection is authenticated. Only for private networks, because any member
   * can impersonate any other. Not in the spec.
   */
  HOP_BY_HOP;

  /** The maximum length of a PeerId's multihash. */
  private static final int MAX_FROM_BYTES = 64;

  /** Returns the name used in settings. */
  @Override
  public String toString() {
    return name().replace('_', '-').toLowerCase(Locale.ROOT);
  }

  /** Returns whether a message has all required fields and no forbidden ones. */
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
