package io.kaiku.durable.core.rpc;

import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;

/**
 * A part of what a keeper has {@linkplain Trimming trimmed} from a stream. A part without bits is
 * the <em>summary</em> of the events that are already gone.
 *
 * @param number that of the first bit, which is a multiple of {@link #EVENTS}
 * @param bits one for each removed event, the lowest first
 * @param unneeded in the summary, the events that are gone because no subscription has needed them
 */
public record Removals(StreamId stream, long number, Bytes bits, Ranges unneeded) {
  /** The events in a part. It belongs to the stored format. */
  public static final int EVENTS = 1 << 15;

  public boolean isSummary() {
    return bits.isEmpty();
  }

  public Wire.Removals toWire() {
    return Wire.Removals.newBuilder()
        .setStream(ValueEncoder.stream(stream))
        .setNumber(number)
        .setBits(ProtoBytes.toByteString(bits))
        .addAllUnneeded(ValueEncoder.ranges(unneeded))
        .build();
  }

  public static Removals fromWire(Wire.Removals wire, ValueDecoder values)
      throws MalformedException {
    if (!wire.getBits().isEmpty() && wire.getNumber() % EVENTS != 0) {
      throw new MalformedException("a set of removed events begins within a part");
    }
    return new Removals(
        values.stream(wire.getStream()),
        ValueDecoder.number(wire.getNumber()),
        ProtoBytes.fromByteString(wire.getBits()).compact(),
        ValueDecoder.ranges(wire.getUnneededList()));
  }
}
