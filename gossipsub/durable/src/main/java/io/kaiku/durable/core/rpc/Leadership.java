package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;

/**
 * The keeper that orders new events.
 *
 * @param term rises with each election; 0 for a lone keeper
 */
public record Leadership(PeerId peer, long term) {
  Wire.Leadership toWire() {
    return Wire.Leadership.newBuilder().setPeer(ValueEncoder.peer(peer)).setTerm(term).build();
  }

  static Leadership fromWire(Wire.Leadership wire) throws MalformedException {
    return new Leadership(ValueDecoder.peer(wire.getPeer()), ValueDecoder.number(wire.getTerm()));
  }
}
