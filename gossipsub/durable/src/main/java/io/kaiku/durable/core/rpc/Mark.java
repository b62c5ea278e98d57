package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.MalformedException;

/**
 * Identifies an entry of a log, and with it all entries before it.
 *
 * @param reign the random number that its leader chose when it was elected, plus the index at which
 *     that reign began
 */
public record Mark(long index, long reign) {
  public static final Mark START = new Mark(0, 0);

  public Wire.Mark toWire() {
    return Wire.Mark.newBuilder().setIndex(index).setReign(reign).build();
  }

  public static Mark fromWire(Wire.Mark wire) throws MalformedException {
    return new Mark(ValueDecoder.number(wire.getIndex()), wire.getReign());
  }
}
