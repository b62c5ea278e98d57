package io.kaiku.netty.connection;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.machine.Direction;

/**
 * Hears of handshakes, and of what remote peers did wrong: the place where counters and logs hang.
 * Called on event loops, so implementations are thread-safe, cheap and do not block; and a remote
 * peer decides how often, so what they write must be limited in rate.
 */
@FunctionalInterface
public interface TransportObserver {

  /** Hears nothing. */
  TransportObserver NONE = (name, remote, detail) -> {};

  /**
   * Something went wrong that a remote peer caused.
   *
   * @param name its class and the name of its counter, such as {@code upgrade.forged_record}: from
   *     code, one of a few dozen
   * @param remote the other end
   * @param detail one sentence, which may contain text of the remote peer's
   */
  void onIncident(String name, Multiaddr remote, String detail);

  /** The same, so many times. */
  default void onIncidents(String name, Multiaddr remote, long times, String detail) {
    for (long i = 0; i < times; i++) {
      onIncident(name, remote, detail);
    }
  }

  /**
   * The host or a library limits the transports, and the operator can change that.
   *
   * @param sentence says how; always the same for the same cause
   */
  default void onWarning(String sentence) {}

  /**
   * A connection is upgraded.
   *
   * @param nanos how long that took from its first byte
   */
  default void onUpgraded(Direction direction, long nanos) {}
}
