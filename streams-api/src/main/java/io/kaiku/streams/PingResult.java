package io.kaiku.streams;

import java.time.Duration;

/**
 * The outcome of one ping.
 *
 * @see Peer#ping
 */
public sealed interface PingResult {
  /**
   * The remote peer responded.
   *
   * @param rtt the round-trip time
   */
  record Pong(Duration rtt) implements PingResult {}

  /**
   * The ping failed or timed out.
   *
   * @param reason a description for logs
   */
  record Failed(String reason) implements PingResult {}
}
