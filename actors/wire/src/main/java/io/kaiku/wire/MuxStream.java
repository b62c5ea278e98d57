package io.kaiku.wire;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Datagrams;
import io.kaiku.kernel.net.End;
import org.jspecify.annotations.Nullable;

/**
 * One stream of a multiplexed connection, before a protocol is agreed on: what Yamux and QUIC have
 * in common.
 *
 * <p>It is used on the thread of its connection only. Commands do nothing once it has ended.
 */
public interface MuxStream {
  /** Unique within its connection. */
  long id();

  /** Who opened it. */
  Direction direction();

  /** Says who hears what happens to it, in place of whoever did. */
  void setReceiver(Receiver receiver);

  /** Whether {@link #write} may be called; when it may again, the receiver hears it. */
  boolean isWritable();

  /**
   * Queues bytes for the other side.
   *
   * @return {@link #isWritable}
   * @throws IllegalStateException after {@link #closeWrite}, or when it is not writable
   */
  boolean write(Bytes data);

  /** Bytes written that were not yet transmitted. */
  int queuedBytes();

  /** Writes no more: the other side sees the end after what is queued. */
  void closeWrite();

  /** Ends both directions at once and says why; what is queued is dropped. */
  void reset(ErrorCode code);

  /** Lets the other side send as much again, because the application has taken so many bytes. */
  void consumed(int bytes, long nowNanos);

  /** The way beside it for datagrams; null if its connection has none. */
  default @Nullable Datagrams datagrams() {
    return null;
  }

  /** Whether it has ended. */
  boolean isEnded();

  /** Hears what happens to a stream. */
  interface Receiver {
    /** At least one byte has arrived; it is to be {@link MuxStream#consumed}. */
    void received(Bytes data);

    /** The other side writes no more. */
    void remoteFinished();

    /** It takes bytes again. */
    default void writable() {}

    /**
     * The other side reads no more, and nothing more can be written; what it writes still comes.
     */
    default void remoteStopped() {}

    /**
     * The last that is heard.
     *
     * @param lost whether the connection ended below it, so that what had arrived is still good
     */
    void ended(End how, boolean lost);
  }
}
