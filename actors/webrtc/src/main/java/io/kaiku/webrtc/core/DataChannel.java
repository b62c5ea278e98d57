package io.kaiku.webrtc.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.FrameDecoder;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.webrtc.proto.ChannelFrame;
import io.kaiku.wire.MuxStream;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * One substream on a data channel. A data channel can neither be half-closed nor reset, so its
 * bytes are framed with flags for that (libp2p specs: webrtc, "Multiplexing").
 *
 * <p>Frames need not coincide with the channel's messages: go-libp2p and js-libp2p send the length
 * prefix in a message of its own.
 */
final class DataChannel implements MuxStream {
  /** The data in a frame that fills a message, less two length prefixes and a tag. */
  private static final int MAX_DATA = SctpGuard.MAX_MESSAGE - 5;

  /** go-libp2p fails on a longer message that starts with a length prefix. */
  private static final int MAX_UNSPLIT_FRAME = 4_096;

  /** The size of the length prefix of a longer frame. */
  private static final int LONG_PREFIX = 2;

  private static final Bytes FIN = flagged(ChannelFrame.Flag.FIN);
  private static final Bytes FIN_ACK = flagged(ChannelFrame.Flag.FIN_ACK);

  private final DataChannelSession session;
  private final int id;
  private final Direction direction;
  private final ArrayDeque<Bytes> queue = new ArrayDeque<>(0);
  private @Nullable Receiver receiver;
  private @Nullable End end;
  private int queuedBytes;
  private int unread;

  /** The decoder that holds an incomplete frame, or null. */
  private @Nullable FrameDecoder incomplete;

  /** The bytes that are charged for {@link #incomplete}. */
  private int partialBytes;

  /** The unread bytes that count against the receive window. */
  private int windowBytes;

  private boolean writerPaused;
  private boolean finishing;
  private boolean finSent;
  private boolean finAcknowledged;
  private boolean finAckDue;
  private @Nullable ErrorCode resetDue;
  private boolean remoteFinished;

  /** The code of a STOP_SENDING that arrived before all data was sent. */
  private @Nullable ErrorCode truncated;

  /** Whether the stream is over for the remote peer too, so that nothing more is processed. */
  private boolean done;

  // The following fields belong to the session.

  /** The message of the establishment protocol that must be sent first, or null. */
  @Nullable Bytes greeting;

  int undeliveredMessages;
  boolean remoteClosed;

  /** Whether the channel is in the session's queue for the next flush. */
  boolean scheduled;

  /** When the reader last made progress or, once both sides have finished, when that happened. */
  long waitingSinceNanos;

  DataChannel(DataChannelSession session, int id, Direction direction) {
    this.session = session;
    this.id = id;
    this.direction = direction;
  }

  @Override
  public long id() {
    return id;
  }

  @Override
  public Direction direction() {
    return direction;
  }

  @Override
  public void setReceiver(Receiver newReceiver) {
    receiver = newReceiver;
  }

  @Override
  public boolean isWritable() {
    return !writerPaused && !finishing && !finSent && end == null;
  }

  @Override
  public boolean write(Bytes data) {
    if (end != null || (finSent && !finishing)) {
      return false;
    }
    if (!isWritable()) {
      throw new IllegalStateException(this + " is finished, or not writable");
    }
    if (!data.isEmpty()) {
      queue.add(data);
      addQueued(data.size());
      session.schedule(this);
    }
    writerPaused = session.isFull(queuedBytes);
    return !writerPaused;
  }

  @Override
  public int queuedBytes() {
    return queuedBytes;
  }

  @Override
  public void closeWrite() {
    if (end == null) {
      finishing = true;
      session.schedule(this);
    }
  }

  @Override
  public void reset(ErrorCode code) {
    reset(code, "");
  }

  @Override
  public void consumed(int bytes, long nowNanos) {
    int counted = Math.min(bytes, unread);
    unread -= counted;
    session.addUnread(-counted);
    updateWindow();
    if (end == null) {
      waitingSinceNanos = nowNanos;
    }
  }

  @Override
  public boolean isEnded() {
    return end != null;
  }

  @Override
  public String toString() {
    return "substream " + id + " " + direction;
  }

  // The following methods are the interface through which the session drives this channel.

  int streamId() {
    return id;
  }

  int windowBytes() {
    return windowBytes;
  }

  /** Resets the stream. The next flush notifies the receiver. */
  void reset(ErrorCode code, String detail) {
    if (end == null) {
      resetDue = code;
      abort(new End(End.By.US, code, detail));
      session.notifyLater(this);
    }
  }

