package io.kaiku.webrtc.core;

import com.github.auties00.sctp.ErrorKind;
import com.github.auties00.sctp.LifecycleId;
import com.github.auties00.sctp.Message;
import com.github.auties00.sctp.NegotiatedCapabilities;
import com.github.auties00.sctp.PayloadProtocolId;
import com.github.auties00.sctp.SocketEvent;
import com.github.auties00.sctp.SocketState;
import com.github.auties00.sctp.StreamId;
import com.github.auties00.sctp.SuspendedAssociation;
import com.github.auties00.sctp.association.SctpOptions;
import com.github.auties00.sctp.association.SendOptions;
import com.github.auties00.sctp.association.Socket;
import com.github.auties00.sctp.exception.BatchSendException;
import com.github.auties00.sctp.exception.ResetStreamsException;
import com.github.auties00.sctp.exception.SuspendException;
import com.github.auties00.sctp.timer.SocketTime;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A reliable, ordered SCTP association (RFC 9260) with stream resets (RFC 6525). This is the only
 * class that uses the SCTP library, whose packets pass through an {@link SctpGuard}.
 *
 * <p>The library never forgets a stream, and visits all of them for each packet. go-libp2p uses a
 * new one for each substream. So the association is compacted from time to time: its state is
 * handed over to a new socket, without the streams that have been reset.
 */
final class SctpAssociation {
  /** The bytes that may be unacknowledged, including {@link #MESSAGE_OVERHEAD}. */
  private static final int MAX_UNDELIVERED = 1 << 20;

  private static final int MESSAGE_OVERHEAD = 256;

  /** The bytes that may wait in the library for its congestion window. */
  private static final int MAX_UNSENT = 128 * 1024;

  /** The stream resets after which the association is compacted as soon as it is idle. */
  private static final int COMPACT_WHEN_IDLE = SctpGuard.FREE_STREAMS;

  /** The new streams after which sending pauses, so that the association becomes idle. */
  private static final int COMPACT_NOW = 2_048;

  /** The library puts all waiting streams into one request, even if that exceeds a packet. */
  private static final int MAX_RESETS_PER_REQUEST = 256;

  /** The waiting resets at which sending pauses, so that streams are not used up any faster. */
  private static final int MAX_WAITING_RESETS = 2 * MAX_RESETS_PER_REQUEST;

  /** Without a lifetime, the library silently drops a message that has waited for an hour. */
  private static final Duration FOREVER = Duration.ofDays(36_500);

  private static final SctpOptions OPTIONS =
      SctpOptions.builder()
          .maxMessageSize(SctpGuard.MAX_MESSAGE)
          .maxReceiverWindowBufferSize(SctpGuard.BUFFER)
          .enablePartialReliability(false)
          .disableChecksumVerification(true) // DTLS authenticates every packet
          .heartbeatInterval(Duration.ZERO) // the session detects a dead peer
          .delayedAckMaxTimeout(Duration.ofMillis(25))
          .maxRetransmissions(Integer.MAX_VALUE)
          .maxTimerBackoffDuration(Duration.ofSeconds(3))
          .build();

  /** Receives the output of an association. It must not call the association from these methods. */
  interface Listener {
    void transmit(byte[] packet);

    /** Returns the received bytes by which the receive window is to be reduced. */
    int backlog();

    /** Signals that messages can be sent on the streams below {@code streamLimit}. */
    void onConnected(int streamLimit);

    void onMessage(int stream, long payloadProtocol, Bytes payload) throws MalformedException;

    /** Signals that the oldest unacknowledged message of a stream has been acknowledged. */
    void onDelivered(int stream);

    /** Signals that the remote peer has reset its direction of a stream. */
    void onIncomingReset(int stream) throws MalformedException;

    /** Signals that a reset that was requested with {@link #reset} is complete. */
    void onOutgoingReset(int stream);

    void onHeartbeatAck(long nonce);

    /** Signals that the remote peer has closed or aborted the association. */
    void onClosed();
  }

  private final Listener listener;
  private final RandomGenerator random;
  private final SctpGuard guard;
  private final long startNanos;
  private final SequencedSet<Integer> waitingResets = new LinkedHashSet<>();
  private Socket socket;
  private SocketTime now = SocketTime.zero();
  private boolean connected;
  private int undelivered;
  private int requestedResets;
  private int streamsAfterCompaction;
  private int resetsSinceCompaction;

  /**
   * Creates an association. Browsers and go-libp2p always initiate it.
   *
   * @param initiator whether {@link #connect} will be called
   */
  SctpAssociation(boolean initiator, Listener listener, RandomGenerator random, long nowNanos) {
    this.listener = listener;
    this.random = random;
    this.guard = new SctpGuard(initiator, listener::onHeartbeatAck);
    this.startNanos = nowNanos;
    this.socket = new Socket("webrtc", OPTIONS, random);
  }

