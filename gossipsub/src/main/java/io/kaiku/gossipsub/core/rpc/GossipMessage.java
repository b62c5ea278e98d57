package io.kaiku.gossipsub.core.rpc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.proto.FieldReader;
import io.kaiku.kernel.proto.FieldWriter;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * A pubsub message and its wire encoding (pubsub spec, "The Message").
 *
 * <p>The encoding is canonical: known fields appear once, in field number order, followed by
 * unknown fields as they were received. Other implementations sign and forward the same form, so a
 * signature stays valid even if a forwarding peer reorders fields. An absent field is null, which
 * differs from an empty one.
 */
public final class GossipMessage {
  private static final Bytes SIGNING_DOMAIN = Bytes.utf8("libp2p-pubsub:");
  private static final Bytes BATCH_SIGNING_DOMAIN = Bytes.utf8("kaiku-batch:");

  private static final int FROM = 1;
  private static final int DATA = 2;
  private static final int SEQNO = 3;
  private static final int TOPIC = 4;
  private static final int SIGNATURE = 5;
  private static final int KEY = 6;

  /** The size of an Ed25519 signature with its tag and length. */
  private static final int ED25519_FIELD_BYTES = 66;

  /** The room ahead of a local batch for the start of its RPC, which lists its recipients. */
  private static final int MIN_HEADROOM_BYTES = 48;

  private static final int MAX_HEADROOM_BYTES = 512;

  /** How much of its RPC and its frame a small batch may retain, instead of being copied. */
  private static final int MAX_SLACK_BYTES = 96;

  private final String topic;
  private final @Nullable Bytes[] fields;
  private final Bytes unknown;
  private final boolean isBatch;
  private @Nullable Bytes encoded;
  private boolean detached;
  private boolean stored;
  private @Nullable CachedId cachedId;
  private @Nullable Bytes digest;
  private @Nullable Batch batch;

  /** The bytes ahead of {@link #encoded} in its array that are still unused. */
  private int headroom;

  private record CachedId(MessageIdFunction function, Bytes id) {}

  private GossipMessage(String topic, @Nullable Bytes[] fields, Bytes unknown, boolean isBatch) {
    this.isBatch = isBatch;
    this.topic = topic;
    this.fields = fields;
    this.unknown = unknown;
  }

  /** Returns a message without author and signature, for the StrictNoSign policy. */
  public static GossipMessage unsigned(String topic, Bytes data) {
    @Nullable Bytes[] fields = new @Nullable Bytes[KEY + 1];
    fields[DATA] = data;
    fields[TOPIC] = Bytes.utf8(topic);
    return new GossipMessage(topic, fields, Bytes.EMPTY, false);
  }

  /**
   * Returns a message with an author and a sequence number that is not yet {@linkplain #signed
   * signed}.
   */
  static GossipMessage authored(Bytes from, Bytes seqno, String topic, Bytes data) {
    GossipMessage message = unsigned(topic, data);
    message.fields[FROM] = from;
    message.fields[SEQNO] = seqno;
    return message;
  }

  /**
   * Returns a batch message. Its events are copied once, into the array of its encoding.
   *
   * @param signer signs the {@link #signedBytes}; null if the topic is not signed
   */
  static GossipMessage batch(
      Bytes from,
      Bytes seqno,
      String topic,
      Consumer<FieldWriter> payload,
      @Nullable Bytes key,
      @Nullable UnaryOperator<Bytes> signer) {
    Bytes name = Bytes.utf8(topic);
    int payloadBytes = FieldWriter.sizeOf(payload);
    int headroom = Math.clamp(payloadBytes / 32, MIN_HEADROOM_BYTES, MAX_HEADROOM_BYTES);
    Bytes body =
        FieldWriter.write(
            headroom,
            writer -> {
              writer.bytes(FROM, from);
              writer.sized(DATA, payloadBytes, payload);
              writer.bytes(SEQNO, seqno);
              writer.bytes(TOPIC, name);
              writer.bytes(KEY, key);
            },
            signer == null ? 0 : ED25519_FIELD_BYTES);
    GossipMessage message = decodeOwn(body, true);
    if (signer != null) {
      Bytes signature = signer.apply(message.signedBytes());
      Bytes field = FieldWriter.write(writer -> writer.bytes(SIGNATURE, signature));
      int end = headroom + body.size() + field.size();
      boolean fits = end == body.array().length;
      Bytes whole =
          Bytes.wrap(
              fits ? body.array() : Arrays.copyOf(body.array(), end), headroom, end - headroom);
      field.copyTo(whole.array(), end - field.size());
      message = fits ? message : message.movedTo(whole);
      message.fields[SIGNATURE] = signature;
      message.encoded = whole;
    }
    message.headroom = headroom;
    return message;
  }

