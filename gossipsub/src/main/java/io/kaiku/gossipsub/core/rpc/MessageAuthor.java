package io.kaiku.gossipsub.core.rpc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Creates the messages of one peer: adds its PeerId and an increasing sequence number, and signs
 * them (pubsub spec, "Message Signing"). Thread-safe.
 *
 * <p>Messages have odd sequence numbers. The even ones are reserved for the events in batches; see
 * {@link Batch#seqnoOf}.
 */
public final class MessageAuthor {
  /**
   * The mask of the trace flag: a message is traced if all these bits of its sequence number are
   * set. Every receiver can read the flag, and other implementations see an ordinary sequence
   * number.
   */
  static final long TRACED = 0x3ff;

  /** The first byte of a PeerId that contains its public key. */
  private static final byte IDENTITY_MULTIHASH = 0;

  private final Bytes from;
  private final Bytes key;
  private final UnaryOperator<Bytes> signer;
  private volatile Supplier<@Nullable String> service = () -> null;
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

  /** Sets the source of the {@link Batch#service} of later batches. It returns null for none. */
  public void setService(Supplier<@Nullable String> source) {
    service = source;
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
      case HOP_BY_HOP -> GossipMessage.authored(from, nextSeqno(traced, 0), topic, data);
      case STRICT_SIGN -> sign(GossipMessage.authored(from, nextSeqno(traced, 0), topic, data));
    };
  }

  /**
   * Creates the signed message of a {@linkplain DeviceEvents device's event}, which only an uplink
   * server may receive.
   */
  public GossipMessage createForServer(String topic, EventAttributes attributes, Bytes data) {
    return sign(
        GossipMessage.authored(from, nextSeqno(false, 0), topic, data)
            .withUnknown(DeviceEvents.fieldOf(attributes)));
  }

  /** Creates a batch message. It includes the key only if the author's PeerId does not. */
  public GossipMessage createBatch(
      String topic,
      Batch.Header header,
      List<Batch.Entry> entries,
      SignaturePolicy policy,
      boolean traced) {
    boolean signed = policy == SignaturePolicy.STRICT_SIGN;
    Bytes includedKey = signed && from.at(0) != IDENTITY_MULTIHASH ? key : null;
    return GossipMessage.batch(
        from,
        nextSeqno(traced, entries.size()),
        topic,
        Batch.fields(header, service.get(), entries),
        includedKey,
        signed ? signer : null);
  }

  /** Creates the plain copy of an event in one of this author's batches. */
  public GossipMessage createCopy(Batch batch, int index) {
    GossipMessage copy = batch.unpack(index);
    return (batch.message().signature() == null ? copy : sign(copy)).detached();
  }

  /** Returns a sequence number below those of all later messages. */
  public synchronized long lastSeqno() {
    return lastSeqno;
  }

  static Bytes encodeSeqno(long seqno) {
    return Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(seqno).array());
  }

  private GossipMessage sign(GossipMessage message) {
    return message.signed(signer.apply(message.signedBytes()), key);
  }

  /** Returns the next odd number, and reserves the even numbers after it for some events. */
  private synchronized Bytes nextSeqno(boolean traced, int events) {
    long seqno = next((lastSeqno + 1) | 1, traced);
    lastSeqno = events == 0 ? seqno : seqno + 2L * events - 1;
    return encodeSeqno(seqno);
  }

  /** Returns the lowest sequence number from {@code seqno} on that encodes the trace flag. */
  private static long next(long seqno, boolean traced) {
    if (traced) {
      return seqno | TRACED;
    }
    return (seqno & TRACED) == TRACED ? seqno + 2 : seqno;
  }
}
