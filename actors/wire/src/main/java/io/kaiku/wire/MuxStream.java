package io.kaiku.wire;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Datagrams;
import io.kaiku.kernel.net.End;
import org.jspecify.annotations.Nullable;

/**
 * A stream of a multiplexed connection before its protocol has been negotiated. This is the common
 * interface of Yamux and QUIC streams.
 *
 * <p>It may be used only on the connection's event loop. Its methods have no effect after it has
 * ended.
 */
public interface MuxStream {
  /** Returns an ID that is unique within the connection. */
  long id();

  /** Returns which side opened the stream. */
  Direction direction();

  /** Sets the receiver of the stream's events, replacing any previous one. */
  void setReceiver(Receiver receiver);

  /**
   * Returns whether {@link #write} may be called. {@link Receiver#writable} signals when this
   * becomes true again.
   */
  boolean isWritable();

  /**
   * Queues bytes for sending.
   *
   * @return whether the stream is still writable
   * @throws IllegalStateException after {@link #closeWrite}, or if the stream is not writable
   */
  boolean write(Bytes data);

  /** Returns the number of bytes that have been written but not yet transmitted. */
  int queuedBytes();

  /** Closes the sending direction once the queued bytes have been sent. */
  void closeWrite();

  /** Aborts both directions, discards the queued bytes and sends the code to the remote peer. */
  void reset(ErrorCode code);

  /**
   * Reports that the application has consumed bytes, which returns flow-control credit to the
   * remote peer.
   */
  void consumed(int bytes, long nowNanos);

  /** Returns the stream's datagram channel, or null if the transport has none. */
  default @Nullable Datagrams datagrams() {
    return null;
  }

  /** Returns whether the stream has been closed in both directions or reset. */
  boolean isEnded();

  /** Receives the events of a stream. */
  interface Receiver {
    /** Receives one or more bytes, which must later be reported to {@link MuxStream#consumed}. */
    void received(Bytes data);

    /** Signals that the remote peer has closed its sending direction. */
    void remoteFinished();

    /** Signals that the stream has become writable again. */
    default void writable() {}

    /**
     * Signals that the remote peer has stopped reading. Nothing more can be written, but data may
     * still arrive.
     */
    default void remoteStopped() {}

    /**
     * Signals that the stream has ended. No further events follow.
     *
     * @param lost whether the underlying connection closed, in which case the data received so far
     *     is still valid
     */
    void ended(End end, boolean lost);
  }
}
