package io.kaiku.durable.core.rpc;

import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.MalformedException;

/**
 * What a keeper knows of the duplicates in a stream of records. It is not part of the log's tables,
 * so it also covers the records of earlier releases. It outlasts the records, so that readers can
 * count what they have missed.
 *
 * @param counted the numbers whose records it has examined
 * @param own the duplicates that this site's publishers have sent, by their numbers in the stream's
 *     {@linkplain OriginPlace origin}
 */
public record DuplicateIndex(Ranges counted, Duplicates all, Duplicates own) {
  public static final DuplicateIndex EMPTY = of(Duplicates.NONE);

  /** Returns the part that a reader needs. */
  public static DuplicateIndex of(Duplicates all) {
    return new DuplicateIndex(Ranges.EMPTY, all, all);
  }

  /** Adds a record, unless it has been counted. */
  public DuplicateIndex with(KeptBatch record) {
    Ranges next = counted.union(Ranges.of(record.first(), record.last()));
    if (counted.contains(record.first()) || next.size() > StreamState.MAX_INTERVALS) {
      return this;
    }
    EventVersion place = record.version();
    return new DuplicateIndex(
        next,
        all.plus(Duplicates.of(record, record.first())),
        place.origin() == OriginPlace.originOf(record.stream())
            ? own.plus(Duplicates.of(record, place.number()))
            : own);
  }

  /** Returns how many of some numbers are events. */
  public long eventsIn(Ranges numbers) {
    long events = 0;
    for (int i = 0; i < numbers.size(); i++) {
      events += all.eventsIn(numbers.first(i), numbers.last(i));
    }
    return events;
  }

  Wire.DuplicateIndex toWire() {
    var wire =
        Wire.DuplicateIndex.newBuilder()
            .addAllCounted(ValueEncoder.ranges(counted))
            .addAllAll(all.toWire());
    return (own.equals(all) ? wire : wire.setOwnDiffers(true).addAllOwn(own.toWire())).build();
  }

  static DuplicateIndex fromWire(Wire.DuplicateIndex wire) throws MalformedException {
    Duplicates all = Duplicates.fromWire(wire.getAllList());
    return new DuplicateIndex(
        ValueDecoder.ranges(wire.getCountedList()),
        all,
        wire.getOwnDiffers() ? Duplicates.fromWire(wire.getOwnList()) : all);
  }
}
