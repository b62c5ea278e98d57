package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.MalformedException;

/**
 * The events of an {@linkplain OriginPlace origin} up to a number.
 *
 * @param stampMs the stamp of the last of them, or that of a later event if it is not known
 */
public record OriginEnd(long origin, String site, long last, long stampMs) {
  /** Returns an earlier end of the same origin. */
  public OriginEnd upTo(long number) {
    return new OriginEnd(origin, site, number, stampMs);
  }

  public Wire.OriginEnd toWire() {
    return Wire.OriginEnd.newBuilder()
        .setOrigin(origin)
        .setSite(site)
        .setLast(last)
        .setStampMs(stampMs)
        .build();
  }

  public static OriginEnd fromWire(Wire.OriginEnd wire) throws MalformedException {
    return new OriginEnd(
        wire.getOrigin(),
        wire.getSite(),
        ValueDecoder.number(wire.getLast()),
        ValueDecoder.number(wire.getStampMs()));
  }
}
