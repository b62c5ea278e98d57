package io.kaiku.durable.core.rpc;

import com.google.protobuf.CodedOutputStream;
import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Where a batch has been stored.
 *
 * @param first the number of its first event in the publisher's stream
 * @param offset the offset of that event, or 0 if the topic was not ordered
 * @param timeMs the timestamp that readers see
 * @param duplicates see {@link KeptBatch.Header}
 * @param version the version of the first event, or null if the keeper has not reported it
 * @param originals for each duplicate, the offset of the earlier event with its ID, or 0 if that is
 *     not known. Missing elements are not known either.
 */
public record Receipt(
    long first,
    long offset,
    long timeMs,
    Bytes duplicates,
    @Nullable EventVersion version,
    List<Long> originals) {
  /** The most batches of one stream whose results a publisher may await. */
  public static final int MAX_OPEN = 1_024;

  /** Release 1.2 rejects a receipt with more than 4 KiB of fields that it does not know. */
  static final int MAX_ORIGINALS_BYTES = 4_032;

  /** Creates a receipt that reports neither a version nor originals. */
  public Receipt(long first, long offset, long timeMs, Bytes duplicates) {
    this(first, offset, timeMs, duplicates, null, List.of());
  }

  /** Returns the receipt of a batch that is kept in the stream of its publisher. */
  public static Receipt withoutOffsets(Batch batch) {
    return new Receipt(batch.first(), 0, batch.header().timeMs(), Bytes.EMPTY);
  }

  /** Returns the part that the versions 1 and 2 of the tables hold. */
  public Receipt onlyPlace() {
    return new Receipt(first, offset, timeMs, duplicates);
  }

  /** Returns the offset that an event has taken up, or 0 if it has none. */
  public long offsetOf(int index) {
    return offset == 0 ? 0 : offset + index;
  }

  /**
   * Returns the offset at which readers find an event. For a duplicate, that is the offset of its
   * original, if it is known.
   */
  public long readableOffsetOf(int index) {
    if (!isDuplicate(index)) {
      return offsetOf(index);
    }
    int rank =
        Integer.bitCount(duplicates.unsignedAt(index / Byte.SIZE) % (1 << index % Byte.SIZE));
    for (int at = 0; at < index / Byte.SIZE; at++) {
      rank += Integer.bitCount(duplicates.unsignedAt(at));
    }
    return rank < originals.size() && originals.get(rank) > 0
        ? originals.get(rank)
        : offsetOf(index);
  }

  public boolean isDuplicate(int index) {
    return hasBit(duplicates, index);
  }

  /** Returns a bit of a bitmap that begins with the lowest. */
  public static boolean hasBit(Bytes bitmap, int index) {
    return index / Byte.SIZE < bitmap.size()
        && (bitmap.unsignedAt(index / Byte.SIZE) >> (index % Byte.SIZE) & 1) != 0;
  }

  public Wire.Receipt toWire() {
    var wire =
        Wire.Receipt.newBuilder()
            .setFirst(first)
            .setOffset(offset)
            .setTimeMs(timeMs)
            .setDuplicates(ProtoBytes.toByteString(duplicates));
    ValueEncoder.setOptional(version, EventVersion::toWire, wire::setVersion);
    long previous = 0;
    int bytes = 0;
    for (long original : originals) {
      bytes += CodedOutputStream.computeSInt64SizeNoTag(original - previous);
      if (bytes > MAX_ORIGINALS_BYTES) {
        break;
      }
      wire.addOriginals(original - previous);
      previous = original;
    }
    return wire.build();
  }

  public static Receipt fromWire(Wire.Receipt wire) throws MalformedException {
    List<Long> originals = new ArrayList<>();
    for (long distance : wire.getOriginalsList()) {
      originals.add(
          ValueDecoder.number(distance + (originals.isEmpty() ? 0 : originals.getLast())));
    }
    return new Receipt(
        ValueDecoder.number(wire.getFirst()),
        ValueDecoder.number(wire.getOffset()),
        ValueDecoder.number(wire.getTimeMs()),
        ProtoBytes.fromByteString(wire.getDuplicates()).compact(),
        wire.hasVersion() ? EventVersion.fromWire(wire.getVersion()) : null,
        List.copyOf(originals));
  }
}
