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
 * One substream of a {@link YamuxSession}: full duplex, half-closable, resettable with a code.
 *
 * <p>It is used on the thread of its session only. Commands do nothing once it has ended.
 */
public final class YamuxStream implements MuxStream {
  private static final int MAX_QUEUED_CHUNKS = 4_096;
  private static final int CROWDED_QUEUE_BYTES = 16 * 1024;

  final ReceiveWindow window;
  long sendCredit = YamuxConfig.INITIAL_WINDOW;

  /** SYN or ACK, until a frame has carried it. */
  int openingFlags;

  boolean acknowledged;
  boolean remoteFinished;
  boolean finSent;
  boolean queuedForUpdate;
  boolean queuedForData;

  /** The driver polled the event that announced it, or opened it itself. */
  boolean known;

  private final YamuxSession session;
  private final int id;
  private final Direction direction;

  /** What waits for the peer's window and the transport. */
  private final ArrayDeque<Bytes> queue = new ArrayDeque<>(1);

  private int queuedBytes;
  private boolean finishing;
  private boolean writerPaused;

  /** Its events are no longer wanted, except for its end. */
  private boolean silenced;

  /** The session has ended below it. */
  private boolean lost;

  private @Nullable End end;
  private @Nullable Receiver receiver;

  YamuxStream(YamuxSession session, int id, Direction direction, long nowNanos) {
    this.session = session;
    this.id = id;
    this.direction = direction;
    this.window = new ReceiveWindow(nowNanos);
    this.known = direction == Direction.OUTBOUND;
    this.openingFlags = direction == Direction.OUTBOUND ? FrameHeader.SYN : 0;
  }

  /** Its number in the session, 1 to 2^32-1; odd when the session's client opened it. */
  @Override
  public long id() {
    return Integer.toUnsignedLong(id);
  }

  /** Who opened it. */
  @Override
  public Direction direction() {
    return direction;
  }

  /** Says who hears what happens to it, in place of whoever did. */
  @Override
  public void setReceiver(Receiver newReceiver) {
    receiver = newReceiver;
  }

  /** Who hears its events, for the driver. */
  public @Nullable Receiver receiver() {
    return receiver;
  }

  /** Acknowledges an inbound substream, with its first data if that follows in the same turn. */
  public void accept() {
    session.accept(this);
  }

  /**
   * Queues bytes for the other side, and acknowledges an inbound substream.
   *
   * @return {@link #isWritable}
   * @throws IllegalStateException after {@link #closeWrite}, or when it is not writable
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
                  ? " is finished; nothing can be written to it"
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

  /** Whether {@link #write} may be called; when it may again, the receiver hears it. */
  @Override
  public boolean isWritable() {
    return !writerPaused && !finishing && !isEnded();
  }

  /**
   * Writes no more: the other side sees the end after what is queued. Yamux, "Closing a stream".
   */
  @Override
  public void closeWrite() {
    if (!isEnded()) {
      finishing = true;
      session.write(this);
    }
  }

  /**
   * Ends both directions at once and says why; what is queued is dropped. Yamux, "Closing a
   * stream".
   */
  @Override
  public void reset(ErrorCode code) {
    silenced = true;
    session.reset(this, code, "");
  }

  /**
   * Credits the peer for bytes that the application has taken.
   *
   * @throws IllegalArgumentException for more than has arrived
   */
  @Override
  public void consumed(int bytes, long nowNanos) {
    session.consumed(this, bytes, nowNanos);
  }

  /** Whether it has ended. */
  @Override
  public boolean isEnded() {
    return end != null;
  }

  /** Bytes written that were not yet transmitted. */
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

  /** Drops what is queued, and returns how many bytes that were. */
  int end(End how, boolean withSession) {
    int dropped = queuedBytes;
    end = how;
    lost = withSession;
    queue.clear();
    queuedBytes = 0;
    return dropped;
  }

  /** Whether it has ended before everything had arrived. */
  boolean isReset() {
    return end != null && !end.finished();
  }

  /** Tells the driver of it, unless it was reset before that; it is unheard of for ever then. */
  boolean introduce() {
    known = lost || !isReset();
    return known;
  }

  boolean isHeard() {
    return known && !silenced;
  }

  /** A window update is due, and the peer may still write. */
  boolean isUpdateDue(long nowNanos) {
    return !remoteFinished && window.isUpdateDue(nowNanos);
  }

  /** Data waits and the peer has room for it. */
  boolean canSendData() {
    return queuedBytes > 0 && sendCredit > 0;
  }

  /** The end of our data waits to be told. */
  boolean owesFin() {
    return finishing && !finSent && queuedBytes == 0;
  }

  /** Moves so many bytes, of which the peer has granted as many, to {@code out} as slices. */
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

  /** True once for a paused writer whose queue has become half empty. */
  boolean resumesWriter() {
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
        || (queuedBytes >= CROWDED_QUEUE_BYTES && session.isCrowded());
  }
}
