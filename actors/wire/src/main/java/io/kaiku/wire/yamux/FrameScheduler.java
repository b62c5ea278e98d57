package io.kaiku.wire.yamux;

import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.List;

/**
 * Decides which frames a Yamux session transmits next: first control frames, then window updates
 * and stream openings, then data. Substreams with data take turns, one frame each (round robin).
 */
final class FrameScheduler {
  /** A Data frame is not shortened below this size to fill the remainder of a batch. */
  private static final int MIN_SPLIT_SIZE = 4 * 1024;

  private static final int STALE_SLACK = 64;

  private final YamuxSession session;

  /**
   * The queued control frames. They are stored encoded, because a remote peer can trigger
   * thousands.
   */
  private byte[] control = new byte[0];

  private int controlFrom;
  private int controlTo;
  private final ArrayDeque<YamuxStream> updates = new ArrayDeque<>(0);
  private final ArrayDeque<YamuxStream> senders = new ArrayDeque<>(0);

  FrameScheduler(YamuxSession session) {
    this.session = session;
  }

  boolean hasPendingFrames() {
    return hasControl()
        || (!session.isEnded()
            && (session.rtt.isPingRequested() || !updates.isEmpty() || !senders.isEmpty()));
  }

  int waitingStreams() {
    return updates.size() + senders.size();
  }

  boolean hasControl() {
    return controlTo > controlFrom;
  }

  /** Queues a control frame. Returns false if the queue is full. */
  boolean control(int type, int flags, int streamId, int length) {
    int waiting = controlTo - controlFrom;
    if (waiting >= session.config.limits().maxControlFrames() * FrameHeader.SIZE) {
      return false;
    }
    if (controlTo == control.length) {
      byte[] larger = new byte[Math.max(16 * FrameHeader.SIZE, 2 * waiting)];
      System.arraycopy(control, controlFrom, larger, 0, waiting);
      control = larger;
      controlFrom = 0;
      controlTo = waiting;
    }
    FrameHeader.write(control, controlTo, type, flags, streamId, length);
    controlTo += FrameHeader.SIZE;
    return true;
  }

  void clearControl() {
    control = new byte[0];
    controlFrom = 0;
    controlTo = 0;
  }

  /** Schedules the substream's pending SYN, ACK or window update. */
  void queueUpdate(YamuxStream stream) {
    if (!stream.queuedForUpdate) {
      stream.queuedForUpdate = true;
      removeEnded(updates);
      updates.add(stream);
    }
  }

  /** Schedules the substream if it has a pending FIN, or has data and send credit. */
  void queueData(YamuxStream stream) {
    if (!stream.queuedForData && (stream.canSendData() || stream.isFinPending())) {
      stream.queuedForData = true;
      removeEnded(senders);
      senders.add(stream);
    }
  }

  int transmit(int maxBytes, List<Bytes> out, long nowNanos) {
    int left = maxBytes - transmitControl(maxBytes, out);
    if (session.isEnded()) {
      updates.clear();
      senders.clear();
    } else if (!hasControl()) {
      left = transmitPing(left, out, nowNanos);
      left = transmitUpdates(left, out, nowNanos);
      left = transmitData(left, maxBytes, out);
    }
    session.releaseUnusedMemory();
    return maxBytes - left;
  }

  private int transmitControl(int maxBytes, List<Bytes> out) {
    int size = Math.min(controlTo - controlFrom, maxBytes / FrameHeader.SIZE * FrameHeader.SIZE);
    if (size > 0) {
      out.add(Bytes.wrap(Arrays.copyOfRange(control, controlFrom, controlFrom + size)));
      controlFrom += size;
      if (!hasControl()) {
        clearControl();
      }
    }
    return size;
  }

  private int transmitPing(int left, List<Bytes> out, long nowNanos) {
    if (!session.rtt.isPingRequested() || left < FrameHeader.SIZE) {
      return left;
    }
    int value = session.rtt.send(nowNanos);
    out.add(FrameHeader.of(FrameHeader.PING, FrameHeader.SYN, FrameHeader.SESSION, value));
    return left - FrameHeader.SIZE;
  }

