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
 * One side of a Yamux session: decrypted bytes and commands go in, frames and events come out.
 * Yamux, whole.
 *
 * <p>It belongs to one thread, the connection's event loop, and holds no clock. After any calls of
 * a turn the driver polls {@link #pollEvent} until it returns null, and while {@link
 * #wantsTransmit} and the transport is writable it takes frames with {@link #transmit}. Commands
 * may be given while events are polled. Everything that a peer can make it hold is bounded by
 * {@link YamuxConfig}.
 *
 * <p>Every header is judged before any state changes. What no honest peer sends ends the session
 * with a go-away of "protocol error". Frames for substreams that are gone are read and dropped,
 * because they may have crossed our reset.
 */
public final class YamuxSession {
  /** What a peer did that is against the rules, or more than it may, while the session went on. */
  public enum Violation {
    /** An inbound substream was reset because a limit was reached. */
    REFUSED_SUBSTREAM("it opened more substreams than it may"),
    /** A substream was reset because data came after its end. */
    DATA_AFTER_END("it sent data on a substream that it had ended"),
    /** A substream was reset because too many bytes were unread already. */
    UNREAD_LIMIT("more bytes are unread than one connection may hold"),
    /** An answer to no ping. */
    UNASKED_PONG("it answered a ping that was not sent");

    private final String text;

    Violation(String text) {
      this.text = text;
    }

    /** One sentence for the log. */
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

  private final FrameScheduler outbound;
  private final Map<Integer, YamuxStream> streams = new HashMap<>();
  private final ArrayDeque<YamuxEvent> events = new ArrayDeque<>(0);
  private final Map<Violation, Long> offences = new EnumMap<>(Violation.class);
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

  /** Frames whose header arrived. */
  long framesReceived;

  /** Payload dropped because its substream was gone. */
  long drainedBytes;

  /**
   * Creates a session over a connection that both sides have just secured; the initiator is the
   * client of the specification.
   *
   * @param shared memory that it shares with other sessions
   */
  public YamuxSession(Role role, YamuxConfig config, ReceiveBudget shared) {
    this.config = config;
    this.memory = new MemoryReservation(shared, config.windows().connectionBudget());
    this.outbound = new FrameScheduler(this);
    this.nextId = role == Role.INITIATOR ? 1 : 2;
    this.peerParity = role == Role.INITIATOR ? 0 : 1;
  }

  /** Takes the next bytes of the connection, at any cut; events hold slices of them. */
  public void receive(Bytes chunk, long nowNanos) {
    int size = chunk.size();
    int at = 0;
    while (at < size && !isEnded()) {
      if (payloadLeft > 0) {
        int end = at + (int) Math.min(payloadLeft, size - at);
        payloadLeft -= end - at;
        payload(chunk.slice(at, end), payloadLeft == 0);
        at = end;
      } else if (partialSize == 0 && size - at >= FrameHeader.SIZE) {
        header(chunk, at, nowNanos);
        at += FrameHeader.SIZE;
      } else {
        partialHeader[partialSize++] = chunk.at(at++);
        if (partialSize == FrameHeader.SIZE) {
          partialSize = 0;
          header(Bytes.wrap(partialHeader), 0, nowNanos);
        }
      }
    }
    endIfDrained();
  }

  /**
   * Appends whole frames of at most {@code maxBytes} (at least 13) to {@code out} and returns their
   * size, 0 when there is nothing to send.
   *
   * <p>A multiple of 65,519, the plaintext of a Noise message, fits the default frames.
   */
  public int transmit(int maxBytes, List<Bytes> out, long nowNanos) {
    if (maxBytes <= FrameHeader.SIZE) {
      throw new IllegalArgumentException("no frame fits " + maxBytes + " bytes; offer at least 13");
    }
    int size = outbound.transmit(maxBytes, out, nowNanos);
    endIfDrained();
    return size;
  }

  /** Tells whether {@link #transmit} may have frames. */
  public boolean wantsTransmit() {
    return outbound.isWaiting();
  }

  /** The next event, or null. */
  public @Nullable YamuxEvent pollEvent() {
    YamuxEvent event = events.poll();
    while (event != null && !isWanted(event)) {
      event = events.poll();
    }
    return event;
  }

  /**
   * Opens a substream, which can be written to at once; the peer hears of it with the next
   * transmission.
   *
   * @return null when a limit is reached: {@link YamuxEvent.CanOpen} follows, unless the session
   *     {@link #canOpenStreams} no more
   */
  public @Nullable YamuxStream open(long nowNanos) {
    if (!canOpenStreams()) {
      return null;
    }
    if (!hasRoom()) {
      openRefused = true;
      return null;
    }
    YamuxStream stream = new YamuxStream(this, (int) nextId, Direction.OUTBOUND, nowNanos);
    nextId += 2;
    add(stream);
    outbound.queueUpdate(stream);
    return stream;
  }

  /** Whether substreams may be opened at all: the peer has not gone away. */
  public boolean canOpenStreams() {
    return !isEnded() && !peerGoingAway && nextId <= MAX_ID;
  }

  /**
   * Sends a ping, or joins the one in flight; {@link YamuxEvent.PingAcknowledged} follows. Yamux,
   * "Type Field".
   */
  public void ping() {
    rtt.request();
  }

  /** Counts the ping in flight as lost: the next {@link #ping} sends another. */
  public void markPingLost() {
    rtt.giveUp();
  }

  /** How long our pings have been unanswered in nanoseconds, 0 when none is in flight. */
  public long pingWaitingNanos(long nowNanos) {
    return rtt.waitingNanos(nowNanos);
  }

  /**
   * Ends the session and every substream at once; a go-away with the code is left to transmit.
   *
   * @param code what the peer is told
   * @param detail one sentence for our log
   */
  public void close(ErrorCode code, String detail) {
    terminate(new End(End.By.US, code, detail), (int) code.value());
  }

  /** Tells that the connection below is gone; everything that is still open ends. */
  public void transportClosed(String detail) {
    endWith(new End(peerGoingAway ? End.By.PEER : End.By.NETWORK, ErrorCode.NO_ERROR, detail));
    outbound.clearControl();
  }

  /**
   * Tells whether it has ended, so that nothing more is received; {@link YamuxEvent.SessionEnded}
   * says why.
   */
  public boolean isEnded() {
    return end != null;
  }

  /** Substreams that are open. */
  public int streams() {
    return streams.size();
  }

  /** The round-trip time by our pings, 0 when not measured. */
  public long rttNanos() {
    return rtt.rttNanos();
  }

  /** What offences were committed since the last time that this was asked, and how often. */
  public Map<Violation, Long> drainViolations() {
    if (offences.isEmpty()) {
      return Collections.emptyMap();
    }
    Map<Violation, Long> taken = new EnumMap<>(offences);
    offences.clear();
    return taken;
  }

  /** Substreams that are queued for transmission, those that have ended since included. */
  int waitingStreams() {
    return outbound.waitingStreams();
  }

  // What substreams ask for.

  void accept(YamuxStream stream) {
    if (stream.direction() == Direction.INBOUND && !stream.acknowledged && !stream.isEnded()) {
      acknowledge(stream);
      stream.openingFlags = ACK;
      outbound.queueUpdate(stream);
    }
  }

  void write(YamuxStream stream) {
    accept(stream);
    outbound.queueData(stream);
  }

  void reset(YamuxStream stream, ErrorCode code, String detail) {
    if (stream.isEnded()) {
      return;
    }
    ended(stream, new End(End.By.US, code, detail));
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
    shrunk();
    if (!stream.isEnded() && stream.isUpdateDue(nowNanos)) {
      outbound.queueUpdate(stream);
    }
  }

  /** So much is queued that each substream may only queue a little more. */
  boolean isCrowded() {
    return queuedBytes >= config.sending().connectionQueueBytes()
        || !memory.tryReserve(unreadBytes, queuedBytes);
  }

  /** Something was consumed or sent. */
  void shrunk() {
    if (!isEnded()) {
      memory.releaseUnused(unreadBytes, queuedBytes);
    }
  }

  void emit(YamuxEvent event) {
    events.add(event);
  }

  // What arrives.

  private void payload(Bytes slice, boolean last) {
    YamuxStream stream = receiving;
    if (stream == null || stream.isEnded()) {
      drainedBytes += slice.size();
      return;
    }
    emit(new YamuxEvent.Received(stream, slice));
    if (last && finFollows) {
      remoteFinished(stream);
    }
  }

  private void header(Bytes from, int at, long nowNanos) {
    framesReceived++;
    int head = from.beInt(at);
    int id = from.beInt(at + 4);
    int length = from.beInt(at + 8);
    int flags = FrameHeader.flags(head);
    if (FrameHeader.version(head) != 0) {
      violated("a frame of version " + FrameHeader.version(head) + "; only 0 exists");
      return;
    }
    if ((flags & ~FrameHeader.ALL_FLAGS) != 0) {
      violated("a frame with unknown flags 0x" + Integer.toHexString(flags));
      return;
    }
    long size = Integer.toUnsignedLong(length);
    switch (FrameHeader.type(head)) {
      case FrameHeader.DATA -> {
        payloadLeft = size;
        data(flags, id, size, nowNanos);
      }
      case FrameHeader.WINDOW_UPDATE -> windowUpdate(flags, id, size, nowNanos);
      case FrameHeader.PING -> ping(flags, id, length, nowNanos);
      case FrameHeader.GO_AWAY -> goAway(id, size);
      default -> violated("a frame of unknown type " + FrameHeader.type(head));
    }
  }

  private void data(int flags, int id, long length, long nowNanos) {
    receiving = null;
    YamuxStream known = streams.get(id);
    boolean opens = has(flags, SYN);
    if (!isLegal(opens, id, known)) {
      return;
    }
    if (length > creditOf(known, opens)) {
      violated(length + " bytes of data beyond the window of " + name(id));
      return;
    }
    YamuxStream stream = opens ? admit(id, flags, nowNanos) : known;
    if (stream == null) {
      return;
    }
    if (has(flags, RST)) {
      resetByPeer(stream, ErrorCode.NO_ERROR);
      return;
    }
    acknowledgedByPeer(stream);
    boolean finishes = has(flags, FIN);
    if (length > 0 && announced(stream, (int) length, nowNanos)) {
      receiving = stream;
      finFollows = finishes;
    } else if (length == 0 && finishes) {
      remoteFinished(stream);
    }
  }

  /**
   * The most that a Data frame may carry; on a substream that is gone, what a window can ever have
   * granted.
   */
  private long creditOf(@Nullable YamuxStream stream, boolean opens) {
    if (opens) {
      return YamuxConfig.INITIAL_WINDOW;
    }
    return stream == null ? config.windows().maxStreamWindow() : stream.window.credit();
  }

  private void windowUpdate(int flags, int id, long length, long nowNanos) {
    YamuxStream known = streams.get(id);
    boolean opens = has(flags, SYN);
    if (!isLegal(opens, id, known)) {
      return;
    }
    boolean resets = has(flags, RST);
    long before = opens ? YamuxConfig.INITIAL_WINDOW : known == null ? 0 : known.sendCredit;
    if (!resets && before + length > MAX_CREDIT) {
      violated("a window of more than 2^32-1 bytes for " + name(id));
      return;
    }
    YamuxStream stream = opens ? admit(id, flags, nowNanos) : known;
    if (stream == null) {
      return;
    }
    if (resets) {
      resetByPeer(stream, ErrorCode.ofWire(length));
      return;
    }
    acknowledgedByPeer(stream);
    stream.sendCredit += length;
    outbound.queueData(stream);
    if (has(flags, FIN)) {
      remoteFinished(stream);
    }
  }

  /**
   * Checks the id of a substream's frame: not the session's, and when it opens one of the peer's
   * parity and not in use.
   */
  private boolean isLegal(boolean opens, int id, @Nullable YamuxStream known) {
    if (id == FrameHeader.SESSION) {
      violated("a substream's frame with the session's id");
    } else if (opens && (id & 1) != peerParity) {
      violated("the opening of " + name(id) + ", whose id is ours to open");
    } else if (opens && known != null) {
      violated("the opening of " + name(id) + ", which is open");
    }
    return !isEnded();
  }

  /** Takes a new substream, or refuses it with a reset, or ignores it when it is reset already. */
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

  /** Any frame of the peer's acknowledges a substream that we opened. */
  private void acknowledgedByPeer(YamuxStream stream) {
    if (stream.direction() == Direction.OUTBOUND && !stream.acknowledged) {
      acknowledge(stream);
      tellMayOpen();
    }
  }

  /**
   * Makes room for a payload that follows; without room or right, resets its substream and returns
   * false.
   */
  private boolean announced(YamuxStream stream, int length, long nowNanos) {
    if (stream.remoteFinished) {
      count(Violation.DATA_AFTER_END);
      reset(stream, ErrorCode.PROTOCOL_VIOLATION, "the peer sent data after it had finished");
      return false;
    }
    long unread = unreadBytes + length;
    if (unread > config.limits().maxUnreadBytes() || !memory.tryReserve(unread, queuedBytes)) {
      count(Violation.UNREAD_LIMIT);
      reset(
          stream,
          ErrorCode.RESOURCE_LIMIT_EXCEEDED,
          "the session holds "
              + unreadBytes
              + " unread bytes, and there is no room for more; consume them or raise the limits");
      return false;
    }
    stream.window.announced(length);
    unreadBytes = unread;
    if (stream.window.isBusy()) {
      rtt.refresh(nowNanos);
    }
    return true;
  }

  private void remoteFinished(YamuxStream stream) {
    if (!stream.remoteFinished) {
      stream.remoteFinished = true;
      emit(new YamuxEvent.RemoteFinished(stream));
      endIfFinished(stream);
    }
  }

  private void resetByPeer(YamuxStream stream, ErrorCode code) {
    ended(stream, new End(End.By.PEER, code, ""));
  }

  private void ping(int flags, int id, int value, long nowNanos) {
    if (id != FrameHeader.SESSION) {
      violated("a ping with the id of " + name(id));
    } else if (flags == SYN) {
      reply(FrameHeader.PING, ACK, FrameHeader.SESSION, value);
    } else if (flags == ACK) {
      long rttNanos = rtt.answered(value, nowNanos);
      if (rttNanos > 0) {
        emit(new YamuxEvent.PingAcknowledged(rttNanos));
      } else if (rttNanos < 0) {
        count(Violation.UNASKED_PONG);
      }
    } else {
      violated("a ping that is neither request nor answer");
    }
  }

  private void goAway(int id, long code) {
    if (id != FrameHeader.SESSION) {
      violated("a go-away with the id of " + name(id));
    } else if (code != NORMAL_TERMINATION) {
      endWith(new End(End.By.PEER, ErrorCode.ofWire(code), ""));
    } else if (!peerGoingAway) {
      peerGoingAway = true;
      emit(new YamuxEvent.GoingAway());
    }
  }

  // The substreams that are open, and how they end.

  private boolean hasRoom() {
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

  private void tellMayOpen() {
    if (openRefused && !isEnded() && hasRoom()) {
      openRefused = false;
      emit(new YamuxEvent.CanOpen());
    }
  }

  /** Both sides have finished writing. */
  void endIfFinished(YamuxStream stream) {
    if (stream.finSent && stream.remoteFinished) {
      ended(stream, End.FINISHED);
    }
  }

  private void ended(YamuxStream stream, End how) {
    release(stream, how, false);
    tellMayOpen();
  }

  private void release(YamuxStream stream, End how, boolean lost) {
    streams.remove(stream.wireId());
    inbound -= stream.direction() == Direction.INBOUND ? 1 : 0;
    if (!stream.acknowledged) {
      countUnacknowledged(stream, -1);
    }
    queuedBytes -= stream.end(how, lost);
    if (stream.isReset()) {
      unreadBytes -= stream.window.unread();
    }
    memory.ungrow(stream.window.grown());
    memory.releaseUnused(unreadBytes, queuedBytes);
    emit(new YamuxEvent.Ended(stream, how, lost));
  }

  /**
   * Queues a frame without payload; a peer that provokes more of them than it reads loses the
   * session.
   */
  private void reply(int type, int flags, int id, int length) {
    if (!isEnded() && !outbound.control(type, flags, id, length)) {
      close(
          ErrorCode.RESOURCE_LIMIT_EXCEEDED,
          config.limits().maxControlFrames() + " replies wait for a peer that does not read them");
    }
  }

  /** Ends the session because the peer broke the protocol. */
  private void violated(String detail) {
    terminate(
        new End(End.By.US, ErrorCode.PROTOCOL_VIOLATION, "the peer sent " + detail),
        PROTOCOL_ERROR);
  }

  private void endIfDrained() {
    if (peerGoingAway && streams.isEmpty()) {
      String detail = "the peer went away and all substreams have ended";
      endWith(new End(End.By.PEER, ErrorCode.NO_ERROR, detail));
    }
  }

  private void terminate(End how, int goAwayCode) {
    if (!isEnded()) {
      outbound.clearControl();
      outbound.control(FrameHeader.GO_AWAY, 0, FrameHeader.SESSION, goAwayCode);
      endWith(how);
    }
  }

  private void endWith(End how) {
    if (isEnded()) {
      return;
    }
    end = how;
    List<YamuxStream> open = new ArrayList<>(streams.values());
    open.sort(Comparator.comparingLong(YamuxStream::id));
    open.forEach(stream -> release(stream, how, true));
    memory.close();
    emit(new YamuxEvent.SessionEnded(how));
  }

  /**
   * Forgets events of substreams that were reset before the driver heard of them, or that it has
   * reset itself; what it will not read counts as consumed.
   */
  private boolean isWanted(YamuxEvent event) {
    return switch (event) {
      case YamuxEvent.Opened(YamuxStream stream) -> stream.introduce();
      case YamuxEvent.Received(YamuxStream stream, Bytes data) -> {
        if (!stream.isHeard()) {
          consumed(stream, data.size(), 0);
        }
        yield stream.isHeard();
      }
      case YamuxEvent.RemoteFinished(YamuxStream stream) -> stream.isHeard();
      case YamuxEvent.Writable(YamuxStream stream) -> stream.isHeard();
      case YamuxEvent.Ended ended -> ended.stream().known;
      case YamuxEvent.CanOpen mayOpen -> true;
      case YamuxEvent.PingAcknowledged ponged -> true;
      case YamuxEvent.GoingAway goingAway -> true;
      case YamuxEvent.SessionEnded ended -> true;
    };
  }

  private void count(Violation offence) {
    offences.merge(offence, 1L, Long::sum);
  }

  private static boolean has(int flags, int flag) {
    return (flags & flag) != 0;
  }

  private static String name(int id) {
    return "substream " + Integer.toUnsignedLong(id);
  }
}
