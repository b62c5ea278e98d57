package io.kaiku.nat.relay.core;

import io.kaiku.nat.proto.Limit;
import java.util.Optional;

/**
 * The limits that a relay applies to a circuit.
 *
 * @param seconds the maximum duration, or 0 for no limit
 * @param bytes the maximum number of bytes in each direction, or 0 for no limit
 */
public record CircuitLimit(long seconds, long bytes) {
  /** No limit. */
  public static final CircuitLimit NONE = new CircuitLimit(0, 0);

  /** Returns whether the duration or the number of bytes is limited. */
  public boolean isLimited() {
    return seconds > 0 || bytes > 0;
  }

  Optional<Limit> toProto() {
    return isLimited()
        ? Optional.of(Limit.newBuilder().setDuration((int) seconds).setData(bytes).build())
        : Optional.empty();
  }

  /**
   * Converts the protobuf message {@code Limit}. If the field was absent, protobuf supplies an
   * empty message, which yields {@link #NONE}.
   */
  static CircuitLimit fromProto(Limit limit) {
    return new CircuitLimit(Integer.toUnsignedLong(limit.getDuration()), limit.getData());
  }
}
