package io.kaiku.resume.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.wire.yamux.ReceiveBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.function.IntConsumer;
import java.util.function.IntPredicate;

/** The outbound direction. It retains bytes until they are acknowledged. */
final class SendBuffer {
  /** The most data in one frame, and thus between two acknowledgements of the other direction. */
  private static final int MAX_FRAME_BYTES = 256 << 10;

  /** The largest body that is copied behind its header, which saves a write. */
  private static final int MAX_COPIED_BYTES = 2 << 10;

  /** What a retained chunk counts as in addition to its size, since it may be a single byte. */
  private static final int CHUNK_OVERHEAD_BYTES = 256;

  private final IntPredicate reserve;

  // From the oldest bytes to the newest: sent on this carrier, next to send, and not yet looked at.
  private final Deque<Bytes> inFlight = new ArrayDeque<>();
  private final Deque<Bytes> next = new ArrayDeque<>();
  private final ReceiveBuffer unsent = new ReceiveBuffer();

  private int capacity = ResumeWindow.INITIAL_BYTES;
  private long limit = ResumeWindow.INITIAL_BYTES;
  private long acknowledged;
  private long sent;
  private long written;
  private boolean finishing;
  private boolean reportedBlocked;

  SendBuffer(IntPredicate reserve) {
    this.reserve = reserve;
  }

  void write(Bytes data) {
    unsent.add(data);
    written += data.size();
  }

  void finish() {
    finishing = true;
  }

  /** Returns the bytes that have not been sent on the current carrier. */
  long queuedBytes() {
    return Math.max(0, written - sent);
  }

  /** Returns whether the FIN has been acknowledged. */
  boolean isFinished() {
    return acknowledged > written;
  }

  void onAck(ResumeFrame.Ack ack) throws MalformedException {
    if (ack.received() < acknowledged || ack.received() > sent) {
      throw new MalformedException(
          "the offset " + ack.received() + " is outside of " + acknowledged + " to " + sent);
    }
    for (long rest = Math.min(ack.received(), written) - acknowledged; rest > 0; ) {
      Bytes first = inFlight.remove();
      if (first.size() > rest) {
        inFlight.addFirst(first.slice((int) rest));
      }
      rest -= first.size();
    }
    acknowledged = ack.received();
    limit = Math.max(limit, ack.limit());
  }

  /**
   * Continues on a new carrier at the acknowledged offset. The remote peer has stopped reading the
   * old one, so it will never acknowledge more of what was sent there.
   */
  void onResumed(ResumeFrame.Ack ack) throws MalformedException {
    onAck(ack);
    while (!inFlight.isEmpty()) {
      next.addFirst(inFlight.removeLast());
    }
    sent = acknowledged;
    reportedBlocked = false;
  }

  /** Adds the next frame to the output, if there is one. */
  void poll(Deque<Bytes> output) {
    if (sent < written) {
      pollData(output);
    } else if (finishing && sent == written) {
      sent++;
      output.add(new ResumeFrame.Fin().encode());
    }
  }

  private void pollData(Deque<Bytes> output) {
    List<Bytes> body = new ArrayList<>();
    int size = 0;
    for (int room = room(size); room > 0 && sent < written; room = room(size)) {
      Bytes chunk = next.isEmpty() ? Objects.requireNonNull(unsent.poll()) : next.remove();
      if (chunk.size() > room) {
        next.addFirst(chunk.slice(room));
        chunk = chunk.slice(0, room);
      }
      body.add(chunk);
      inFlight.add(chunk);
      size += chunk.size();
      sent += chunk.size();
    }
    if (size > 0) {
      reportedBlocked = false;
      body.addFirst(ResumeFrame.header(ResumeFrame.DATA, size));
      output.addAll(
          size > MAX_COPIED_BYTES ? body : List.of(Bytes.join(body.toArray(Bytes[]::new))));
    } else if (!reportedBlocked) {
      reportedBlocked = true;
      output.add(ackRequest());
    }
  }

  /** Returns a frame that makes the remote peer send an acknowledgement. */
  Bytes ackRequest() {
    return new ResumeFrame.Blocked(capacity).encode();
  }

  /** Returns how much may be added to a frame. The buffer grows only when it is full. */
  private int room(int frameBytes) {
    long retained = retainedBytes();
    if (retained >= capacity
        && capacity < Math.min(limit - acknowledged, ResumeWindow.MAX_READ_AT_ONCE_BYTES)
        && reserve.test(capacity)) {
      capacity *= 2;
    }
    return (int)
        Math.min(MAX_FRAME_BYTES - frameBytes, Math.min(limit - sent, capacity - retained));
  }

  /** Halves the buffer while less than a quarter of it is used. */
  void shrink(IntConsumer release) {
    while (capacity > ResumeWindow.INITIAL_BYTES && retainedBytes() < capacity / 4) {
      capacity /= 2;
      release.accept(capacity);
    }
  }

  private long retainedBytes() {
    return sent - acknowledged + (long) CHUNK_OVERHEAD_BYTES * inFlight.size();
  }

  void clear() {
    inFlight.clear();
    next.clear();
    unsent.clear();
  }
}
