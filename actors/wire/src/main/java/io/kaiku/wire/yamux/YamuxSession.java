package io.kaiku.wire.yamux;

import static io.kaiku.wire.yamux.FrameHeader.ACK;
import static io.kaiku.wire.yamux.FrameHeader.FIN;
import static io.kaiku.wire.yamux.FrameHeader.RST;
import static io.kaiku.wire.yamux.FrameHeader.SYN;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Role;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * One side of a Yamux session, as a state machine without I/O or a clock (libp2p specs: yamux). It
 * consumes decrypted bytes and method calls, and produces frames and events.
 *
 * <p>The session is confined to the connection's event loop. After each batch of calls, the caller
 * must call {@link #pollEvent} until it returns null, and call {@link #transmit} while {@link
 * #wantsTransmit} is true and the transport is writable. Other methods may be called while events
 * are being polled. {@link YamuxConfig} bounds all memory that the remote peer can cause it to use.
 *
 * <p>Each header is validated before any state changes. A frame that a conforming peer never sends
 * ends the session with a Go Away (protocol error). Frames for unknown substreams are discarded,
 * because they may have been sent before the remote peer received a reset.
 */
public final class YamuxSession {
  /**
   * A protocol or limit violation by the remote peer that does not end the session. The constants'
   * names appear in metrics.
   */
  public enum Violation {
    /** An inbound substream was reset because a limit was reached. */
    REFUSED_SUBSTREAM("the remote peer exceeded the limit on inbound substreams"),
    /** A substream was reset because data arrived after its FIN. */
    DATA_AFTER_END("the remote peer sent data on a substream after its FIN"),
    /** A substream was reset because the limit on unread bytes was reached. */
    UNREAD_LIMIT("the connection reached its limit on unread bytes"),
    /** A ping response matched no ping. */
    UNASKED_PONG("the remote peer responded to a ping that was not sent");

    private final String text;

    Violation(String text) {
      this.text = text;
    }

    /** Returns a description for the log. */
    @Override
    public String toString() {
      return text;
    }
  }

  private static final int NORMAL_TERMINATION = 0;
  private static final int PROTOCOL_ERROR = 1;
  private static final long MAX_ID = 0xFFFF_FFFFL;
  private static final long MAX_CREDIT = 0xFFFF_FFFFL;

  final YamuxConfig config;
  final MemoryReservation memory;
  final RttEstimator rtt = new RttEstimator();

  /** Payload received and not yet consumed. */
  long unreadBytes;

  /** Payload written and not yet transmitted. */
  long queuedBytes;

  private final FrameScheduler scheduler;
  private final Map<Integer, YamuxStream> streams = new HashMap<>();
  private final ArrayDeque<YamuxEvent> events = new ArrayDeque<>(0);
  private final Map<Violation, Long> violations = new EnumMap<>(Violation.class);
  private final int peerParity;
  private long nextId;
  private int inbound;
  private int unacknowledgedInbound;
  private int unacknowledgedOutbound;
  private boolean openRefused;
  private boolean peerGoingAway;
  private @Nullable End end;

  private final byte[] partialHeader = new byte[FrameHeader.SIZE];
  private int partialSize;
  private long payloadLeft;
  private @Nullable YamuxStream receiving;
  private boolean finFollows;

  /** The number of frame headers received. */
  long framesReceived;

  /** The payload bytes that were discarded because their substream no longer exists. */
  long drainedBytes;

  /**
   * Creates a session on a newly secured connection. The initiator is the client in the terms of
   * the specification.
   *
   * @param shared the memory budget that is shared with other sessions
   */
  public YamuxSession(Role role, YamuxConfig config, ReceiveBudget shared) {
    this.config = config;
    this.memory = new MemoryReservation(shared, config.windows().connectionBudget());
    this.scheduler = new FrameScheduler(this);
    this.nextId = role == Role.INITIATOR ? 1 : 2;
    this.peerParity = role == Role.INITIATOR ? 0 : 1;
  }

  /**
   * Consumes the next bytes of the connection, which may be split at any point. Events may contain
   * slices of the chunk.
   */
  public void receive(Bytes chunk, long nowNanos) {
    int size = chunk.size();
    int at = 0;
    while (at < size && !isEnded()) {
      if (payloadLeft > 0) {
        int end = at + (int) Math.min(payloadLeft, size - at);
        payloadLeft -= end - at;
        onPayload(chunk.slice(at, end), payloadLeft == 0);
        at = end;
      } else if (partialSize == 0 && size - at >= FrameHeader.SIZE) {
        onHeader(chunk, at, nowNanos);
        at += FrameHeader.SIZE;
      } else {
        partialHeader[partialSize++] = chunk.at(at++);
        if (partialSize == FrameHeader.SIZE) {
          partialSize = 0;
          onHeader(Bytes.wrap(partialHeader), 0, nowNanos);
        }
      }
    }
    endIfDrained();
  }

  /**
   * Appends complete frames to {@code out} and returns their total size, or 0 if there is nothing
   * to send.
   *
   * @param maxBytes the limit on the total size, at least 13. With the default frame size, a
   *     multiple of 65,519 (the plaintext of a Noise message) is filled exactly.
   */
  public int transmit(int maxBytes, List<Bytes> out, long nowNanos) {
    if (maxBytes <= FrameHeader.SIZE) {
      throw new IllegalArgumentException("no frame fits " + maxBytes + " bytes; offer at least 13");
    }
    int size = scheduler.transmit(maxBytes, out, nowNanos);
    endIfDrained();
    return size;
  }

  /** Returns whether {@link #transmit} may have frames to send. */
  public boolean wantsTransmit() {
    return scheduler.hasPendingFrames();
  }

  /** Returns the next event, or null if there is none. */
  public @Nullable YamuxEvent pollEvent() {
    YamuxEvent event = events.poll();
    while (event != null && !shouldReport(event)) {
      event = events.poll();
    }
    return event;
  }

  /**
   * Opens a substream, which is writable immediately. Its SYN is sent with the next transmission.
   *
   * @return the substream, or null if a limit has been reached. In that case {@link
   *     YamuxEvent.CanOpen} follows later, unless {@link #canOpenStreams} is false.
   */
  public @Nullable YamuxStream open(long nowNanos) {
    if (!canOpenStreams()) {
      return null;
    }
    if (!hasOutboundCapacity()) {
      openRefused = true;
      return null;
    }
    YamuxStream stream = new YamuxStream(this, (int) nextId, Direction.OUTBOUND, nowNanos);
    nextId += 2;
    add(stream);
    scheduler.queueUpdate(stream);
    return stream;
  }

  /**
   * Returns false if no substream can be opened again, because the session has ended, the remote
   * peer has sent Go Away, or the stream IDs are exhausted.
   */
  public boolean canOpenStreams() {
    return !isEnded() && !peerGoingAway && nextId <= MAX_ID;
  }

  /**
   * Sends a ping, unless one is already in flight. The response is reported as {@link
   * YamuxEvent.PingAcknowledged} (Yamux, "Type Field").
   */
  public void ping() {
    rtt.request();
  }

  /** Marks the ping in flight as lost, so that the next {@link #ping} sends a new one. */
  public void markPingLost() {
    rtt.markLost();
  }

  /**
   * Returns the nanoseconds since the oldest unanswered ping was sent, or 0 if none is in flight.
   */
  public long pingWaitingNanos(long nowNanos) {
    return rtt.waitingNanos(nowNanos);
  }

  /**
   * Ends the session and all substreams immediately, and queues a Go Away for transmission.
   *
   * @param code the error code to send in the Go Away
   * @param detail a description for the local log
   */
  public void close(ErrorCode code, String detail) {
    terminate(new End(End.By.US, code, detail), (int) code.value());
  }

  /** Ends the session and all substreams because the underlying connection has closed. */
  public void transportClosed(String detail) {
    endWith(new End(peerGoingAway ? End.By.PEER : End.By.NETWORK, ErrorCode.NO_ERROR, detail));
    scheduler.clearControl();
  }

  /**
   * Returns whether the session has ended and ignores further input. {@link
   * YamuxEvent.SessionEnded} has the reason.
   */
  public boolean isEnded() {
    return end != null;
  }

  /** Returns the number of open substreams. */
  public int streams() {
    return streams.size();
  }

  /** Returns the estimated round-trip time, or 0 before the first measurement. */
  public long rttNanos() {
    return rtt.rttNanos();
  }

  /** Returns the number of violations of each kind since the last call, and resets the counts. */
  public Map<Violation, Long> drainViolations() {
    if (violations.isEmpty()) {
      return Collections.emptyMap();
    }
    Map<Violation, Long> drained = new EnumMap<>(violations);
    violations.clear();
    return drained;
  }

  /**
   * Returns the number of substreams that are scheduled for transmission, including any that have
   * since ended.
   */
  int waitingStreams() {
    return scheduler.waitingStreams();
  }

  // Operations that YamuxStream delegates to the session.

  void accept(YamuxStream stream) {
    if (stream.direction() == Direction.INBOUND && !stream.acknowledged && !stream.isEnded()) {
      acknowledge(stream);
      stream.openingFlags = ACK;
      scheduler.queueUpdate(stream);
    }
  }

  void write(YamuxStream stream) {
    accept(stream);
    scheduler.queueData(stream);
  }

  void reset(YamuxStream stream, ErrorCode code, String detail) {
    if (stream.isEnded()) {
      return;
    }
    endStream(stream, new End(End.By.US, code, detail));
    if ((stream.openingFlags & SYN) == 0) {
      reply(FrameHeader.WINDOW_UPDATE, RST, stream.wireId(), (int) code.value());
    }
  }

  void consumed(YamuxStream stream, int bytes, long nowNanos) {
    if (stream.isReset()) {
      return;
    }
    stream.window.consumed(bytes);
    unreadBytes -= bytes;
    releaseUnusedMemory();
    if (!stream.isEnded() && stream.isUpdateDue(nowNanos)) {
      scheduler.queueUpdate(stream);
    }
  }

  /**
   * Returns whether the send queues or the memory budget are so full that each substream may queue
   * only a little.
   */
  boolean isCongested() {
    return queuedBytes >= config.sending().connectionQueueBytes()
        || !memory.tryReserve(unreadBytes, queuedBytes);
  }

  /** Releases reserved memory after data has been consumed or sent. */
  void releaseUnusedMemory() {
    if (!isEnded()) {
      memory.releaseUnused(unreadBytes, queuedBytes);
    }
  }

  void emit(YamuxEvent event) {
    events.add(event);
  }

  // Inbound frames.

  private void onPayload(Bytes slice, boolean last) {
    YamuxStream stream = receiving;
    if (stream == null || stream.isEnded()) {
      drainedBytes += slice.size();
      return;
    }
    emit(new YamuxEvent.Received(stream, slice));
    if (last && finFollows) {
      onRemoteFin(stream);
    }
  }

  private void onHeader(Bytes from, int at, long nowNanos) {
    framesReceived++;
    int head = from.beInt(at);
    int id = from.beInt(at + 4);
    int length = from.beInt(at + 8);
    int flags = FrameHeader.flags(head);
    if (FrameHeader.version(head) != 0) {
      failWithProtocolError("a frame of version " + FrameHeader.version(head) + "; only 0 exists");
      return;
    }
    if ((flags & ~FrameHeader.ALL_FLAGS) != 0) {
      failWithProtocolError("a frame with unknown flags 0x" + Integer.toHexString(flags));
      return;
    }
    long size = Integer.toUnsignedLong(length);
    switch (FrameHeader.type(head)) {
      case FrameHeader.DATA -> {
        payloadLeft = size;
        onData(flags, id, size, nowNanos);
      }
      case FrameHeader.WINDOW_UPDATE -> onWindowUpdate(flags, id, size, nowNanos);
      case FrameHeader.PING -> onPing(flags, id, length, nowNanos);
      case FrameHeader.GO_AWAY -> onGoAway(id, size);
      default -> failWithProtocolError("a frame of unknown type " + FrameHeader.type(head));
    }
  }

  private void onData(int flags, int id, long length, long nowNanos) {
    receiving = null;
    YamuxStream existing = streams.get(id);
    boolean opens = has(flags, SYN);
    if (!checkStreamId(opens, id, existing)) {
      return;
    }
    if (length > creditOf(existing, opens)) {
      failWithProtocolError(length + " bytes of data beyond the window of " + name(id));
      return;
    }
    YamuxStream stream = opens ? admit(id, flags, nowNanos) : existing;
    if (stream == null) {
      return;
    }
    if (has(flags, RST)) {
      resetByPeer(stream, ErrorCode.NO_ERROR);
      return;
    }
    acknowledgedByPeer(stream);
    boolean finishes = has(flags, FIN);
    if (length > 0 && reservePayload(stream, (int) length, nowNanos)) {
      receiving = stream;
      finFollows = finishes;
    } else if (length == 0 && finishes) {
      onRemoteFin(stream);
    }
  }

  /**
   * Returns the maximum valid length of a Data frame. For an unknown substream, this is the largest
   * window that could have been granted.
   */
  private long creditOf(@Nullable YamuxStream stream, boolean opens) {
    if (opens) {
      return YamuxConfig.INITIAL_WINDOW;
    }
    return stream == null ? config.windows().maxStreamWindow() : stream.window.credit();
  }

  private void onWindowUpdate(int flags, int id, long length, long nowNanos) {
    YamuxStream existing = streams.get(id);
    boolean opens = has(flags, SYN);
    if (!checkStreamId(opens, id, existing)) {
      return;
    }
    boolean resets = has(flags, RST);
    long before = opens ? YamuxConfig.INITIAL_WINDOW : existing == null ? 0 : existing.sendCredit;
    if (!resets && before + length > MAX_CREDIT) {
      failWithProtocolError("a window of more than 2^32-1 bytes for " + name(id));
      return;
    }
    YamuxStream stream = opens ? admit(id, flags, nowNanos) : existing;
    if (stream == null) {
      return;
    }
    if (resets) {
      resetByPeer(stream, ErrorCode.ofWire(length));
      return;
    }
    acknowledgedByPeer(stream);
    stream.sendCredit += length;
    scheduler.queueData(stream);
    if (has(flags, FIN)) {
      onRemoteFin(stream);
    }
  }

  /**
   * Validates the stream ID of a frame. It must not be the session's ID, and for a SYN it must have
   * the remote peer's parity and be unused.
   */
  private boolean checkStreamId(boolean opens, int id, @Nullable YamuxStream existing) {
    if (id == FrameHeader.SESSION) {
      failWithProtocolError("a substream frame with the session's id");
    } else if (opens && (id & 1) != peerParity) {
      failWithProtocolError("a SYN for " + name(id) + ", whose id has the wrong parity");
    } else if (opens && existing != null) {
      failWithProtocolError("a SYN for " + name(id) + ", which is already open");
    }
    return !isEnded();
  }

  /**
   * Creates an inbound substream. Returns null if the frame also has RST, or if a limit has been
   * reached, in which case a reset is queued.
   */
  private @Nullable YamuxStream admit(int id, int flags, long nowNanos) {
    if (has(flags, RST)) {
      return null;
    }
    YamuxConfig.Limits limits = config.limits();
    if (unacknowledgedInbound >= limits.ackBacklog() || inbound >= limits.maxInboundStreams()) {
      count(Violation.REFUSED_SUBSTREAM);
      int code = (int) ErrorCode.RESOURCE_LIMIT_EXCEEDED.value();
      reply(FrameHeader.WINDOW_UPDATE, RST, id, code);
      return null;
    }
    YamuxStream stream = new YamuxStream(this, id, Direction.INBOUND, nowNanos);
    add(stream);
    emit(new YamuxEvent.Opened(stream));
    return stream;
  }

  /** Treats any frame from the remote peer as the acknowledgement of an outbound substream. */
  private void acknowledgedByPeer(YamuxStream stream) {
    if (stream.direction() == Direction.OUTBOUND && !stream.acknowledged) {
      acknowledge(stream);
      notifyCanOpen();
    }
  }

  /**
   * Reserves memory for the payload that follows. If it exceeds a limit, resets this substream if
   * it is new, and otherwise the one that would hold the most. Any other frees more than the
   * payload needs. Returns false if this one was reset.
   */
  private boolean reservePayload(YamuxStream stream, int length, long nowNanos) {
    if (stream.remoteFinished) {
      count(Violation.DATA_AFTER_END);
      reset(stream, ErrorCode.PROTOCOL_VIOLATION, "the peer sent data after its FIN");
      return false;
    }
    if (unreadBytes + length > config.limits().maxUnreadBytes()
        || !memory.tryReserve(unreadBytes + length, queuedBytes)) {
      count(Violation.UNREAD_LIMIT);
      reset(
          stream.acknowledged ? fullest(stream, length) : stream,
          ErrorCode.RESOURCE_LIMIT_EXCEEDED,
          "the receive buffers are full, with "
              + unreadBytes
              + " unread bytes on this connection; read faster or raise the limits");
      if (stream.isEnded()) {
        return false;
      }
    }
    stream.window.onDataFrame(length, nowNanos);
    unreadBytes += length;
    if (stream.window.isBusy()) {
      rtt.refresh(nowNanos);
    }
    return true;
  }

  /**
   * Returns the substream with the most unread bytes. A stalled one receives nothing more, so
   * resetting the one whose data has arrived would only ever hit those that are being read.
   */
  private YamuxStream fullest(YamuxStream arriving, int length) {
    return streams.values().stream()
        .filter(other -> other.window.unread() > (long) arriving.window.unread() + length)
        .max(
            Comparator.comparingInt((YamuxStream other) -> other.window.unread())
                .thenComparingLong(YamuxStream::id))
        .orElse(arriving);
  }

  private void onRemoteFin(YamuxStream stream) {
    if (!stream.remoteFinished) {
      stream.remoteFinished = true;
      emit(new YamuxEvent.RemoteFinished(stream));
      endIfFinished(stream);
    }
  }

  private void resetByPeer(YamuxStream stream, ErrorCode code) {
    endStream(stream, new End(End.By.PEER, code, ""));
  }

  private void onPing(int flags, int id, int value, long nowNanos) {
    if (id != FrameHeader.SESSION) {
      failWithProtocolError("a ping with the id of " + name(id));
    } else if (flags == SYN) {
      reply(FrameHeader.PING, ACK, FrameHeader.SESSION, value);
    } else if (flags == ACK) {
      long rttNanos = rtt.onResponse(value, nowNanos);
      if (rttNanos > 0) {
        emit(new YamuxEvent.PingAcknowledged(rttNanos));
      } else if (rttNanos < 0) {
        count(Violation.UNASKED_PONG);
      }
    } else {
      failWithProtocolError("a ping that is neither request nor response");
    }
  }

  private void onGoAway(int id, long code) {
    if (id != FrameHeader.SESSION) {
      failWithProtocolError("a go-away with the id of " + name(id));
    } else if (code != NORMAL_TERMINATION) {
      endWith(new End(End.By.PEER, ErrorCode.ofWire(code), ""));
    } else if (!peerGoingAway) {
      peerGoingAway = true;
      emit(new YamuxEvent.GoingAway());
    }
  }

  // Substream accounting and termination.

  private boolean hasOutboundCapacity() {
    return unacknowledgedOutbound < config.limits().ackBacklog()
        && streams.size() - inbound < config.limits().maxOutboundStreams();
  }

  private void add(YamuxStream stream) {
    streams.put(stream.wireId(), stream);
    inbound += stream.direction() == Direction.INBOUND ? 1 : 0;
    countUnacknowledged(stream, 1);
  }

  private void acknowledge(YamuxStream stream) {
    stream.acknowledged = true;
    countUnacknowledged(stream, -1);
  }

  private void countUnacknowledged(YamuxStream stream, int change) {
    switch (stream.direction()) {
      case INBOUND -> unacknowledgedInbound += change;
      case OUTBOUND -> unacknowledgedOutbound += change;
    }
  }

  private void notifyCanOpen() {
    if (openRefused && !isEnded() && hasOutboundCapacity()) {
      openRefused = false;
      emit(new YamuxEvent.CanOpen());
    }
  }

  /** Ends the substream if both sides have sent FIN. */
  void endIfFinished(YamuxStream stream) {
    if (stream.finSent && stream.remoteFinished) {
      endStream(stream, End.FINISHED);
    }
  }

  private void endStream(YamuxStream stream, End reason) {
    release(stream, reason, false);
    notifyCanOpen();
  }

  private void release(YamuxStream stream, End reason, boolean lost) {
    streams.remove(stream.wireId());
    inbound -= stream.direction() == Direction.INBOUND ? 1 : 0;
    if (!stream.acknowledged) {
      countUnacknowledged(stream, -1);
    }
    queuedBytes -= stream.end(reason, lost);
    if (stream.isReset()) {
      unreadBytes -= stream.window.unread();
    }
    memory.releaseGrowth(stream.window.grown());
    memory.releaseUnused(unreadBytes, queuedBytes);
    emit(new YamuxEvent.Ended(stream, reason, lost));
  }

  /**
   * Queues a control frame. Closes the session if the remote peer triggers replies faster than it
   * reads them.
   */
  private void reply(int type, int flags, int id, int length) {
    if (!isEnded() && !scheduler.control(type, flags, id, length)) {
      close(
          ErrorCode.RESOURCE_LIMIT_EXCEEDED,
          config.limits().maxControlFrames()
              + " control frames are queued because the peer does not read them");
    }
  }

  /** Ends the session because the remote peer violated the protocol. */
  private void failWithProtocolError(String detail) {
    terminate(
        new End(End.By.US, ErrorCode.PROTOCOL_VIOLATION, "the peer sent " + detail),
        PROTOCOL_ERROR);
  }

  private void endIfDrained() {
    if (peerGoingAway && streams.isEmpty()) {
      String detail = "the peer sent go-away and all substreams have ended";
      endWith(new End(End.By.PEER, ErrorCode.NO_ERROR, detail));
    }
  }

  private void terminate(End reason, int goAwayCode) {
    if (!isEnded()) {
      scheduler.clearControl();
      scheduler.control(FrameHeader.GO_AWAY, 0, FrameHeader.SESSION, goAwayCode);
      endWith(reason);
    }
  }

  private void endWith(End reason) {
    if (isEnded()) {
      return;
    }
    end = reason;
    List<YamuxStream> open = new ArrayList<>(streams.values());
    open.sort(Comparator.comparingLong(YamuxStream::id));
    open.forEach(stream -> release(stream, reason, true));
    memory.close();
    emit(new YamuxEvent.SessionEnded(reason));
  }

  /**
   * Returns whether to report an event. Suppresses the events of substreams that were reset before
   * the caller learned of them, or that the caller has reset. Suppressed data counts as consumed.
   */
  private boolean shouldReport(YamuxEvent event) {
    return switch (event) {
      case YamuxEvent.Opened(YamuxStream stream) -> stream.markReported();
      case YamuxEvent.Received(YamuxStream stream, Bytes data) -> {
        if (!stream.reportsEvents()) {
          consumed(stream, data.size(), 0);
        }
        yield stream.reportsEvents();
      }
      case YamuxEvent.RemoteFinished(YamuxStream stream) -> stream.reportsEvents();
      case YamuxEvent.Writable(YamuxStream stream) -> stream.reportsEvents();
      case YamuxEvent.Ended ended -> ended.stream().reported;
      case YamuxEvent.CanOpen canOpen -> true;
      case YamuxEvent.PingAcknowledged acknowledged -> true;
      case YamuxEvent.GoingAway goingAway -> true;
      case YamuxEvent.SessionEnded ended -> true;
    };
  }

  private void count(Violation violation) {
    violations.merge(violation, 1L, Long::sum);
  }

  private static boolean has(int flags, int flag) {
    return (flags & flag) != 0;
  }

  private static String name(int id) {
    return "substream " + Integer.toUnsignedLong(id);
  }
}
