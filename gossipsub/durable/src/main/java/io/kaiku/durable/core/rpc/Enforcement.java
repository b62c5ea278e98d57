package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.PeerId;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What a keeper reports about the access lists that it enforces.
 *
 * @param restrictsReaders whether it has a list of readers
 * @param readersDigest the {@linkplain #digestOf digest} of that list
 * @param formerPublishers the authors of stored events that an earlier list of publishers named,
 *     and the current one does not
 * @param restrictsPublishers whether it has a list of publishers
 */
public record Enforcement(
    boolean restrictsReaders,
    long readersDigest,
    List<PeerId> formerPublishers,
    boolean restrictsPublishers) {
  /** The most former publishers that a peer accepts in one message. */
  public static final int MAX_FORMER_PUBLISHERS = 80;

  /** Returns the sum of the first eight bytes of each peer's SHA-256, or 0 without a list. */
  public static long digestOf(@Nullable Collection<PeerId> peers) {
    return peers == null
        ? 0
        : peers.stream().distinct().mapToLong(peer -> Sha256.of(peer.bytes()).beLong(0)).sum();
  }

  Wire.Enforcement toWire() {
    return Wire.Enforcement.newBuilder()
        .setRestrictsReaders(restrictsReaders)
        .setReadersDigest(readersDigest)
        .setRestrictsPublishers(restrictsPublishers)
        .addAllFormerPublishers(ValueEncoder.peers(formerPublishers))
        .build();
  }

  static Enforcement fromWire(Wire.Enforcement wire) throws MalformedException {
    return new Enforcement(
        wire.getRestrictsReaders(),
        wire.getReadersDigest(),
        ValueDecoder.peers(wire.getFormerPublishersList()),
        wire.getRestrictsPublishers());
  }
}
