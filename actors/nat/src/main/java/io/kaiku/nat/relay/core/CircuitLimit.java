package io.kaiku.nat.relay.core;

import io.kaiku.nat.proto.Limit;
import java.util.Optional;

/**
 * What a relay allows a circuit.
 *
 * @param seconds from its beginning to its end; 0: as long as it likes
 * @param bytes each way; 0: as many as it likes
 */
public record CircuitLimit(long seconds, long bytes) {
  /** No limit. */
  public static final CircuitLimit NONE = new CircuitLimit(0, 0);

  /** Whether there is one. */
  public boolean isLimited() {
    return seconds > 0 || bytes > 0;
  }

  Optional<Limit> proto() {
    return isLimited()
        ? Optional.of(Limit.newBuilder().setDuration((int) seconds).setData(bytes).build())
        : Optional.empty();
  }

  static CircuitLimit of(boolean there, Limit limit) {
    return there
        ? new CircuitLimit(Integer.toUnsignedLong(limit.getDuration()), limit.getData())
        : NONE;
  }
}
