package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.List;

/**
 * What a keeper reports about the access lists that it enforces.
 *
 * @param restrictsReaders whether it has a list of readers
 * @param formerPublishers the authors of stored events that an earlier list of publishers named,
 *     and the current one does not
 */
public record Enforcement(boolean restrictsReaders, List<PeerId> formerPublishers) {
  /** Keeps the message within the 4 KiB of unknown fields that release 1.0 accepts. */
  public static final int MAX_FORMER_PUBLISHERS = 80;

  Wire.Enforcement toWire() {
    return Wire.Enforcement.newBuilder()
        .setRestrictsReaders(restrictsReaders)
        .addAllFormerPublishers(ValueEncoder.peers(formerPublishers))
        .build();
  }

  static Enforcement fromWire(Wire.Enforcement wire) throws MalformedException {
    return new Enforcement(
        wire.getRestrictsReaders(), ValueDecoder.peers(wire.getFormerPublishersList()));
  }
}
