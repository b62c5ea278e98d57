package io.kaiku.nat.relay.core;

import io.kaiku.nat.proto.Limit;
import java.util.Optional;

/**
 * The limits that a relay applies to a circuit.
 *
 * @param seconds the maximum duration, or 0 for no limit
 * @param bytes the maximum number of bytes in each direction, or 0 for no limit
 * @param isSlow whether the circuit runs over the line of a device, which the relay watches
 */
public record CircuitLimit(long seconds, long bytes, boolean isSlow) {
  /** No limit. */
  public static final CircuitLimit NONE = new CircuitLimit(0, 0);

  /** No limit but that of a device's line. */
  static final CircuitLimit SLOW = new CircuitLimit(0, 0, true);

  /** Creates the limits of an ordinary circuit. */
  public CircuitLimit(long seconds, long bytes) {
    this(seconds, bytes, false);
  }

  /** Returns whether the duration or the number of bytes is limited. */
  public boolean isLimited() {
    return seconds > 0 || bytes > 0;
  }

  Optional<Limit> toProto() {
    if (isSlow) {
      return Optional.of(Limit.newBuilder().setKaikuSlow(true).build());
    }
    return isLimited()
        ? Optional.of(Limit.newBuilder().setDuration((int) seconds).setData(bytes).build())
        : Optional.empty();
  }

  /**
   * Converts the protobuf message {@code Limit}. If the field was absent, protobuf supplies an
   * empty message, which yields {@link #NONE}.
   */
  static CircuitLimit fromProto(Limit limit) {
    return new CircuitLimit(
        Integer.toUnsignedLong(limit.getDuration()), limit.getData(), limit.getKaikuSlow());
  }
}
