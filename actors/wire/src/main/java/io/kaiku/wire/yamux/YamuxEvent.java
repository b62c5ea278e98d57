package io.kaiku.wire.yamux;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.End;

/** An event that a {@link YamuxSession} reports to its caller. Events are delivered in order. */
public sealed interface YamuxEvent {
  /**
   * The remote peer opened a substream. The caller must {@link YamuxStream#accept} or {@link
   * YamuxStream#reset} it.
   */
  record Opened(YamuxStream stream) implements YamuxEvent {}

  /**
   * Data has arrived. The caller must call {@link YamuxStream#consumed} once the application has
   * consumed it.
   *
   * @param data a non-empty slice of the received chunk. Queue it in a {@link ReceiveBuffer}, so
   *     that a few bytes do not retain the whole chunk.
   */
  record Received(YamuxStream stream, Bytes data) implements YamuxEvent {}

  /** The remote peer closed its sending direction of the substream (FIN). */
  record RemoteFinished(YamuxStream stream) implements YamuxEvent {}

  /** The substream's send queue was full and now accepts data again. */
  record Writable(YamuxStream stream) implements YamuxEvent {}

  /**
   * The substream has ended, and has no further events. Data that arrived earlier may still be
   * consumed if the substream ended normally or together with its session.
   *
   * @param lost whether the substream ended because the session did
   */
  record Ended(YamuxStream stream, End end, boolean lost) implements YamuxEvent {}

  /** A call of {@link YamuxSession#open} that failed because of a limit would now succeed. */
  record CanOpen() implements YamuxEvent {}

  /**
   * The remote peer responded to a ping.
   *
   * @param rttNanos the time from sending the ping to receiving its response
   */
  record PingAcknowledged(long rttNanos) implements YamuxEvent {}

  /**
   * The remote peer sent a normal Go Away: it accepts no new substreams, but lets open ones finish.
   */
  record GoingAway() implements YamuxEvent {}

  /**
   * The session has ended, and has no further events. The caller must transmit the remaining frames
   * and then close the connection.
   */
  record SessionEnded(End end) implements YamuxEvent {}
}