  /**
   * Returns some bytes followed by the encoding. The first call for a local batch writes them into
   * the room ahead of it, instead of copying the batch. Not thread-safe.
   */
  Bytes prefixedWith(Bytes prefix) {
    Bytes own = encoded();
    if (prefix.size() > headroom) {
      return prefix.concat(own);
    }
    headroom = 0;
    int start = own.offset() - prefix.size();
    prefix.copyTo(own.array(), start);
    return Bytes.wrap(own.array(), start, prefix.size() + own.size());
  }

  /** Returns a copy whose fields after the known ones are replaced. */
  GossipMessage withUnknown(Bytes encodedFields) {
    return new GossipMessage(topic, fields, encodedFields, isBatch);
  }

  /** Returns the encoded fields that the pubsub specification does not define. */
  Bytes unknown() {
    return unknown;
  }

  /** Returns a copy with a signature of {@link #signedBytes} and the key that verifies it. */
  GossipMessage signed(Bytes signature, @Nullable Bytes key) {
    @Nullable Bytes[] all = fields.clone();
    all[SIGNATURE] = signature;
    all[KEY] = key;
    return new GossipMessage(topic, all, unknown, isBatch);
  }

  /**
   * Decodes a message. Its fields are slices of {@code body} until it is {@linkplain #detached
   * detached}.
   *
   * @throws MalformedException if the body is not valid protobuf or the topic is not UTF-8
   */
  public static GossipMessage decode(Bytes body) throws MalformedException {
    return decode(body, false);
  }

  /**
   * Decodes a {@linkplain #isBatch batch message} like {@link #decode(Bytes)}. It keeps {@code
   * body} as its encoding, and counts as detached if that nearly fills its array.
   */
  public static GossipMessage decodeBatch(Bytes body) throws MalformedException {
    GossipMessage message = decode(body, true);
    // A batch is signed by a digest of its fields, so it need not be encoded again.
    message.encoded = body;
    message.detached =
        body.size() >= body.array().length - Math.max(MAX_SLACK_BYTES, body.array().length / 32);
    return message;
  }

  private static GossipMessage decode(Bytes body, boolean isBatch) throws MalformedException {
    @Nullable Bytes[] fields = new @Nullable Bytes[KEY + 1];
    List<Bytes> unknown = new ArrayList<>(0);
    try {
      var reader = new FieldReader(body);
      while (reader.next()) {
        int number = reader.number();
        if (number >= FROM && number <= KEY && reader.isBytes(number)) {
          fields[number] = reader.bytes();
        } else {
          unknown.add(reader.skip());
        }
      }
    } catch (IOException e) {
      throw FieldReader.malformed(e);
    }
    Bytes topic = fields[TOPIC];
    return new GossipMessage(
        topic == null ? "" : topic.strictUtf8(),
        fields,
        unknown.isEmpty() ? Bytes.EMPTY : Bytes.join(unknown.toArray(Bytes[]::new)),
        isBatch);
  }

  /**
   * Returns an equal message with its own array, so that retaining it does not retain a received
   * frame.
   */
  public GossipMessage detached() {
    return detached ? this : movedTo(encoded().compact());
  }

  private GossipMessage movedTo(Bytes own) {
    GossipMessage copy = decodeOwn(own, isBatch);
    copy.digest = digest;
    copy.cachedId = cachedId;
    return copy;
  }

  /** Decodes an encoding that this class has created in an array of its own. */
  private static GossipMessage decodeOwn(Bytes own, boolean isBatch) {
    try {
      GossipMessage message = decode(own, isBatch);
      message.encoded = own;
      message.detached = true;
      return message;
    } catch (MalformedException e) {
      throw new IllegalStateException("the canonical encoding of a message failed to decode", e);
    }
  }

  /** Returns the message id, which is cached and has its own array. */
  public Bytes id(MessageIdFunction function) {
    CachedId cached = cachedId;
    if (cached == null || !cached.function.equals(function)) {
      cached = new CachedId(function, function.idOf(this).compact());
      cachedId = cached;
    }
    return cached.id;
  }

  public String topic() {
    return topic;
  }

  /**
   * Returns whether the payload is a {@link Batch}. Such a message travels in an RPC field of its
   * own, and only between peers that support event streams.
   */
  public boolean isBatch() {
    return isBatch;
  }

  /** Returns the decoded payload of a batch message, which is cached. */
  public Batch batch() throws MalformedException {
    Batch cached = batch;
    if (cached == null) {
      cached = Batch.decode(this);
      batch = cached;
    }
    return cached;
  }

