package io.kaiku.webrtc.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.End;
import io.kaiku.wire.MuxStream;
import io.kaiku.wire.yamux.MemoryReservation;
import io.kaiku.wire.yamux.ReceiveBudget;
import io.kaiku.wire.yamux.YamuxConfig;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Multiplexes substreams over the data channels of one SCTP association (RFC 8831 and RFC 8832). It
 * performs no I/O and is not thread-safe. Its owner calls {@link #flush} after any other method,
 * also of a stream, and when {@link #nanosUntilTimeout} has passed.
 *
 * <p>SCTP has one receive window for all streams, so back-pressure applies to the connection. The
 * first MiB of unread data is free, and the next one closes the window. While more than the first
 * is unread, a substream whose reader makes no progress for ten seconds is reset.
 */
public final class DataChannelSession {
  static final int FREE_UNREAD_BYTES = 1 << 20;
  static final long STALL_SECONDS = 10;

  private static final long STALL_NANOS = TimeUnit.SECONDS.toNanos(STALL_SECONDS);
  private static final long FIN_ACK_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(10);
  private static final long SWEEP_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** Upper bound of the configured limits on substreams, in each direction. */
  private static final int MAX_SUBSTREAMS = 1_024;

  /** Bytes that each stream may queue even when the memory budget is exhausted. */
  private static final int GUARANTEED_QUEUE_BYTES = 16 * 1024;

  /** Bytes that may await reassembly even when the memory budget is exhausted. */
  private static final int GUARANTEED_HELD_BYTES = 128 * 1024;

  /** The messages of other channels that may overtake the end of the authentication. */
  private static final int MAX_EARLY_MESSAGES = 32;

  /** The bytes of those messages, which are not charged to the memory budget. */
  private static final int MAX_EARLY_BYTES = 64 * 1024;

  private static final int HANDSHAKE_CHANNEL = 0;

  // Payload protocol identifiers (RFC 8831, 8).
  private static final int DCEP = 50;
  private static final int BINARY = 53;
  private static final int BINARY_EMPTY = 57;

  /** DATA_CHANNEL_OPEN: reliable, ordered, normal priority, and no label (RFC 8832, 5.1). */
  private static final Bytes OPEN = Bytes.fromHex("030001000000000000000000");

  private static final Bytes ACK = Bytes.fromHex("02");

  /** Receives the output of a session. */
  public interface Listener {
    /** Sends an SCTP packet. */
    void transmit(byte[] packet);

    /** Passes the channel for the authentication, and must set its receiver. */
    void onConnected(MuxStream handshakeChannel);

    /** Passes a stream that the remote peer has opened, and must set its receiver. */
    void onInboundStream(MuxStream stream);

    /** Signals that {@link #open} may succeed again. */
    void onCanOpen();

    /** Signals that a heartbeat was acknowledged, also one from {@link #heartbeat}. */
    void onHeartbeatAck(long nonce);

    /** Signals the response to {@link #ping}. */
    void onPingAck(long rttNanos);

    /** Reports an error that the remote peer caused. */
    void onIncident(String name, String detail);

    /** Signals that the session and all of its streams have ended. */
    void onEnded(End end);

    /** Signals that nothing more will be sent. This is the last call. */
    void onClosed();
  }

  /** Something that may find that the remote peer has violated the protocol. */
  private interface Step {
    void run() throws MalformedException;
  }

  private final Listener listener;
  private final YamuxConfig config;
  private final MemoryReservation memory;
  private final RandomGenerator random;
  private final SctpAssociation sctp;
  private final KeepAlive keepAlive;
  private final boolean dialer;
  private final Map<Integer, DataChannel> channels = new LinkedHashMap<>();
  private boolean hasReceivedFinAck;
  private final ArrayDeque<DataChannel> scheduled = new ArrayDeque<>(0);
  private final ArrayDeque<DataChannel> unnotified = new ArrayDeque<>(0);

  // The ID of a closed channel is free again once both of its streams have been reset.
  private final BitSet awaitingOutgoingReset = new BitSet();
  private final BitSet awaitingIncomingReset = new BitSet();

  /** The input that waits for the authentication, or null afterwards. */
  private @Nullable List<Step> early = new ArrayList<>(0);

  private @Nullable DataChannel handshakeChannel;
  private int earlyBytes;
  private int streamLimit;
  private int lastLocalId;
  private int inboundStreams;
  private int outboundStreams;
  private boolean canOpen;
  private long unreadBytes;
  private long queuedBytes;
  private int windowBytes;
  private long nowNanos;
  private long congestedSinceNanos;
  private long sweptNanos;
  private long heartbeatNonce;
  private long heartbeatSentNanos;
  private long rttNanos;
  private @Nullable End end;
  private boolean closed;

  /**
   * Creates a session.
   *
   * @param dialer whether the local peer is the DTLS client, which starts the association and uses
   *     even stream IDs
   * @param config supplies the limits on substreams and send queues
   * @param random a cryptographically strong generator; use a seeded one only in tests
   */
  public DataChannelSession(
      boolean dialer,
      YamuxConfig config,
      long keepAliveMs,
      ReceiveBudget budget,
      RandomGenerator random,
      Listener listener,
      long nowNanos) {
    this.dialer = dialer;
    this.config = config;
    this.memory = new MemoryReservation(budget, 0);
    this.random = random;
    this.listener = listener;
    this.nowNanos = nowNanos;
    this.sweptNanos = nowNanos;
    this.lastLocalId = dialer ? 0 : -1;
    this.keepAlive = new KeepAlive(keepAliveMs, nowNanos);
    this.sctp = new SctpAssociation(dialer, new SctpEvents(), random, nowNanos);
  }

  /** Loads the SCTP library, so that a {@link LinkageError} precedes the first connection. */
  public static void loadLibrary() {
    SctpAssociation.loadLibrary();
  }

  /** Starts the association, or waits for the remote peer to do so. */
  public void start() {
    if (dialer) {
      guarded(sctp::connect);
    }
  }

  /** Processes an SCTP packet, whose array it may modify. */
  public void receive(byte[] packet, long now) {
    nowNanos = now;
    keepAlive.onPacket(now);
    guarded(
        () -> {
          sctp.receive(packet, now);
          if (!closed && !reserve() && sctp.heldBytes() > GUARANTEED_HELD_BYTES + unreadBytes) {
            String detail = "the memory for SCTP reassembly is exhausted";
            listener.onIncident("connection.memory_exhausted", detail);
            abort(new End(End.By.US, ErrorCode.RESOURCE_LIMIT_EXCEEDED, detail));
          }
        });
  }

  /** Starts to accept the remote peer's streams. */
  public void onAuthenticated() {
    List<Step> waiting = early;
    early = null;
    if (waiting != null) {
      waiting.forEach(this::guarded);
    }
  }

  /** Opens a stream, or returns null if a limit is reached. */
  public @Nullable MuxStream open() {
    if (end != null
        || outboundStreams >= Math.min(MAX_SUBSTREAMS, config.limits().maxOutboundStreams())) {
      return null;
    }
    // IDs are reused as late as possible: go-libp2p closes the connection if its application
    // still holds the earlier stream.
    int id = lastLocalId;
    for (int tries = streamLimit / 2; tries > 0; tries--) {
      id = id + 2 < streamLimit ? id + 2 : (dialer ? 0 : 1);
      if (!channels.containsKey(id)
          && !awaitingOutgoingReset.get(id)
          && !awaitingIncomingReset.get(id)) {
        lastLocalId = id;
        outboundStreams++;
        return add(id, Direction.OUTBOUND, OPEN);
      }
    }
    return null;
  }

  /** Sends heartbeats until one is acknowledged, or until {@link #cancelPing}. */
  public void ping(long now) {
    keepAlive.startPing(now);
  }

  public void cancelPing() {
    keepAlive.stopPing();
  }

  /** Returns a heartbeat for the owner to send, or null if the association is not connected. */
  public byte @Nullable [] heartbeat(long nonce) {
    return handshakeChannel == null || closed ? null : sctp.heartbeat(nonce);
  }

  /** Ends the session, and closes it once the remote peer has acknowledged all queued data. */
  public void close(End reason) {
    if (end == null) {
      end = reason;
      List.copyOf(channels.values()).forEach(channel -> channel.onSessionEnded(reason));
      notifyResets();
      listener.onEnded(reason);
    }
  }

  /** Ends and closes the session immediately. */
  public void abort(End reason) {
    if (!closed) {
      closed = true;
      try {
        close(reason);
        sctp.abort();
      } finally {
        channels.clear();
        scheduled.clear();
        memory.close();
        listener.onClosed();
      }
    }
  }

  /** Runs expired timers, sends what the streams have queued, and notifies their receivers. */
  public void flush(long now) {
    nowNanos = now;
    guarded(
        () -> {
          sctp.advance(now);
          checkKeepAlive();
          if (now - sweptNanos >= SWEEP_INTERVAL_NANOS) {
            sweep();
          }
          notifyResets();
          if (canOpen && end == null) {
            canOpen = false;
            listener.onCanOpen();
          }
          send();
          if (closed) {
            return;
          }
          sctp.flush();
          memory.releaseUnused(receivedBytes(), sendingBytes());
          if (end != null && sendingBytes() == 0 && scheduled.isEmpty()) {
            abort(end);
          }
        });
  }

  /** Returns the time after the last {@link #flush} at which the next one is due, or 0 if now. */
  public long nanosUntilTimeout() {
    if (!unnotified.isEmpty()
        || (canOpen && end == null)
        || (!scheduled.isEmpty() && sctp.canSend())) {
      return 0;
    }
    long nanos = Math.min(sctp.nanosUntilTimeout(), keepAlive.nanosUntilDue(nowNanos));
    return Math.max(0, isCongested() ? Math.min(nanos, SWEEP_INTERVAL_NANOS) : nanos);
  }

  /** Returns the number of open substreams. */
  public int substreams() {
    return inboundStreams + outboundStreams;
  }

  /** Returns the round-trip time of the last heartbeat, or 0. */
  public long rttNanos() {
    return rttNanos;
  }

  // Called by channels.

  /** Queues a channel for the next flush. */
  void schedule(DataChannel channel) {
    if (!channel.scheduled && !closed) {
      channel.scheduled = true;
      scheduled.add(channel);
    }
  }

  void notifyLater(DataChannel channel) {
    unnotified.add(channel);
  }

  void onEnded(DataChannel channel) {
    channel.waitingSinceNanos = nowNanos;
    if (channel.equals(handshakeChannel)) {
      return;
    }
    if (channel.direction() == Direction.INBOUND) {
      inboundStreams--;
    } else {
      outboundStreams--;
      canOpen = true;
    }
  }

  void addUnread(int bytes) {
    unreadBytes += bytes;
  }

  void addQueued(int bytes) {
    queuedBytes += bytes;
  }

  void addWindowBytes(int bytes) {
    if (!isCongested()) {
      congestedSinceNanos = nowNanos;
    }
    windowBytes += bytes;
  }

  /** Reserves memory for all buffered bytes. Returns false if the budget is exhausted. */
  boolean reserve() {
    return !closed
        && unreadBytes <= config.limits().maxUnreadBytes()
        && memory.tryReserve(receivedBytes(), sendingBytes());
  }

  /** Resets a stream whose received data could not be reserved. */
  void resetOverBudget(DataChannel channel) {
    String detail = "the memory for unread data is exhausted";
    listener.onIncident("muxer.unread_limit", detail);
    channel.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED, detail);
  }

  /** Returns whether a stream with this many queued bytes must stop writing. */
  boolean isFull(int queued) {
    return queued >= config.sending().streamQueueBytes()
        || (queued >= GUARANTEED_QUEUE_BYTES
            && (queuedBytes > config.sending().connectionQueueBytes() || !reserve()));
  }

  /** Returns whether a paused stream with this many queued bytes may resume writing. */
  boolean hasRoom(int queued) {
    return 2L * queued <= config.sending().streamQueueBytes() && !isFull(queued);
  }

  private long receivedBytes() {
    return unreadBytes + sctp.heldBytes();
  }

  private long sendingBytes() {
    return queuedBytes + sctp.undeliveredBytes();
  }

  private boolean isCongested() {
    return windowBytes > FREE_UNREAD_BYTES;
  }

  private void guarded(Step step) {
    if (closed) {
      return;
    }
    try {
      step.run();
    } catch (MalformedException e) {
      String detail = String.valueOf(e.getMessage());
      listener.onIncident("connection.muxer_violation", detail);
      abort(new End(End.By.US, ErrorCode.PROTOCOL_VIOLATION, detail));
    }
  }

  private DataChannel add(int id, Direction direction, @Nullable Bytes greeting) {
    DataChannel channel = new DataChannel(this, id, direction);
    channel.greeting = greeting;
    channels.put(id, channel);
    schedule(channel);
    return channel;
  }

  private void notifyResets() {
    for (DataChannel next = unnotified.poll(); next != null; next = unnotified.poll()) {
      next.notifyEnded(false);
    }
  }

  /** Sends one message of each channel in turn, and closes the channels that are done. */
  private void send() throws MalformedException {
    while (!scheduled.isEmpty() && sctp.canSend()) {
      DataChannel channel = scheduled.remove();
      channel.scheduled = false;
      int id = channel.streamId();
      if (channel.greeting != null) {
        List<Bytes> greeting = List.of(channel.greeting);
        channel.greeting = null;
        channel.undeliveredMessages++;
        sctp.send(id, DCEP, greeting);
      } else if (channel.hasFrame()) {
        List<Bytes> messages = channel.nextMessages();
        channel.undeliveredMessages += messages.size();
        sctp.send(id, BINARY, messages);
        channel.afterSend();
      } else if (channel.isClosable() && channels.remove(id, channel)) {
        channel.ignoreInput();
        awaitingOutgoingReset.set(id);
        awaitingIncomingReset.set(id, !channel.remoteClosed);
        sctp.reset(id);
      }
      if (channel.hasFrame()) {
        schedule(channel);
      }
    }
  }

  private void checkKeepAlive() {
    if (closed || keepAlive.nanosUntilDue(nowNanos) > 0) {
      return;
    }
    boolean alive = keepAlive.probe(nowNanos);
    if (handshakeChannel == null) {
      return; // the owner limits the duration of the handshake
    }
    if (alive) {
      heartbeatNonce = random.nextLong();
      heartbeatSentNanos = nowNanos;
      listener.transmit(sctp.heartbeat(heartbeatNonce));
    } else {
      String detail = "the remote peer is unresponsive: it acknowledged no heartbeat";
      listener.onIncident("connection.dead", detail);
      abort(new End(End.By.NETWORK, ErrorCode.NO_ERROR, detail));
    }
  }

  boolean hasReceivedFinAck() {
    return hasReceivedFinAck;
  }

  /** Lets all channels send the FIN_ACKs that they have held back. */
  void onFinAck() {
    if (!hasReceivedFinAck) {
      hasReceivedFinAck = true;
      channels.values().forEach(this::schedule);
    }
  }

  /** Closes channels whose FIN_ACK is overdue, and resets stalled streams, the largest first. */
  private void sweep() {
    sweptNanos = nowNanos;
    for (DataChannel channel : channels.values()) {
      if (channel.awaitsFinAck() && nowNanos - channel.waitingSinceNanos >= FIN_ACK_TIMEOUT_NANOS) {
        channel.stopAwaitingFinAck();
      }
    }
    if (end == null && isCongested() && nowNanos - congestedSinceNanos >= STALL_NANOS) {
      for (DataChannel channel : largestFirst()) {
        if (isCongested() && nowNanos - channel.waitingSinceNanos >= STALL_NANOS) {
          resetStalled(channel);
        }
      }
    }
  }

  private List<DataChannel> largestFirst() {
    return channels.values().stream()
        .filter(channel -> channel.windowBytes() > 0)
        .sorted(Comparator.comparingInt(DataChannel::windowBytes).reversed())
        .toList();
  }

  private void resetStalled(DataChannel channel) {
    String detail =
        channel.windowBytes() + " unread bytes blocked the connection for " + STALL_SECONDS + " s";
    listener.onIncident("substream.stalled", detail);
    channel.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED, detail);
  }

  private void onMessage(int id, long payloadProtocol, Bytes payload) throws MalformedException {
    DataChannel channel = channels.get(id);
    if (payloadProtocol == DCEP) {
      if (payload.at(0) == OPEN.at(0)) {
        onOpen(id, payload);
      }
    } else if (channel != null && payloadProtocol != BINARY_EMPTY) {
      try {
        if (payloadProtocol != BINARY) {
          throw new MalformedException("a message is not binary");
        }
        channel.receive(payload, nowNanos);
      } catch (MalformedException e) {
        listener.onIncident("substream.malformed_frame", String.valueOf(e.getMessage()));
        channel.fail(String.valueOf(e.getMessage()));
      }
    }
  }

  private void onOpen(int id, Bytes message) throws MalformedException {
    if (message.size() < OPEN.size()
        || message.size() != OPEN.size() + message.beU16(8) + message.beU16(10)) {
      throw new MalformedException("DATA_CHANNEL_OPEN has a wrong length");
    }
    if (id >= streamLimit || (id % 2 == 0) == dialer || channels.containsKey(id)) {
      throw new MalformedException("data channel " + id + " is in use, or not the remote peer's");
    }
    if (end != null) {
      return;
    }
    DataChannel channel = add(id, Direction.INBOUND, ACK);
    int limit = Math.min(MAX_SUBSTREAMS, config.limits().maxInboundStreams());
    if (++inboundStreams > limit) {
      listener.onIncident("muxer.refused_substream", "more than " + limit + " substreams are open");
      channel.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    } else if (message.at(1) != OPEN.at(1)) {
      listener.onIncident("muxer.refused_substream", "the data channel is unreliable or unordered");
      channel.reset(ErrorCode.PROTOCOL_VIOLATION);
    } else {
      listener.onInboundStream(channel);
    }
  }

  private void onIncomingReset(int id) {
    DataChannel channel = channels.get(id);
    if (channel != null) {
      channel.onRemoteClosed();
    } else {
      awaitingIncomingReset.clear(id);
      canOpen = true;
    }
  }

  /** Runs a step for a channel now, or after the authentication if that is not its purpose. */
  private void whenAllowed(int id, int bytes, Step step) throws MalformedException {
    if (closed) {
      return;
    }
    if (early == null || id == HANDSHAKE_CHANNEL) {
      step.run();
    } else if (early.size() < MAX_EARLY_MESSAGES && earlyBytes + bytes <= MAX_EARLY_BYTES) {
      earlyBytes += bytes;
      early.add(step);
    } else {
      throw new MalformedException(
          "more than "
              + MAX_EARLY_MESSAGES
              + " messages or "
              + MAX_EARLY_BYTES
              + " bytes arrived before the authentication");
    }
  }

  private final class SctpEvents implements SctpAssociation.Listener {
    @Override
    public void transmit(byte[] packet) {
      listener.transmit(packet);
    }

    @Override
    public int backlog() {
      return Math.max(0, windowBytes - FREE_UNREAD_BYTES);
    }

    @Override
    public void onConnected(int streams) {
      streamLimit = streams;
      if (end == null) {
        handshakeChannel = add(HANDSHAKE_CHANNEL, Direction.INBOUND, null);
        listener.onConnected(handshakeChannel);
      }
    }

    @Override
    public void onMessage(int id, long payloadProtocol, Bytes payload) throws MalformedException {
      if (early != null && id == HANDSHAKE_CHANNEL && payloadProtocol == DCEP) {
        throw new MalformedException("the channel for the authentication needs no opening");
      }
      whenAllowed(
          id,
          payload.size(),
          () -> DataChannelSession.this.onMessage(id, payloadProtocol, payload));
    }

    @Override
    public void onDelivered(int id) {
      DataChannel channel = channels.get(id);
      if (channel != null && --channel.undeliveredMessages == 0 && channel.isClosable()) {
        schedule(channel);
      }
    }

    @Override
    public void onIncomingReset(int id) throws MalformedException {
      whenAllowed(id, 0, () -> DataChannelSession.this.onIncomingReset(id));
    }

    @Override
    public void onOutgoingReset(int id) {
      awaitingOutgoingReset.clear(id);
      canOpen = true;
    }

    @Override
    public void onHeartbeatAck(long nonce) {
      if (nonce == heartbeatNonce && handshakeChannel != null) {
        rttNanos = Math.max(1, nowNanos - heartbeatSentNanos);
        heartbeatNonce = random.nextLong();
        keepAlive.stopPing();
        listener.onPingAck(rttNanos);
      } else {
        listener.onHeartbeatAck(nonce);
      }
    }

    @Override
    public void onClosed() {
      abort(new End(End.By.PEER, ErrorCode.NO_ERROR, ""));
    }
  }
}
