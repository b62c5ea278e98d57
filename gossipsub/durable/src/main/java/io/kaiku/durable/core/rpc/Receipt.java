package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;

/**
 * Where a batch has been stored.
 *
 * @param first the number of its first event in the publisher's stream
 * @param offset the offset of that event, or 0 if the topic was not ordered
 * @param timeMs the timestamp that readers see
 * @param duplicates see {@link KeptBatch.Header}
 */
public record Receipt(long first, long offset, long timeMs, Bytes duplicates) {
  /** The most batches of one stream whose results a publisher may await. */
  public static final int MAX_OPEN = 1_024;

  /** Returns the receipt of a batch that is kept in the stream of its publisher. */
  public static Receipt withoutOffsets(Batch batch) {
    return new Receipt(batch.first(), 0, batch.header().timeMs(), Bytes.EMPTY);
  }

  /** Returns the offset of an event, or 0 if it has none. */
  public long offsetOf(int index) {
    return offset == 0 ? 0 : offset + index;
  }

  public boolean isDuplicate(int index) {
    return hasBit(duplicates, index);
  }

  static boolean hasBit(Bytes bitmap, int index) {
    return index / Byte.SIZE < bitmap.size()
        && (bitmap.unsignedAt(index / Byte.SIZE) >> (index % Byte.SIZE) & 1) != 0;
  }

  public Wire.Receipt toWire() {
    return Wire.Receipt.newBuilder()
        .setFirst(first)
        .setOffset(offset)
        .setTimeMs(timeMs)
        .setDuplicates(ProtoBytes.toByteString(duplicates))
        .build();
  }

  public static Receipt fromWire(Wire.Receipt wire) throws MalformedException {
    return new Receipt(
        ValueDecoder.number(wire.getFirst()),
        ValueDecoder.number(wire.getOffset()),
        ValueDecoder.number(wire.getTimeMs()),
        ProtoBytes.fromByteString(wire.getDuplicates()).compact());
  }
}