  private int transmitUpdates(int budget, List<Bytes> out, long nowNanos) {
    int left = budget;
    while (left >= FrameHeader.SIZE && !updates.isEmpty()) {
      YamuxStream stream = updates.remove();
      stream.queuedForUpdate = false;
      if (!stream.isEnded() && needsUpdate(stream, nowNanos)) {
        int granted = grant(stream, nowNanos);
        int flags = takeOpeningFlags(stream);
        out.add(FrameHeader.of(FrameHeader.WINDOW_UPDATE, flags, stream.wireId(), granted));
        left -= FrameHeader.SIZE;
      }
    }
    return left;
  }

  /**
   * Returns whether to send a Window Update. A pending SYN or ACK needs none if a Data frame is
   * about to carry the flag.
   */
  private static boolean needsUpdate(YamuxStream stream, long nowNanos) {
    return stream.isUpdateDue(nowNanos) || (stream.openingFlags != 0 && !stream.canSendData());
  }

  private int grant(YamuxStream stream, long nowNanos) {
    if (!stream.isUpdateDue(nowNanos)) {
      return 0;
    }
    session.rtt.refresh(nowNanos);
    int wanted =
        stream.window.wantedGrowth(
            nowNanos, session.rttNanos(), session.config.windows().maxStreamWindow());
    int surplus = wanted > 0 ? 0 : stream.window.surplus(nowNanos, session.rttNanos());
    if (surplus > 0) {
      session.memory.releaseGrowth(surplus);
      session.memory.releaseUnused(session.unreadBytes, session.queuedBytes);
      return stream.window.update(nowNanos, -surplus);
    }
    int growth = session.memory.grow(wanted, session.unreadBytes, session.queuedBytes);
    if (growth == 0 && wanted > stream.window.size()) {
      // The budget may still allow the window to double.
      growth = session.memory.grow(stream.window.size(), session.unreadBytes, session.queuedBytes);
    }
    return stream.window.update(nowNanos, growth);
  }

  private int transmitData(int budget, int maxBytes, List<Bytes> out) {
    int left = budget;
    while (left >= FrameHeader.SIZE && !senders.isEmpty()) {
      YamuxStream stream = senders.element();
      int wanted = sendable(stream);
      int size = Math.min(wanted, left - FrameHeader.SIZE);
      if (size < wanted && size < MIN_SPLIT_SIZE && left != maxBytes) {
        break;
      }
      senders.remove();
      stream.queuedForData = false;
      if (!stream.isEnded()) {
        left -= send(stream, size, out);
        queueData(stream);
      }
    }
    return left;
  }

  private int sendable(YamuxStream stream) {
    int queued = Math.min(stream.queuedBytes(), session.config.sending().maxFramePayload());
    return (int) Math.min(queued, stream.sendCredit);
  }

  /**
   * Sends one Data frame and returns its size.
   *
   * <p>FIN is always sent in a frame of its own. Some implementations process only the first flag
   * that they recognize, and js-libp2p processes flags before the payload, which it drops if the
   * FIN ends the substream.
   */
  private int send(YamuxStream stream, int size, List<Bytes> out) {
    boolean finishes = stream.isFinPending() && stream.openingFlags == 0;
    if (size == 0 && !finishes && stream.openingFlags == 0) {
      return 0;
    }
    int flags = finishes ? FrameHeader.FIN : takeOpeningFlags(stream);
    out.add(FrameHeader.of(FrameHeader.DATA, flags, stream.wireId(), size));
    stream.take(size, out);
    session.queuedBytes -= size;
    if (stream.tryResumeWriter()) {
      session.emit(new YamuxEvent.Writable(stream));
    }
    if (finishes) {
      stream.finSent = true;
      session.endIfFinished(stream);
    }
    return FrameHeader.SIZE + size;
  }

  private static int takeOpeningFlags(YamuxStream stream) {
    int flags = stream.openingFlags;
    stream.openingFlags = 0;
    return flags;
  }

  /**
   * Removes substreams that ended while the transport was blocked, so that the queue's size stays
   * proportional to the number of open substreams.
   */
  private void removeEnded(ArrayDeque<YamuxStream> queue) {
    if (queue.size() >= 2 * session.streams() + STALE_SLACK) {
      queue.removeIf(YamuxStream::isEnded);
    }
  }
}
