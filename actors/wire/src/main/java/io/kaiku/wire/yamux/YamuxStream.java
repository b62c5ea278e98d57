package io.kaiku.wire.yamux;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.End;
import io.kaiku.wire.MuxStream;
import java.util.ArrayDeque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A substream of a {@link YamuxSession}. It is bidirectional, can be half-closed, and can be reset
 * with an error code.
 *
 * <p>It may be used only on the session's thread. Its methods have no effect after it has ended.
 */
public final class YamuxStream implements MuxStream {
  private static final int MAX_QUEUED_CHUNKS = 4_096;
  private static final int CONGESTED_QUEUE_BYTES = 16 * 1024;

  final ReceiveWindow window;
  long sendCredit = YamuxConfig.INITIAL_WINDOW;

  /** The SYN or ACK flag that still has to be sent, or 0. */
  int openingFlags;

  boolean acknowledged;
  boolean remoteFinished;
  boolean finSent;
  boolean queuedForUpdate;
  boolean queuedForData;

  /**
   * Whether the session's caller knows of this substream, having opened it or polled its {@code
   * Opened} event.
   */
  boolean reported;

  private final YamuxSession session;
  private final int id;
  private final Direction direction;

  /** The data that is waiting for send credit and for the transport. */
  private final ArrayDeque<Bytes> queue = new ArrayDeque<>(1);

  private int queuedBytes;
  private boolean finishing;
  private boolean writerPaused;

  /**
   * Whether the substream was reset locally, in which case no further event is reported to its
   * handler except that the substream has ended.
   */
  private boolean resetLocally;

  /** Whether the substream ended because the session did. */
  private boolean lost;

  private @Nullable End end;
  private @Nullable Receiver receiver;

  YamuxStream(YamuxSession session, int id, Direction direction, long nowNanos) {
    this.session = session;
    this.id = id;
    this.direction = direction;
    this.window = new ReceiveWindow(nowNanos);
    this.reported = direction == Direction.OUTBOUND;
    this.openingFlags = direction == Direction.OUTBOUND ? FrameHeader.SYN : 0;
  }

  /** Returns the stream ID, from 1 to 2^32-1. Substreams that the client opened have odd IDs. */
  @Override
  public long id() {
    return Integer.toUnsignedLong(id);
  }

  @Override
  public Direction direction() {
    return direction;
  }

  @Override
  public void setReceiver(Receiver newReceiver) {
    receiver = newReceiver;
  }

  /** Returns the receiver to which the session's caller dispatches this substream's events. */
  public @Nullable Receiver receiver() {
    return receiver;
  }

  /**
   * Acknowledges an inbound substream. If data is written before the next transmission, its first
   * frame carries the ACK.
   */
  public void accept() {
    session.accept(this);
  }

  /**
   * {@inheritDoc}
   *
   * <p>Also acknowledges an inbound substream.
   */
  @Override
  public boolean write(Bytes data) {
    if (isEnded()) {
      return false;
    }
    if (!isWritable()) {
      throw new IllegalStateException(
          "substream "
              + id()
              + (finishing
                  ? " is closed for writing"
                  : " is not writable; wait for its Writable event"));
    }
    if (data.size() > 0) {
      queue.add(data);
      queuedBytes = Math.addExact(queuedBytes, data.size());
      session.queuedBytes += data.size();
    }
    session.write(this);
    writerPaused = isQueueFull();
    return !writerPaused;
  }

  @Override
  public boolean isWritable() {
    return !writerPaused && !finishing && !isEnded();
  }

  @Override
  public void closeWrite() {
    if (!isEnded()) {
      finishing = true;
      session.write(this);
    }
  }

  @Override
  public void reset(ErrorCode code) {
    resetLocally = true;
    session.reset(this, code, "");
  }

  /**
   * {@inheritDoc}
   *
   * @throws IllegalArgumentException if more bytes are reported than were received
   */
  @Override
  public void consumed(int bytes, long nowNanos) {
    session.consumed(this, bytes, nowNanos);
  }

  @Override
  public boolean isEnded() {
    return end != null;
  }

  @Override
  public int queuedBytes() {
    return queuedBytes;
  }

  @Override
  public String toString() {
    return "substream " + id() + " " + direction;
  }

  int wireId() {
    return id;
  }

  /** Marks the substream as ended, discards its queued bytes and returns their number. */
  int end(End reason, boolean withSession) {
    int dropped = queuedBytes;
    end = reason;
    lost = withSession;
    queue.clear();
    queuedBytes = 0;
    return dropped;
  }

  /** Returns whether the substream ended abnormally. */
  boolean isReset() {
    return end != null && !end.finished();
  }

  /**
   * Decides whether to report a new inbound substream. One that has already been reset is never
   * reported.
   */
  boolean markReported() {
    reported = lost || !isReset();
    return reported;
  }

  boolean reportsEvents() {
    return reported && !resetLocally;
  }

  /** Returns whether a window update is due and the remote peer can still send. */
  boolean isUpdateDue(long nowNanos) {
    return !remoteFinished && window.isUpdateDue(nowNanos);
  }

  /** Returns whether there is queued data and send credit. */
  boolean canSendData() {
    return queuedBytes > 0 && sendCredit > 0;
  }

  /** Returns whether all data has been sent and the FIN is next. */
  boolean isFinPending() {
    return finishing && !finSent && queuedBytes == 0;
  }

  /**
   * Moves {@code count} bytes from the queue to {@code out} without copying. The send credit must
   * cover them.
   */
  void take(int count, List<Bytes> out) {
    queuedBytes -= count;
    sendCredit -= count;
    int left = count;
    while (left > 0) {
      Bytes first = queue.remove();
      if (first.size() > left) {
        out.add(first.slice(0, left));
        queue.addFirst(first.slice(left, first.size()));
        return;
      }
      out.add(first);
      left -= first.size();
    }
  }

  /**
   * Makes a paused substream writable again if its queue is at most half full. Returns whether it
   * did.
   */
  boolean tryResumeWriter() {
    if (!writerPaused
        || 2L * queuedBytes > session.config.sending().streamQueueBytes()
        || isQueueFull()) {
      return false;
    }
    writerPaused = false;
    return true;
  }

  private boolean isQueueFull() {
    return queuedBytes >= session.config.sending().streamQueueBytes()
        || queue.size() >= MAX_QUEUED_CHUNKS
        || (queuedBytes >= CONGESTED_QUEUE_BYTES && session.isCongested());
  }
}
