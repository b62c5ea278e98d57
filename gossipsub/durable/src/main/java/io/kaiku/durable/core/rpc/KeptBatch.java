package io.kaiku.durable.core.rpc;

import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.proto.ProtoBytes;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A publisher's signed batch with its place in a topic. In an ordered topic it is a
 * <em>record</em>, whose header gives that place. Otherwise the place is that in the publisher's
 * own stream. Immutable.
 *
 * <p>A record is a zero byte, with which no batch begins, its format version, the header with a
 * length prefix, and the unchanged batch. No keeper signs the header, so a record is identical at
 * all keepers.
 */
public final class KeptBatch {
  /** The size of a {@link #hash}. */
  public static final int HASH_BYTES = 16;

  private static final Bytes PREFIX = Bytes.fromHex("0001");

  private final Batch batch;
  private volatile @Nullable RowCopies copies;
  private final @Nullable Header header;

  /** The encoding of all that precedes the batch. */
  private final Bytes head;

  /** A bit for each event that the keeper which has sent the record has trimmed. */
  private final Bytes removed;

  private @Nullable Bytes hash;

  /**
   * The header of a record.
   *
   * @param stream a {@link LogStream}
   * @param timeMs when it was put into the topic
   * @param ageMs the running time of the log at that moment
   * @param acknowledged the number up to which the publisher had the results of its stream
   * @param unsynced the number of events before it that may have been written together with it; all
   *     earlier ones were durable
   * @param duplicates a bit for each event that readers skip, the lowest first
   * @param previous the hash of the previous record; empty in the first of a stream
   * @param lineage null unless the topic was replicated when the record was written
   * @param stampLeadMs how far the {@linkplain KeptBatch#stampMs stamp} is ahead of the time, if
   *     there is no lineage
   * @param copies empty unless the batch consists of {@link RowCopies}. It then has a bit for the
   *     directory, and for each copy that has replaced the row of its key.
   */
  public record Header(
      StreamId stream,
      long first,
      long timeMs,
      long ageMs,
      long acknowledged,
      long unsynced,
      Bytes duplicates,
      Bytes previous,
      @Nullable Lineage lineage,
      long stampLeadMs,
      Bytes copies) {}

  private KeptBatch(Batch batch, @Nullable Header header, Bytes head, Bytes removed) {
    this.removed = removed;
    this.batch = batch;
    this.header = header;
    this.head = head;
  }

  /** Returns a batch in the stream of its publisher. */
  public static KeptBatch of(Batch batch) {
    return new KeptBatch(batch, null, Bytes.EMPTY, Bytes.EMPTY);
  }

  /** Returns a record. */
  public static KeptBatch of(Header header, Batch batch) {
    return new KeptBatch(batch, header, headOf(toWire(header)), Bytes.EMPTY);
  }

  private static Bytes headOf(Wire.RecordHeader.Builder header) {
    return PREFIX.concat(ProtoBytes.encodeDelimited(header.build()));
  }

  private static Wire.RecordHeader.Builder toWire(Header header) {
    var wire =
        Wire.RecordHeader.newBuilder()
            .setStream(ValueEncoder.stream(header.stream))
            .setFirst(header.first)
            .setTimeMs(header.timeMs)
            .setAgeMs(header.ageMs)
            .setAcknowledged(header.acknowledged)
            .setUnsynced(header.unsynced)
            .setDuplicates(ProtoBytes.toByteString(header.duplicates))
            .setPrevious(ProtoBytes.toByteString(header.previous))
            .setStampLeadMs(header.stampLeadMs)
            .setCopies(ProtoBytes.toByteString(header.copies));
    ValueEncoder.setOptional(header.lineage, Lineage::toWire, wire::setLineage);
    return wire;
  }

  /** Returns the encoded batch within either form, without decoding it. */
  public static Bytes signedPartOf(Bytes encoded) throws MalformedException {
    if (encoded.isEmpty() || encoded.at(0) != 0) {
      return encoded;
    }
    if (!encoded.startsWith(PREFIX)) {
      throw new MalformedException("a record has the format of a later release");
    }
    long size = Varint.get(encoded, PREFIX.size());
    Bytes rest = encoded.slice(PREFIX.size() + Varint.size(size));
    if (size > rest.size()) {
      throw new MalformedException("the header of a record extends beyond its end");
    }
    return rest.slice((int) size);
  }

  /** Decodes either form. It does not verify the signature. */
  public static KeptBatch decode(Bytes encoded) throws MalformedException {
    Bytes signed = signedPartOf(encoded);
    int headerEnd = encoded.size() - signed.size();
    if (headerEnd == 0) {
      return of(GossipMessage.decodeBatch(signed).batch());
    }
    int headerStart = headerEnd - (int) Varint.get(encoded, PREFIX.size());
    Wire.RecordHeader wire =
        EnvelopeLimits.RECORD_HEADER.parse(
            encoded.slice(headerStart, headerEnd), Wire.RecordHeader.parser());
    if (wire.getBodyKind() != 0) {
      throw new MalformedException("a record has events of a kind that a later release has added");
    }
    Batch batch = GossipMessage.decodeBatch(signed).batch();
    StreamId stream = new ValueDecoder(batch.stream().topic()).stream(wire.getStream());
    LogStream fields = LogStream.of(stream);
    if (fields == null
        || fields.lane() != LogStream.laneOf(batch.stream())
        || wire.getFirst() == 0) {
      throw new MalformedException("a record names a place at which its batch cannot be");
    }
    var header =
        new Header(
            stream,
            ValueDecoder.number(wire.getFirst()),
            ValueDecoder.number(wire.getTimeMs()),
            ValueDecoder.number(wire.getAgeMs()),
            ValueDecoder.number(wire.getAcknowledged()),
            ValueDecoder.number(wire.getUnsynced()),
            ProtoBytes.fromByteString(wire.getDuplicates()).compact(),
            ProtoBytes.fromByteString(wire.getPrevious()),
            wire.hasLineage() ? Lineage.fromWire(wire.getLineage()) : null,
            ValueDecoder.number(wire.getStampLeadMs()),
            ProtoBytes.fromByteString(wire.getCopies()).compact());
    if (!header.copies.isEmpty()) {
      var unused = RowCopies.decode(batch);
    }
    return new KeptBatch(
        batch,
        header,
        wire.getRemoved().isEmpty()
            ? encoded.slice(0, headerEnd)
            : headOf(wire.toBuilder().clearRemoved()),
        ProtoBytes.fromByteString(wire.getRemoved()).compact());
  }