  /** Returns the decoded payload of a batch message that is known to be well-formed. */
  public Batch validBatch() {
    try {
      return batch();
    } catch (MalformedException e) {
      throw new IllegalStateException("a batch was used before it was checked", e);
    }
  }

  /**
   * Returns whether this may be the plain copy of an event in a batch. A Kaiku author that supports
   * streams gives even sequence numbers to no other messages.
   */
  public boolean mayBeCopy() {
    Bytes seqno = fields[SEQNO];
    return !isBatch && seqno != null && seqno.size() == Long.BYTES && (seqno.beLong(0) & 1) == 0;
  }

  /** Marks a local batch as stored by keepers, before it is published. This is not encoded. */
  public void markStored() {
    stored = true;
  }

  /** Returns whether this local batch is stored, and so needs no live subscriber. */
  public boolean isStored() {
    return stored;
  }

  /** Returns the number of events that publishing this local message adds to its topic. */
  public int publishedEvents() {
    return isBatch ? validBatch().count() : mayBeCopy() ? 0 : 1;
  }

  /** Returns the payload, which is empty if the field is absent. */
  public Bytes data() {
    Bytes data = fields[DATA];
    return data == null ? Bytes.EMPTY : data;
  }

  /** Returns the multihash of the author's PeerId. */
  public @Nullable Bytes from() {
    return fields[FROM];
  }

  /** Returns the author's sequence number: eight big-endian bytes in a valid message. */
  public @Nullable Bytes seqno() {
    return fields[SEQNO];
  }

  /**
   * Returns whether the author asks receivers to record when and from which peer they got the
   * message.
   */
  public boolean isTraced() {
    Bytes seqno = fields[SEQNO];
    return seqno != null
        && seqno.size() == Long.BYTES
        && (seqno.beLong(0) & MessageAuthor.TRACED) == MessageAuthor.TRACED;
  }

  public @Nullable Bytes signature() {
    return fields[SIGNATURE];
  }

  /** Returns the author's protobuf-encoded public key. */
  public @Nullable Bytes key() {
    return fields[KEY];
  }

  /** Returns the canonical encoding, which is cached. */
  public Bytes encoded() {
    Bytes cached = encoded;
    if (cached == null) {
      cached = FieldWriter.write(writer -> write(writer, KEY));
      encoded = cached;
    }
    return cached;
  }

  /** Returns the size of the canonical encoding. */
  public int encodedSize() {
    return encoded == null ? FieldWriter.sizeOf(writer -> write(writer, KEY)) : encoded.size();
  }

  /**
   * Returns the bytes that the signature covers: a prefix, then the message without signature and
   * key.
   *
   * <p>Departs from the spec, whose text omits only the signature. Every implementation also omits
   * the key.
   *
   * <p>The signature of a batch covers another prefix and a SHA-256 digest of all other fields,
   * because Ed25519 would hash a large message twice, with the slower SHA-512.
   */
  public Bytes signedBytes() {
    if (isBatch) {
      return BATCH_SIGNING_DOMAIN.concat(digest());
    }
    return FieldWriter.write(
        writer -> {
          writer.raw(SIGNING_DOMAIN);
          write(writer, TOPIC);
        });
  }

  /** Returns the hash of a whole batch message, by which the next batch authenticates it. */
  public Bytes link() {
    return Sha256.of(digest().concat(Objects.requireNonNullElse(fields[SIGNATURE], Bytes.EMPTY)));
  }

  /** Hashes the encoding without the signature, in which the payload is replaced by its hash. */
  private Bytes digest() {
    Bytes cached = digest;
    if (cached == null) {
      @Nullable Bytes[] covered = fields.clone();
      covered[DATA] = Sha256.of(data());
      covered[SIGNATURE] = null;
      cached = Sha256.of(new GossipMessage(topic, covered, unknown, true).encoded());
      digest = cached;
    }
    return cached;
  }

  /** Messages are equal when their encodings are. */
  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof GossipMessage that
        && isBatch == that.isBatch
        && Arrays.equals(fields, that.fields)
        && unknown.equals(that.unknown);
  }

  @Override
  public int hashCode() {
    return Arrays.hashCode(fields) * 31 + unknown.hashCode();
  }

  @Override
  public String toString() {
    return "GossipMessage(" + topic + ", " + from() + ", " + seqno() + ", " + data() + ")";
  }

  private void write(FieldWriter writer, int lastField) {
    for (int field = FROM; field <= lastField; field++) {
      writer.bytes(field, fields[field]);
    }
    writer.raw(unknown);
  }
}
