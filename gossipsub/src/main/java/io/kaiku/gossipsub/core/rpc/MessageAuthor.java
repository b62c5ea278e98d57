package io.kaiku.gossipsub.core.rpc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import java.nio.ByteBuffer;
import java.util.function.UnaryOperator;

/**
 * Creates the messages of one peer: adds its PeerId and an increasing sequence number, and signs
 * them (pubsub spec, "Message Signing"). Thread-safe.
 */
public final class MessageAuthor {
  /**
   * The mask of the trace flag: a message is traced if all these bits of its sequence number are
   * set. Every receiver can read the flag, and other implementations see an ordinary sequence
   * number.
   */
  static final long TRACED = 0x3ff;

  private final Bytes from;
  private final Bytes key;
  private final UnaryOperator<Bytes> signer;
  private long lastSeqno;

  /**
   * Creates an author with a custom signing function.
   *
   * @param from the multihash of the author's PeerId
   * @param key the author's protobuf-encoded public key
   * @param firstSeqnoNanos the first sequence number, in nanoseconds since 1970 so that a restarted
   *     peer continues above its earlier numbers
   */
  public MessageAuthor(Bytes from, Bytes key, UnaryOperator<Bytes> signer, long firstSeqnoNanos) {
    this.from = from;
    this.key = key;
    this.signer = signer;
    this.lastSeqno = firstSeqnoNanos - 1;
  }

  /** Returns an author that signs with the key of an identity. */
  public static MessageAuthor of(Identity identity, long firstSeqnoNanos) {
    return new MessageAuthor(
        identity.peerId().bytes(), identity.publicKey().encoded(), identity::sign, firstSeqnoNanos);
  }

  /**
   * Creates the next message under a signature policy. Signed messages always include the key.
   *
   * @param traced the value of {@link GossipMessage#isTraced}; ignored for messages without a
   *     sequence number
   */
  public GossipMessage create(String topic, Bytes data, SignaturePolicy policy, boolean traced) {
    return switch (policy) {
      case STRICT_NO_SIGN -> GossipMessage.unsigned(topic, data);
      case HOP_BY_HOP -> GossipMessage.authored(from, nextSeqno(traced), topic, data);
      case STRICT_SIGN -> {
        GossipMessage unsigned = GossipMessage.authored(from, nextSeqno(traced), topic, data);
        yield unsigned.signed(signer.apply(unsigned.signedBytes()), key);
      }
    };
  }

  private synchronized Bytes nextSeqno(boolean traced) {
    lastSeqno = next(lastSeqno + 1, traced);
    return Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(lastSeqno).array());
  }

  /** Returns the lowest sequence number from {@code seqno} on that encodes the trace flag. */
  private static long next(long seqno, boolean traced) {
    if (traced) {
      return seqno | TRACED;
    }
    return (seqno & TRACED) == TRACED ? seqno + 1 : seqno;
  }
}
