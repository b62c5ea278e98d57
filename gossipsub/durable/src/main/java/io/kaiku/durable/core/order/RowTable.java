package io.kaiku.durable.core.order;

import io.kaiku.durable.core.rpc.EventVersion;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.RowCopies;
import io.kaiku.durable.core.rpc.TableRow;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.proto.LogWire;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/**
 * Decides which events of a table take effect, and keeps its {@link RowIndex}. The decisions become
 * bits in the header of the record, so the index also follows from the records.
 */
public final class RowTable {

  /** About what a record adds to its batch in a store. */
  private static final int RECORD_BYTES = 160;

  private final RowIndex index = new RowIndex();
  private final FenceTable fences = new FenceTable();
  private long writtenBytes;

  /** Where a batch comes from. */
  enum Source {
    /** A publisher or the leader of this site. Conditions are decided here. */
    LOCAL,
    /** Another site. An event that has taken effect there does so here, unless it is outdated. */
    IMPORT,
    /** This site's store. The bits of the record are final. */
    REPLAY
  }

  /** The bitmaps of a record; see {@link KeptBatch.Header}. */
  record Effects(Bytes duplicates, Bytes copies) {

    /** Marks a batch as one of copies, on which nothing is decided yet. */
    static final Effects COPIES = new Effects(Bytes.EMPTY, Bytes.fromHex("01"));
  }

  /** The offset and the version of a batch's first event, and the running time of its record. */
  record Place(long offset, EventVersion version, long ageMs) {}

  public RowIndex index() {
    return index;
  }

  /**
   * Returns the size of all that was ever written. The overhead of copies does not count, because
   * copying them again would not reduce it.
   */
  public long writtenBytes() {
    return writtenBytes;
  }

  /**
   * Returns whether a write would give a value to a key that has none, or add a tombstone's row.
   */
  public boolean addsKey(Batch.Entry event) {
    return growthOf(event) == event.encodedSize()
        || index.get(RowIndex.hashOf(EventAttributes.decode(event.attributes()).key())) == null;
  }

  /** Returns by how much a write would raise the size of the rows. */
  public int growthOf(Batch.Entry event) {
    EventAttributes attributes = EventAttributes.decode(event.attributes());
    RowIndex.Row row = index.get(RowIndex.hashOf(attributes.key()));
    return (TopicSpec.isTombstone(attributes, event.payload()) ? 0 : event.encodedSize())
        - (row == null || row.isTombstone() ? 0 : row.bytes());
  }

  /**
   * Applies a batch, and returns the bitmaps of its record.
   *
   * @param given the bitmaps that the batch has had so far
   * @param isOwn whether this site's log has stored the batch first
   */
  Effects apply(Batch batch, Place place, Source source, Effects given, boolean isOwn) {
    if (given.copies.isEmpty()) {
      return applyWrites(batch, place, source, given.duplicates);
    }
    RowCopies copies = RowCopies.of(batch);
    index.removeAll(isOwn ? copies.lost() : Ranges.EMPTY);
    var unchanged = new BitSet();
    var applied = new BitSet();
    unchanged.set(0, batch.count());
    applied.set(0);
    for (int at = 1; at < batch.count(); at++) {
      TableRow copy = copies.rows().get(at - 1);
      EventAttributes attributes = copy.attributes();
      boolean isTombstone = TopicSpec.isTombstone(attributes, copy.entry().payload());
      Bytes hash = RowIndex.hashOf(attributes.key());
      RowIndex.Row row = index.get(hash);
      boolean isSameWrite = row != null && row.version().equals(copy.version());
      int rank = rankOf(copy.version(), isTombstone, row);
      boolean applies =
          switch (source) {
            case LOCAL -> isSameWrite && rank >= 0;
            case IMPORT -> Receipt.hasBit(given.copies, at) && rank >= 0;
            case REPLAY -> Receipt.hasBit(given.copies, at);
          };
      applied.set(at, applies);
      boolean hadValue = row != null && !row.isTombstone();
      unchanged.set(at, !applies || (isTombstone ? !hadValue : rank == 0));
      if (copies.forgotten().get(at - 1)) {
        if (applies) {
          index.remove(hash);
        }
        continue;
      }
      int bytes = copy.entry().encodedSize();
      if (applies) {
        long ageMs = row != null && isSameWrite ? row.ageMs() : place.ageMs;
        index.put(
            hash,
            new RowIndex.Row(
                place.offset + at, writtenBytes, ageMs, copy.version(), bytes, isTombstone));
      }
      writtenBytes += bytes;
    }
    return new Effects(Bytes.wrap(unchanged.toByteArray()), Bytes.wrap(applied.toByteArray()));
  }

  private Effects applyWrites(Batch batch, Place place, Source source, Bytes skipped) {
    var unchanged = new BitSet();
    long endBytes = writtenBytes + batch.message().encodedSize() + RECORD_BYTES;
    for (int at = 0; at < batch.count(); at++) {
      Batch.Entry event = batch.entry(at);
      EventAttributes attributes = EventAttributes.decode(event.attributes());
      boolean isTombstone = TopicSpec.isTombstone(attributes, event.payload());
      Bytes hash = RowIndex.hashOf(attributes.key());
      EventVersion version = place.version.plus(at);
      boolean passesFence = fences.pass(attributes);
      boolean applies =
          switch (source) {
            case LOCAL -> passesFence && meetsCondition(attributes, hash);
            case IMPORT -> rankOf(version, isTombstone, index.get(hash)) > 0;
            case REPLAY -> true;
          };
      if (applies && !attributes.key().isEmpty() && !Receipt.hasBit(skipped, at)) {
        index.put(
            hash,
            new RowIndex.Row(
                place.offset + at,
                writtenBytes,
                place.ageMs,
                version,
                event.encodedSize(),
                isTombstone));
      } else {
        unchanged.set(at);
      }
      writtenBytes += event.encodedSize();
    }
    writtenBytes = endBytes;
    return new Effects(Bytes.wrap(unchanged.toByteArray()), Bytes.EMPTY);
  }

  private boolean meetsCondition(EventAttributes write, Bytes hash) {
    String condition = write.headers().get(TableRules.CONDITION_HEADER);
    if (condition == null) {
      return true;
    }
    RowIndex.Row row = index.get(hash);
    return (row == null || row.isTombstone())
        ? condition.equals(TableRules.ABSENT)
        : row.version().equals(EventVersion.parse(condition));
  }

  /** Compares a write with a row. A tombstone ranks above a value with the same version. */
  private static int rankOf(EventVersion version, boolean isTombstone, RowIndex.@Nullable Row row) {
    if (row == null) {
      return 1;
    }
    int order = version.compareTo(row.version());
    return order != 0 ? order : Boolean.compare(isTombstone, row.isTombstone());
  }

  void addTo(LogWire.TopicTables.Builder wire) {
    wire.setRows(index.encode()).setWrittenBytes(writtenBytes);
    fences.addTo(wire);
  }

  void restore(LogWire.TopicTables wire) throws MalformedException {
    index.restore(wire.getRows());
    writtenBytes = wire.getWrittenBytes();
    fences.restore(wire);
  }
}