  /** Uses a socket without sending anything, which links the classes that may be unavailable. */
  static void loadLibrary() {
    try (Socket trial = new Socket("webrtc", OPTIONS, new SplittableRandom(0))) {
      trial.connect();
    }
  }

  void connect() throws MalformedException {
    socket.connect();
    dispatch(0);
  }

  /** Processes a packet, whose array it may modify. */
  void receive(byte[] packet, long nowNanos) throws MalformedException {
    advance(nowNanos);
    if (!guard.admit(packet, listener.backlog())) {
      return;
    }
    socket.handleInput(packet);
    if (!connected) {
      dispatch(0);
    }
    // Messages come before the events, which may include the reset of their stream.
    int taken = 0;
    for (Message message = nextMessage(); message != null; message = nextMessage()) {
      int size = message.payload().remaining();
      if (size > SctpGuard.MAX_MESSAGE) {
        throw new MalformedException(
            "a message of " + size + " bytes exceeds the limit of " + SctpGuard.MAX_MESSAGE);
      }
      taken += size;
      listener.onMessage(
          message.streamId().value(),
          message.payloadProtocol().value(),
          Bytes.copyOf(message.payload()));
    }
    dispatch(taken);
    compactIfDue();
  }

  /** Runs the timers that have expired. */
  void advance(long nowNanos) throws MalformedException {
    now = new SocketTime(Math.max(now.nanos(), nowNanos - startNanos));
    socket.advanceTime(now);
    dispatch(0);
  }

  /** Returns the nanoseconds until {@link #advance} has work to do. */
  long nanosUntilTimeout() {
    return socket.pollTimeout().nanos() - now.nanos();
  }

  /** Returns whether {@link #send} may be called. */
  boolean canSend() {
    return connected
        && !mustCompact()
        && waitingResets.size() < MAX_WAITING_RESETS
        && undelivered < MAX_UNDELIVERED
        && socket.totalBufferedAmount() < MAX_UNSENT;
  }

  /** Sends messages, which may share a packet. */
  void send(int stream, int payloadProtocol, List<Bytes> payloads) throws MalformedException {
    List<Message> messages = new ArrayList<>(payloads.size());
    int bytes = 0;
    for (Bytes payload : payloads) {
      ByteBuffer content = ByteBuffer.wrap(payload.array(), payload.offset(), payload.size());
      messages.add(
          new Message(StreamId.of(stream), PayloadProtocolId.of(payloadProtocol), content));
      bytes += payload.size();
    }
    // The messages share a lifecycle ID, which holds their stream and their average cost.
    int cost = bytes / messages.size() + MESSAGE_OVERHEAD;
    LifecycleId id = LifecycleId.of((long) stream << Integer.SIZE | cost);
    guard.addStream(stream);
    undelivered += cost * messages.size();
    try {
      socket.sendMany(messages, SendOptions.builder().lifetime(FOREVER).lifecycleId(id).build());
    } catch (BatchSendException e) {
      if (socket.state() != SocketState.SHUTTING_DOWN) {
        throw new IllegalStateException("SCTP rejected a message within its limits", e);
      }
      listener.onClosed();
    }
    dispatch(0);
  }

  /**
   * Resets the outgoing direction of a stream, all of whose messages have been delivered. A later
   * {@link #flush} sends the request.
   */
  void reset(int stream) {
    guard.addStream(stream);
    waitingResets.add(stream);
  }

  /** Requests resets, reports a receive window that has widened, and compacts the association. */
  void flush() throws MalformedException {
    byte[] update = guard.windowUpdate(listener.backlog());
    if (update != null) {
      listener.transmit(update);
    }
    compactIfDue();
    if (requestedResets == 0 && !waitingResets.isEmpty() && !mustCompact()) {
      requestResets();
    }
  }

  /** Returns a heartbeat packet. Must not be called before the association is connected. */
  byte[] heartbeat(long nonce) {
    return guard.heartbeat(nonce);
  }

  /** Sends an ABORT chunk. No other method may be called afterwards. */
  void abort() {
    socket.close();
    for (SocketEvent event = nextEvent(); event != null; event = nextEvent()) {
      if (event instanceof SocketEvent.SendPacket send) {
        transmit(send.packet(), 0);
      }
    }
  }

  /** Returns the bytes of the messages that have not been acknowledged, with their overhead. */
  int undeliveredBytes() {
    return undelivered;
  }

  /** Returns an estimate of the heap that is held on behalf of the remote peer. */
  long heldBytes() {
    return guard.heldBytes();
  }

  private void requestResets() throws MalformedException {
    List<StreamId> streams = new ArrayList<>();
    while (!waitingResets.isEmpty() && streams.size() < MAX_RESETS_PER_REQUEST) {
      streams.add(StreamId.of(waitingResets.removeFirst()));
    }
    requestedResets = streams.size();
    try {
      socket.resetStreams(streams);
    } catch (ResetStreamsException e) {
      throw new MalformedException("the remote peer does not support SCTP stream resets", e);
    }
    dispatch(0);
  }

