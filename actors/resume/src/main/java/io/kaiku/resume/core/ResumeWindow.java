package io.kaiku.resume.core;

import io.kaiku.kernel.bytes.MalformedException;
import java.util.function.IntPredicate;

/**
 * The flow control of the inbound direction. Credit follows what the application has consumed, so a
 * carrier can always be read, and acknowledgements never wait behind a stalled reader.
 */
final class ResumeWindow {
  /** The credit that each direction starts with. */
  static final int INITIAL_BYTES = 64 << 10;

  /** The largest window for an application, whose unread bytes take memory. */
  static final int MAX_BYTES = 16 << 20;

  /**
   * The window if everything is read at once. It allows 800 MB a second at a round trip of 80 ms.
   */
  static final int MAX_READ_AT_ONCE_BYTES = 64 << 20;

  /** Such a window acknowledges in these steps, and otherwise only {@link #onTick}. */
  private static final int READ_AT_ONCE_STEP_BYTES = 1 << 20;

  private final IntPredicate reserve;
  private final boolean isReadAtOnce;
  private int size;
  private long received;
  private long consumed;
  private long limit = INITIAL_BYTES;

  /** The limit before the last growth. A sender that is blocked there has not used the growth. */
  private long previousLimit;

  private boolean finished;
  private boolean ackRequested;

  ResumeWindow(IntPredicate reserve, boolean isReadAtOnce) {
    this.isReadAtOnce = isReadAtOnce;
    this.size = isReadAtOnce ? MAX_READ_AT_ONCE_BYTES : INITIAL_BYTES;
    this.reserve = reserve;
  }

  void onData(int bytes) throws MalformedException {
    if (finished || received + bytes > limit) {
      throw new MalformedException(finished ? "data follows FIN" : "data exceeds the credit");
    }
    received += bytes;
  }

  void onFin() throws MalformedException {
    if (finished) {
      throw new MalformedException("a second FIN");
    }
    finished = true;
    ackRequested = true;
  }

  /** Doubles the window if it limits the sender although the application keeps up. */
  void onBlocked(long senderCapacity) {
    ackRequested = true;
    if (size < MAX_BYTES
        && size <= senderCapacity
        && received > previousLimit
        && received - consumed <= size / 2
        && reserve.test(size)) {
      previousLimit = limit;
      size *= 2;
    }
  }

  void onConsumed(int bytes) {
    consumed += bytes;
  }

  boolean isFinished() {
    return finished;
  }

  boolean isAckDue() {
    return ackRequested || hasUncredited(isReadAtOnce ? READ_AT_ONCE_STEP_BYTES : size / 4);
  }

  /**
   * The sender retains what is not acknowledged, so a large window must not delay that for long.
   */
  void onTick() {
    ackRequested |= isReadAtOnce && hasUncredited(INITIAL_BYTES / 4);
  }

  private boolean hasUncredited(int bytes) {
    return !finished && consumed + size - limit >= bytes;
  }

  /** Grants the available credit, and returns the acknowledgement to send. */
  ResumeFrame.Ack ack() {
    ackRequested = false;
    limit = consumed + size;
    return new ResumeFrame.Ack(finished ? received + 1 : received, limit);
  }
}
