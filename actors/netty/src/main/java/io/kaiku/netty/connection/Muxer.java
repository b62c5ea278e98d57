package io.kaiku.netty.connection;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.wire.MuxStream;
import org.jspecify.annotations.Nullable;

/**
 * Multiplexes streams over one connection and reports events to its {@link MuxedConnection}. The
 * implementations are Yamux over an encrypted byte stream, and QUIC's native streams. Confined to
 * the connection's event loop.
 */
public interface Muxer {
  /**
   * Schedules a flush of pending output and events. Repeated calls before the flush are coalesced.
   */
  void scheduleFlush();

  /**
   * Opens an outbound stream.
   *
   * @return the stream, or null if the stream limit is reached; {@link MuxedConnection#onCanOpen}
   *     is called when a stream can be opened again, unless {@link #canOpenStreams} has become
   *     false
   */
  @Nullable MuxStream open();

  /**
   * Returns false if the session is still open but accepts no new streams. The end of the session
   * is reported by {@link MuxedConnection#onSessionEnded} instead.
   */
  boolean canOpenStreams();

  /**
   * Sends a ping unless one is in flight. {@link MuxedConnection#onPingAck} reports the response.
   */
  void ping();

  /** Treats the ping in flight as lost, so that the next call sends a new one. */
  void markPingLost();

  /**
   * Closes the connection and sends the error code to the remote peer. Data that substreams have
   * queued is sent first, as far as their windows allow.
   */
  void close(ErrorCode code, String reason);
}