  private boolean mustCompact() {
    return guard.streamCount() >= streamsAfterCompaction + COMPACT_NOW;
  }

  private void dispatch(int taken) throws MalformedException {
    for (SocketEvent event = nextEvent(); event != null; event = nextEvent()) {
      switch (event) {
        case SocketEvent.SendPacket send -> transmit(send.packet(), taken);
        case SocketEvent.Lifecycle.End delivered -> {
          undelivered -= (int) delivered.id().value();
          listener.onDelivered((int) (delivered.id().value() >>> Integer.SIZE));
        }
        case SocketEvent.IncomingStreamsReset reset -> {
          if (reset.streams().isEmpty()) {
            throw new MalformedException("the remote peer reset all SCTP streams at once");
          }
          for (StreamId stream : reset.streams()) {
            resetsSinceCompaction++;
            listener.onIncomingReset(stream.value());
          }
        }
        case SocketEvent.StreamsResetPerformed reset -> {
          requestedResets -= reset.streams().size();
          resetsSinceCompaction += reset.streams().size();
          reset.streams().forEach(stream -> listener.onOutgoingReset(stream.value()));
        }
        case SocketEvent.StreamsResetFailed failed ->
            throw new MalformedException("the remote peer refused to reset an SCTP stream");
        case SocketEvent.Connected established -> onConnected();
        case SocketEvent.Closed closed -> listener.onClosed();
        case SocketEvent.Aborted aborted -> {
          if (aborted.kind() != ErrorKind.PEER_REPORTED) {
            throw new MalformedException("SCTP failed: " + aborted.message());
          }
          listener.onClosed();
        }
        default -> {}
      }
    }
  }

  private void transmit(byte[] packet, int taken) {
    guard.adjust(packet, taken, listener.backlog());
    listener.transmit(packet);
  }

  /** Checks the outcome of the handshake, because the library's state cookie can be forged. */
  private void onConnected() throws MalformedException {
    if (connected) {
      throw new MalformedException("the remote peer restarted the SCTP association");
    }
    NegotiatedCapabilities agreed = socket.capabilities().orElse(null);
    if (agreed == null || agreed.messageInterleaving()) {
      throw new MalformedException("the SCTP handshake has an outcome that was not offered");
    }
    connected = true;
    guard.onConnected();
    listener.onConnected(
        Math.min(agreed.maximumIncomingStreams(), agreed.maximumOutgoingStreams()));
  }

  private void compactIfDue() {
    boolean worthwhile =
        resetsSinceCompaction >= COMPACT_WHEN_IDLE && guard.streamCount() > SctpGuard.FREE_STREAMS;
    boolean due = (worthwhile && guard.isIdle()) || (connected && mustCompact());
    if (!due || undelivered > 0 || !socket.handoverReadiness().isReady()) {
      return;
    }
    SuspendedAssociation state;
    try {
      state = withoutResetStreams(socket.handoverStateAndClose());
    } catch (SuspendException e) {
      throw new IllegalStateException("SCTP was ready for a handover, but refused it", e);
    }
    socket = new Socket("webrtc", OPTIONS, random);
    socket.advanceTime(now);
    socket.restoreFromState(state);
    var unused = socket.pollEvent(); // reports that the new socket is connected
    guard.clearStreams();
    state.transmission().streams().forEach(stream -> guard.addStream(stream.id()));
    state.receive().orderedStreams().forEach(stream -> guard.addStream(stream.id()));
    streamsAfterCompaction = guard.streamCount();
    resetsSinceCompaction = 0;
  }

  /** Removes the streams whose sequence number is 0, which is also the state of an unused one. */
  private static SuspendedAssociation withoutResetStreams(SuspendedAssociation state) {
    SuspendedAssociation.Transmission tx = state.transmission();
    SuspendedAssociation.Receive rx = state.receive();
    return new SuspendedAssociation(
        state.socketState(),
        state.myVerificationTag(),
        state.myInitialTsn(),
        state.peerVerificationTag(),
        state.peerInitialTsn(),
        state.tieTag(),
        state.capabilities(),
        new SuspendedAssociation.Transmission(
            tx.nextTsn(),
            tx.nextResetReqSn(),
            tx.cwnd(),
            tx.advertisedReceiverWindow(),
            tx.ssthresh(),
            tx.partialBytesAcked(),
            tx.streams().stream().filter(stream -> stream.nextSsn() != 0).toList()),
        new SuspendedAssociation.Receive(
            rx.seenPacket(),
            rx.lastCumulativeAckedTsn(),
            rx.lastAssembledTsn(),
            rx.lastCompletedDeferredResetReqSn(),
            rx.lastCompletedResetReqSn(),
            rx.orderedStreams().stream().filter(stream -> stream.nextSsn() != 0).toList(),
            List.of()));
  }

  private @Nullable Message nextMessage() {
    return socket.nextMessage().orElse(null);
  }

  private @Nullable SocketEvent nextEvent() {
    return socket.pollEvent().orElse(null);
  }
}