  /** Resets the stream because of malformed input, and ignores all further input. */
  void fail(String detail) {
    reset(ErrorCode.PROTOCOL_VIOLATION, detail);
    ignoreInput();
    session.schedule(this);
  }

  /** Processes the bytes of one message. */
  void receive(Bytes message, long nowNanos) throws MalformedException {
    if (done) {
      return;
    }
    FrameDecoder frames = incomplete != null ? incomplete : new FrameDecoder(SctpGuard.MAX_MESSAGE);
    frames.feed(message);
    int partial = partialBytes + message.size();
    for (Bytes frame = frames.poll(); frame != null && !done; frame = frames.poll()) {
      partial = message.size();
      onFrame(FrameLimits.CHANNEL_FRAME.parse(frame, ChannelFrame.parser()), nowNanos);
    }
    if (done || !frames.isMidFrame()) {
      setIncomplete(null, 0);
    } else if (partial <= LONG_PREFIX) {
      setIncomplete(frames, partial);
    } else {
      setIncomplete(frames, SctpGuard.MAX_MESSAGE); // the decoder allocates ahead of the bytes
      if (!session.reserve()) {
        session.resetOverBudget(this);
        ignoreInput();
        session.schedule(this);
      }
    }
  }

  /** Handles the reset of the incoming SCTP stream, with which the remote peer closes a channel. */
  void onRemoteClosed() {
    remoteClosed = true;
    greeting = null;
    resetDue = null;
    if (end == null && remoteFinished) {
      onStopSending(ErrorCode.NO_ERROR);
    }
    onRemoteReset(ErrorCode.NO_ERROR);
  }

  /** Notifies the receiver that the connection has ended. Queued data may still be sent. */
  void onSessionEnded(End reason) {
    if (end == null) {
      end = reason;
      session.onEnded(this);
      notifyEnded(true);
    }
  }

  /**
   * Departs from the spec, which acknowledges a FIN at once. rust-libp2p fails a stream if it reads
   * that flag, so a peer that has never sent it gets it only after our own FIN, where its reading
   * ends.
   */
  private boolean mayAcknowledgeFin() {
    return finAckDue && (finSent || session.hasReceivedFinAck());
  }

  boolean hasFrame() {
    return resetDue != null || mayAcknowledgeFin() || queuedBytes > 0 || (finishing && !finSent);
  }

  /** Removes the next frame to send, and returns its messages. {@link #afterSend} must follow. */
  List<Bytes> nextMessages() {
    Bytes frame = nextFrame();
    return frame.size() <= MAX_UNSPLIT_FRAME
        ? List.of(frame)
        : List.of(frame.slice(0, LONG_PREFIX), frame.slice(LONG_PREFIX));
  }

  private Bytes nextFrame() {
    if (resetDue != null) {
      var frame = ChannelFrame.newBuilder().setFlag(ChannelFrame.Flag.RESET);
      frame.setErrorCode((int) resetDue.value());
      resetDue = null;
      return ProtoBytes.encodeDelimited(frame.build());
    }
    if (mayAcknowledgeFin()) {
      finAckDue = false;
      return FIN_ACK;
    }
    if (queuedBytes == 0) {
      finSent = true;
      return FIN;
    }
    var data = ProtoBytes.toByteString(take(Math.min(queuedBytes, MAX_DATA)));
    return ProtoBytes.encodeDelimited(ChannelFrame.newBuilder().setData(data).build());
  }

  /** Notifies the receiver of what the last frame has changed. */
  void afterSend() {
    endIfFinished();
    if (end == null && writerPaused && session.hasRoom(queuedBytes)) {
      writerPaused = false;
      receiver().writable();
    }
  }

  /** Returns whether only the remote peer's FIN_ACK is missing. */
  boolean awaitsFinAck() {
    return remoteFinished && finSent && !finAcknowledged && !done;
  }

  void stopAwaitingFinAck() {
    finAcknowledged = true;
    session.schedule(this);
  }

  /** Returns whether the channel can be closed without the loss of a frame. */
  boolean isClosable() {
    return (done || (remoteFinished && finSent && finAcknowledged))
        && greeting == null
        && !hasFrame()
        && undeliveredMessages == 0;
  }

  /** Stops processing messages, and releases an incomplete frame. */
  void ignoreInput() {
    done = true;
    setIncomplete(null, 0);
  }

