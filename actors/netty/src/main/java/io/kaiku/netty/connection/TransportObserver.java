package io.kaiku.netty.connection;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.machine.Direction;

/**
 * Receives handshake timings, warnings and incidents from the transports, for metrics and logging.
 *
 * <p>Methods are called on event loops, so they must be thread-safe, fast and non-blocking. Remote
 * peers control how often incidents occur, so implementations must rate-limit their logging.
 */
@FunctionalInterface
public interface TransportObserver {

  /** An observer that ignores everything. */
  TransportObserver NONE = (name, remote, detail) -> {};

  /**
   * Reports an error that a remote peer caused.
   *
   * @param name the incident type, which also names its counter, such as {@code
   *     upgrade.forged_record}; one of a few dozen constants
   * @param remote the remote address
   * @param detail a one-sentence description, which may contain untrusted text from the remote peer
   */
  void onIncident(String name, Multiaddr remote, String detail);

  /** Reports {@code count} occurrences of the same incident. */
  default void onIncidents(String name, Multiaddr remote, long count, String detail) {
    for (long i = 0; i < count; i++) {
      onIncident(name, remote, detail);
    }
  }

  /**
   * Reports that the host or a library limits the transports in a way that the operator can fix.
   *
   * @param message the problem and its remedy; always the same text for the same cause
   */
  default void onWarning(String message) {}

  /**
   * Reports a successful connection upgrade.
   *
   * @param nanos the duration of the upgrade
   */
  default void onUpgraded(Direction direction, long nanos) {}
}