  /** Returns the batch that contains an event, or null if a store has no intact one. */
  public static @Nullable KeptBatch read(TopicStore store, StreamId stream, long number) {
    StoredBatch stored = store.read(stream, number);
    return stored == null ? null : of(stored);
  }

  /** Decodes a batch that a store has returned. */
  public static KeptBatch of(StoredBatch stored) {
    try {
      return decode(stored.body());
    } catch (MalformedException e) {
      throw new StoreException.Failed(
          "a batch of topic "
              + stored.stream().topic()
              + " is intact but cannot be decoded: "
              + e.getMessage(),
          e);
    }
  }

  /** Returns the batch, which has the publisher's stream and numbers. */
  public Batch signed() {
    return batch;
  }

  public boolean isRecord() {
    return header != null;
  }

  /** Returns the header of a record. */
  public Header header() {
    return Objects.requireNonNull(header);
  }

  /** Returns the origin of a record in a replicated topic, or null. */
  public @Nullable Lineage lineage() {
    return header == null ? null : header.lineage;
  }

  /** Returns the encoding, for which a record copies its batch. */
  public Bytes encoded() {
    return toStored().body();
  }

  /**
   * Returns the encoding of a record in which a reader skips some events. They stay in the batch,
   * because its signature covers them.
   *
   * @param events a bit for each of those events, the lowest first
   */
  public Bytes encodedWithout(Bytes events) {
    return headOf(toWire(header()).setRemoved(ProtoBytes.toByteString(events)))
        .concat(batch.message().encoded());
  }

  /** Returns the size of the encoding. */
  public int size() {
    return head.size() + batch.message().encodedSize();
  }

  public StreamId stream() {
    return header == null ? batch.stream() : header.stream;
  }

  public long first() {
    return header == null ? batch.first() : header.first;
  }

  public long last() {
    return first() + count() - 1;
  }

  public boolean contains(long number) {
    return first() <= number && number <= last();
  }

  public int count() {
    return batch.count();
  }

  /** Returns the time by which it is found and expires. */
  public long timeMs() {
    return header == null ? batch.header().timeMs() : header.timeMs;
  }

  /** Returns the stamp of a record; see {@link OriginPlace}. It has no part in expiry. */
  public long stampMs() {
    Lineage lineage = lineage();
    return lineage == null ? timeMs() + header().stampLeadMs : lineage.place().stampMs();
  }

  /** Returns the version of a record's first event. */
  public EventVersion version() {
    OriginPlace place = OriginPlace.of(this, "");
    return new EventVersion(place.stampMs(), place.origin(), place.first());
  }

  public Batch.Entry entry(int index) {
    return batch.entry(index);
  }

  /** Returns whether readers skip an event, because it is a duplicate or has been trimmed. */
  public boolean isSkipped(int index) {
    return isDuplicate(index) || Receipt.hasBit(removed, index);
  }

  /** Returns whether its batch consists of {@link RowCopies}. */
  public boolean hasCopies() {
    return header != null && !header.copies.isEmpty();
  }

  /** Returns whether an event has replaced the row of its key, if the topic is a table. */
  public boolean setsRow(int index) {
    return hasCopies() ? index > 0 && Receipt.hasBit(header().copies, index) : !isDuplicate(index);
  }

  /** Returns whether another log has stored it first. */
  public boolean isImported() {
    Lineage lineage = lineage();
    return lineage != null && lineage.place().origin() != OriginPlace.originOf(stream());
  }

  /**
   * Returns whether an earlier event has the ID of this one. In a table, it returns whether the
   * event has left the value of its key unchanged.
   */
  public boolean isDuplicate(int index) {
    return header != null && Receipt.hasBit(header.duplicates, index);
  }

  /**
   * Returns the hash of a record. The batch's signature stands for its events, so that these are
   * not hashed again.
   */
  public Bytes hash() {
    Bytes cached = hash;
    if (cached == null) {
      Bytes signature = Objects.requireNonNullElse(batch.message().signature(), Bytes.EMPTY);
      cached = Sha256.of(head.concat(signature)).slice(0, HASH_BYTES);
      hash = cached;
    }
    return cached;
  }

  /** Returns the acknowledgement of a record, whose duplicates have these originals. */
  public Receipt receipt(List<Long> originals) {
    return new Receipt(
        batch.first(),
        LogStream.offsetOf(stream(), first()),
        timeMs(),
        header().duplicates,
        version(),
        originals);
  }

  public StoredBatch toStored() {
    Bytes signed = batch.message().encoded();
    return new StoredBatch(
        stream(),
        first(),
        count(),
        timeMs(),
        head.isEmpty() ? List.of(signed) : List.of(head, signed));
  }

  /** Returns the content of a record that {@linkplain #hasCopies has copies}. */
  public RowCopies copies() {
    RowCopies known = copies;
    if (known == null) {
      known = RowCopies.of(signed());
      copies = known;
    }
    return known;
  }
}