  /**
   * Notifies the receiver of the end, once.
   *
   * @param keepData whether the data that it has not read yet remains valid
   */
  void notifyEnded(boolean keepData) {
    Receiver last = receiver;
    receiver = null;
    if (last != null) {
      last.ended(Objects.requireNonNull(end), keepData);
    }
  }

  private void onFrame(ChannelFrame frame, long nowNanos) throws MalformedException {
    if (!frame.getData().isEmpty()) {
      if (remoteFinished) {
        throw new MalformedException("data arrived after FIN");
      }
      onData(ProtoBytes.fromByteString(frame.getData()), nowNanos);
    }
    if (!frame.hasFlag() || done) {
      return;
    }
    ErrorCode code = new ErrorCode(Integer.toUnsignedLong(frame.getErrorCode()));
    switch (frame.getFlag()) {
      case FIN -> onFin();
      case FIN_ACK -> {
        finAcknowledged = finSent;
        session.onFinAck();
      }
      case STOP_SENDING -> onStopSending(code);
      case RESET -> onRemoteReset(code);
    }
    session.schedule(this);
  }

  private void onData(Bytes data, long nowNanos) {
    if (end != null) {
      return;
    }
    if (unread == 0) {
      waitingSinceNanos = nowNanos;
    }
    unread += data.size();
    session.addUnread(data.size());
    updateWindow();
    if (session.reserve()) {
      receiver().received(data);
    } else {
      session.resetOverBudget(this);
    }
  }

  private void onFin() {
    if (!remoteFinished) {
      remoteFinished = true;
      finAckDue = true;
      updateWindow();
      if (end == null) {
        receiver().remoteFinished();
        endIfFinished();
      }
    }
  }

  /** Handles STOP_SENDING, which is not an error if all data had already been sent. */
  private void onStopSending(ErrorCode code) {
    finAcknowledged = true; // none need follow
    if (!finSent) {
      truncated = !finishing || queuedBytes > 0 ? code : null;
      finSent = true;
      discardQueue();
      if (end == null) {
        receiver().remoteStopped();
        endIfFinished();
      }
    }
  }

  private void onRemoteReset(ErrorCode code) {
    if (end == null) {
      abort(new End(End.By.PEER, code, ""));
      notifyEnded(false);
    } else {
      stopSending();
    }
  }

  private void endIfFinished() {
    if (end == null && remoteFinished && finSent) {
      end =
          truncated == null
              ? End.FINISHED
              : new End(End.By.PEER, truncated, "the remote peer stopped reading");
      session.onEnded(this);
      notifyEnded(truncated != null);
    }
  }

  private void abort(End reason) {
    end = reason;
    stopSending();
    session.addUnread(-unread);
    unread = 0;
    updateWindow();
    session.onEnded(this);
  }

  private void stopSending() {
    ignoreInput();
    finSent = true;
    finAckDue = false;
    discardQueue();
    session.schedule(this);
  }

  /** Counts unread bytes against the window only as long as a reset could release them. */
  private void updateWindow() {
    int current = remoteFinished ? 0 : unread;
    session.addWindowBytes(current - windowBytes);
    windowBytes = current;
  }

  private void setIncomplete(@Nullable FrameDecoder decoder, int bytes) {
    incomplete = decoder;
    session.addUnread(bytes - partialBytes);
    partialBytes = bytes;
  }

  private Bytes take(int size) {
    addQueued(-size);
    if (queue.element().size() >= size) {
      return takeFromFirst(size);
    }
    byte[] joined = new byte[size];
    for (int at = 0; at < size; ) {
      Bytes part = takeFromFirst(Math.min(size - at, queue.element().size()));
      part.copyTo(joined, at);
      at += part.size();
    }
    return Bytes.wrap(joined);
  }

  private Bytes takeFromFirst(int size) {
    Bytes first = queue.remove();
    if (size < first.size()) {
      queue.addFirst(first.slice(size));
    }
    return first.slice(0, size);
  }

  private void discardQueue() {
    queue.clear();
    addQueued(-queuedBytes);
  }

  private void addQueued(int bytes) {
    queuedBytes += bytes;
    session.addQueued(bytes);
  }

  private Receiver receiver() {
    return Objects.requireNonNull(receiver, "receiver");
  }

  private static Bytes flagged(ChannelFrame.Flag flag) {
    return ProtoBytes.encodeDelimited(ChannelFrame.newBuilder().setFlag(flag).build());
  }
}
