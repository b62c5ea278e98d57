package io.kaiku.gossipsub.core.rpc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import java.nio.ByteBuffer;
import java.util.function.UnaryOperator;

/**
 * Writes the messages of one peer: stamps them with its PeerId and a number that only ever grows,
 * and signs them (pubsub README, "Message Signing"). Thread-safe.
 */
public final class MessageAuthor {
  /**
   * In these bits the numbers of messages that are to be traced are all ones, and those of others
   * are not: so all who get a message agree, and a peer that knows nothing of it is not disturbed.
   */
  static final long TRACED = 0x3ff;

  private final Bytes from;
  private final Bytes key;
  private final UnaryOperator<Bytes> signer;
  private long lastSeqno;

  /**
   * An author that signs with a function of its own.
   *
   * @param from the multihash of its PeerId
   * @param key its public key, protobuf-encoded
   * @param firstSeqnoNanos the number of the first message: nanoseconds since 1970, so that a peer
   *     that restarts goes on above all it used before
   */
  public MessageAuthor(Bytes from, Bytes key, UnaryOperator<Bytes> signer, long firstSeqnoNanos) {
    this.from = from;
    this.key = key;
    this.signer = signer;
    this.lastSeqno = firstSeqnoNanos - 1;
  }

  /** The author that an identity is. */
  public static MessageAuthor of(Identity identity, long firstSeqnoNanos) {
    return new MessageAuthor(
        identity.peerId().bytes(), identity.publicKey().encoded(), identity::sign, firstSeqnoNanos);
  }

  /**
   * The next message, as the policy has it; the key is always included.
   *
   * @param traced whether {@link GossipMessage#isTraced} is to hold, which it never does of
   *     messages without a number
   */
  public GossipMessage create(String topic, Bytes data, SignaturePolicy policy, boolean traced) {
    return switch (policy) {
      case STRICT_NO_SIGN -> GossipMessage.unsigned(topic, data);
      case HOP_BY_HOP -> GossipMessage.authored(from, nextSeqno(traced), topic, data);
      case STRICT_SIGN -> {
        GossipMessage stamped = GossipMessage.authored(from, nextSeqno(traced), topic, data);
        yield stamped.signed(signer.apply(stamped.signedBytes()), key);
      }
    };
  }

  private synchronized Bytes nextSeqno(boolean traced) {
    lastSeqno = next(lastSeqno + 1, traced);
    return Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(lastSeqno).array());
  }

  /** The first number from this one on that says so. */
  private static long next(long seqno, boolean traced) {
    if (traced) {
      return seqno | TRACED;
    }
    return (seqno & TRACED) == TRACED ? seqno + 1 : seqno;
  }
}
