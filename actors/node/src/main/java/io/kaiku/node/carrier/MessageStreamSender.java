package io.kaiku.node.carrier;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.netty.connection.MuxedConnection;
import io.kaiku.node.carrier.LinkCodec.Frame;
import io.kaiku.node.carrier.PeerSendQueue.Pace;
import io.kaiku.node.carrier.core.AckTracker;
import io.kaiku.node.carrier.core.LinkWindow;
import io.kaiku.node.carrier.core.StreamRecovery;
import io.kaiku.node.carrier.core.StreamRecovery.Action;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.CarrierEvent;
import io.kaiku.node.protocol.CarrierEvent.Cause;
import io.kaiku.node.protocol.Tools;
import io.kaiku.wire.yamux.ReceiveBudget;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Sends the messages of a {@link LinkCarrier} to one peer. It holds the peer's send queue, and the
 * substream that drains the queue. It performs the actions that its {@link StreamRecovery} decides
 * on.
 *
 * <p>Methods are called in the actor unless noted otherwise. The event loop of the connection
 * writes the frames. It shares the queue, the volatile fields and the {@link AckTracker} with the
 * actor; the tracker is guarded by its own monitor.
 */
final class MessageStreamSender {

  /** The empty message, which requests an acknowledgement of all earlier messages. */
  private static final Bytes ACK_REQUEST = Varint.delimited(Bytes.EMPTY);

  /** How long a near peer may acknowledge nothing before it counts as stalled. */
  private static final long STALL_MS = 1_000;

  /**
   * The end of an outbound substream. {@code resetInbound} resets the inbound substreams that the
   * peer had open at that moment.
   */
  private record Ending(Connection connection, End end, Runnable resetInbound) {}

  final PeerId peer;
  final String protocol;
  final PeerSendQueue queue;

  /** Whether a task that calls {@link #wake} is pending on the event loop. */
  volatile boolean wakePending;

  private final LinkCarrier<?> carrier;
  private final Carrier.Host<?> host;
  private final Tools tools;
  private final StreamRecovery<Frame> recovery = new StreamRecovery<>();
  private final DuplicatePeerIdDetector duplicates = new DuplicatePeerIdDetector();
  private volatile @Nullable Substream substream;
  private @Nullable Ending lastEnding;
  private Runnable resetStaleInbound = () -> {};
  private boolean pinged;
  private volatile @Nullable ReceiveBudget memory;
  private volatile @Nullable FrameWriter writer;

  /**
   * The acknowledgement state of the substream. Null while no substream is open, or if its protocol
   * has no acknowledgements.
   */
  private volatile @Nullable AckTracker<Frame> acks;

  /**
   * Whether the stream is moving from a relayed to a direct connection. Queued frames are held back
   * until the new substream is open.
   */
  private volatile boolean migrating;

  /** Whether the event loop has taken a frame from the queue and not yet recorded it as sent. */
  private volatile boolean polling;

  /** Whether a timer is about to request an acknowledgement; see {@link SparseAcks}. */
  private volatile boolean isDeferring;

  /** Whether the substream is being flushed or closed, so that no request is put off. */
  private volatile boolean isFinishing;

  /** What the peer has stated in its acknowledgements on the current substream. */
  private volatile boolean acceptsCompressed;

  MessageStreamSender(LinkCarrier<?> carrier, PeerId peer, String protocol) {
    this.carrier = carrier;
    this.host = carrier.host();
    this.tools = host.context().tools();
    this.peer = peer;
    this.protocol = protocol;
    this.queue =
        new PeerSendQueue(
            carrier.config().maxQueueBytes(),
            carrier.config().maxQueueFrames(),
            (frame, cause) -> carrier.onDropped(peer, frame, cause),
            this::releaseMemory);
  }

  // Handlers of connection and substream events.

  void start() {
    perform(recovery.start());
  }

  /** Stops sending to the peer and drops the queued frames. The connection may stay open. */
  void close() {
    recovery.close();
    resetSubstream();
    queue.clear(Cause.DISCONNECTED);
    abandonAcks();
  }

  void onConnectionAdded() {
    perform(recovery.onConnectionAdded(isDirectAvailable()));
  }

  void onPeerActive() {
    perform(recovery.onPeerActive());
  }

  void onInboundOpened(Connection connection) {
    duplicates
        .substreamOpened(connection, nowMs())
        .ifPresent(
            other ->
                warnOfDuplicate(
                    peer,
                    "two processes are using the same key, at "
                        + connection.remoteAddress()
                        + " and "
                        + other.remoteAddress()));
    perform(recovery.onInboundOpened());
  }

  /**
   * Handles the result of opening a substream, on any thread. A substream that opens after the
   * {@link LinkCarrier} has stopped must be reset here, because the actor may no longer run tasks.
   */
  private void onOpenCompleted(int attempt, @Nullable Substream opened, @Nullable Throwable cause) {
    if (opened == null) {
      host.step(ifCurrent(attempt, () -> onOpenFailed(cause)));
      return;
    }
    carrier.track(opened);
    var unused =
        opened
            .closed()
            .thenAccept(
                end -> {
                  var ending =
                      new Ending(opened.connection(), end, carrier.inbound().resetterOf(peer));
                  host.step(ifCurrent(attempt, () -> onEnded(ending)));
                });
    host.step(() -> onOpened(attempt, opened));
  }

  private void onOpened(int attempt, Substream opened) {
    if (!isCurrent(attempt)) {
      opened.reset(ErrorCode.NO_ERROR);
      return;
    }
    tools.counters().count("link.opened");
    substream = opened;
    Connection connection = opened.connection();
    int window = 0;
    if (LinkCarrier.hasAcks(opened.protocol())) {
      window = StreamRecovery.windowBytes(connection.limited(), carrier.config().maxQueueBytes());

      if (memory == null && connection instanceof MuxedConnection muxed) {
        memory = muxed.memory();
      }
      var tracker =
          new AckTracker<Frame>(new LinkWindow(window, connection.limited() ? null : memory));
      acks = tracker;
      acceptsCompressed = false;
      opened.inbound().subscribe(new ChunkSubscriber(bytes -> onAcks(tracker, connection, bytes)));
    } else {
      opened.inbound().subscribe(ChunkSubscriber.expectingNothing(opened));
    }
    perform(recovery.onOpened(window, connection.relayed(), isDirectAvailable(), nowMs()));
  }

  private void onOpenFailed(@Nullable Throwable cause) {
    List<Action> actions = recovery.onOpenFailed(host.context().swarm().peer(peer).isPresent());
    if (!actions.isEmpty()) {
      tools.counters().count("link.open_failed");
      tools.log().note("link.open_failed", peer, () -> "cannot open a substream: " + cause);
    }
    perform(actions);
  }

  private void onEnded(Ending ending) {
    writer = null;
    lastEnding = ending;
    boolean connectionClosed = substream != null && substream.connection().isClosed();
    perform(recovery.onEnded(ending.end(), connectionClosed, nowMs()));
  }

  private void onProbed(Ending ending, boolean alive) {
    if (alive) {
      lastEnding =
          new Ending(ending.connection(), ending.end(), carrier.inbound().resetterOf(peer));
    }
    perform(recovery.onProbed(alive));
  }

  // Execution of the actions that StreamRecovery returns.

  private void perform(List<Action> actions) {
    int attempt = recovery.attempt();
    for (Action action : actions) {
      switch (action) {
        case OPEN -> open(attempt);
        case START_WRITING -> startWriting(Objects.requireNonNull(substream));
        case SCHEDULE_RETRY ->
            host.stepLater(
                recovery.retryDelayMs(),
                ifCurrent(attempt, () -> perform(recovery.onRetryTimer())));
        case PROBE -> probe(attempt, Objects.requireNonNull(lastEnding));
        case MIGRATE -> migrate();
        case RESET -> resetSubstream();
        case RETRANSMIT -> retransmit();
        case REPORT_RESUMED -> {
          queue.requeue(List.of(), 0, nowMs());
          host.rerouted(peer);
        }
        case BREAK -> breakLink(Objects.requireNonNull(lastEnding));
        case REPORT_UNREACHABLE -> tools.counters().count("link.given_up");
        case MARK_INBOUND -> resetStaleInbound = carrier.inbound().resetterOf(peer);
        case RESET_INBOUND -> {
          resetStaleInbound.run();
          resetStaleInbound = () -> {};
        }
        case REPORT_DOWN -> {
          queue.clear(Cause.DISCONNECTED);
          host.broken(peer);
        }
        case REPORT_UP -> host.mended(peer);
      }
    }
  }

  private void open(int attempt) {
    var unused =
        host.context()
            .swarm()
            .openConnected(peer, carrier.config().protocols())
            .whenComplete((opened, cause) -> onOpenCompleted(attempt, opened, cause));
  }

  private void startWriting(Substream opened) {
    FrameWriter started = new FrameWriter(opened.outbound(), this::poll);
    isFinishing = false;
    writer = started;
    started.start(carrier.codec().preamble(opened.protocol()));
  }

  private void probe(int attempt, Ending ending) {
    var unused =
        ending
            .connection()
            .ping()
            .whenComplete(
                (roundTrip, failure) ->
                    host.step(ifCurrent(attempt, () -> onProbed(ending, failure == null))));
  }

  private void migrate() {
    migrating = true;
    finish();
    host.stepLater(LinkCarrier.CLOSE_TIMEOUT_MS, () -> perform(recovery.onMigrationTimer()));
  }

  private void retransmit() {
    tools.counters().count(migrating ? "link.moved" : "link.resumed");
    List<Frame> frames =
        recovery.framesToResend(
            withAcks(AckTracker::retained, List.of()),
            frame -> frame.framed().size(),
            frame -> carrier.onDropped(peer, frame, Cause.OVERFLOW));
    long borrowedBytes = withAcks(AckTracker::closeWindow, 0L);
    acks = null;
    migrating = false;
    queue.requeue(frames, borrowedBytes, nowMs());
  }

  private void releaseMemory(long bytes) {
    ReceiveBudget budget = memory;
    if (budget != null) {
      budget.release(bytes);
    }
  }

  private void breakLink(Ending ending) {
    tools.counters().count("link.broken");
    if (duplicates.substreamEnded(ending.end(), nowMs())) {
      warnOfDuplicate(
          host.context().localPeer(),
          "another process is using the key of this peer and is also connected to " + peer);
    }
    abandonAcks();
    lastEnding = null;
    resetStaleInbound = ending.resetInbound();
  }

  /**
   * Reports unacknowledged messages with the outcome {@code Written} (sent, delivery unknown),
   * because no acknowledgement can arrive any more.
   */
  void abandonAcks() {
    List<Object> keys = withAcks(AckTracker::abandon, List.of());
    releaseMemory(withAcks(AckTracker::closeWindow, 0L));
    acks = null;
    carrier.report(peer, keys.stream().map(CarrierEvent.Written::new).toList());
  }

  /** Requests the acknowledgement that has been put off, and all later ones at once. */
  void stopDeferring() {
    isFinishing = true;
    if (isDeferring) {
      wake();
    }
  }

  /** Closes the substream for writing once the queue is empty. */
  void finish() {
    isFinishing = true;
    FrameWriter current = writer;
    if (current != null) {
      current.finish();
    }
  }

  private void resetSubstream() {
    if (substream != null) {
      substream.reset(ErrorCode.NO_ERROR);
    }
  }

  private void warnOfDuplicate(PeerId duplicated, String evidence) {
    tools.counters().count("link.duplicate_key");
    String text =
        "duplicate PeerId "
            + duplicated
            + ": "
            + evidence
            + ". Events are lost while both run; give each process its own key file and data"
            + " directory";
    tools.log().warn("link.duplicate_key", duplicated, () -> text);
  }

  // Methods that write to the substream, on the connection's event loop.

  /** Returns the event loop that writes, or null while no substream is open. */
  @Nullable Executor eventLoop() {
    Substream current = substream;
    return writer == null || current == null ? null : current.connection().loop();
  }

  /** Writes queued frames as far as the substream has demand. Thread-safe. */
  void wake() {
    FrameWriter current = writer;
    if (current != null) {
      current.wake();
    }
  }

  private @Nullable Bytes poll() {
    polling = true;
    try {
      AckTracker<Frame> tracker = acks;
      return tracker == null ? pollWithoutAcks(nowMs()) : pollWithAcks(tracker, nowMs());
    } finally {
      polling = false;
    }
  }

  private @Nullable Bytes pollWithoutAcks(long nowMs) {
    PeerSendQueue.Entry next = migrating ? null : queue.poll(nowMs);
    if (next == null) {
      return null;
    }
    Frame frame = next.frame;
    if (frame.confirmed() && frame.key() != null) {
      carrier.report(peer, List.of(new CarrierEvent.Written(frame.key())));
    }
    return next.write(false);
  }

  private @Nullable Bytes pollWithAcks(AckTracker<Frame> tracker, long nowMs) {
    PeerSendQueue.Entry next;
    synchronized (tracker) {
      if (tracker.pollRequest(false, nowMs)) {
        return ACK_REQUEST;
      }
      boolean mayWrite = !migrating && tracker.makeRoom();
      next = mayWrite ? queue.poll(nowMs) : null;
      if (next == null) {
        return !(mayWrite && deferRequest(tracker, nowMs)) && tracker.pollRequest(true, nowMs)
            ? ACK_REQUEST
            : null;
      }
      Frame frame = next.frame;
      if (!(carrier.codec() instanceof SparseAcks sparse && sparse.isExpendable(frame))) {
        tracker.onSent(frame, frame.framed().size(), frame.confirmed() ? frame.key() : null);
      }
    }
    return next.write(acceptsCompressed);
  }

  /** Returns whether a timer will request the acknowledgement. A circuit can end at any byte. */
  private boolean deferRequest(AckTracker<Frame> tracker, long nowMs) {
    long delayMs =
        !isFinishing && carrier.codec() instanceof SparseAcks sparse && !isLimited()
            ? tracker.deferralMs(sparse.ackIntervalMs(), nowMs)
            : 0;
    if (delayMs > 0 && !isDeferring) {
      isDeferring = true;
      host.stepLater(
          delayMs,
          () -> {
            isDeferring = false;
            wake();
          });
    }
    return delayMs > 0;
  }

  /** Handles bytes from the peer, each of which is the response to one {@link #ACK_REQUEST}. */
  private void onAcks(AckTracker<Frame> tracker, Connection connection, Bytes bytes) {
    if (tracker == acks) {
      acceptsCompressed = (bytes.at(0) & LinkCompression.ACCEPTED) != 0;
    }
    List<Object> keys;
    synchronized (tracker) {
      keys = tracker.onResponses(bytes.size(), nowMs());
    }
    List<CarrierEvent> events = new ArrayList<>(keys.size());
    keys.forEach(key -> events.add(new CarrierEvent.Received(key)));
    wake(); // first, so that the protocol finds room in the queue
    LoopAffinity.pass(carrier.codec(), connection, 0, () -> carrier.report(peer, events));
  }

  // Methods that report whether the remote peer keeps up with the messages sent to it.

  /**
   * Returns whether unacknowledged frames are retained, so that sending can continue on a new
   * connection without losing any.
   */
  boolean isResumable() {
    return recovery.isResumable();
  }

  /** Returns whether frames are unsent or unacknowledged, and the peer is still making progress. */
  boolean isFlushing(long nowMs) {

    boolean pending =
        !queue.isEmpty()
            || polling
            || withAcks(AckTracker::hasUnrequested, false)
            || withAcks(AckTracker::isWaiting, false);
    return pending && !recovery.isIdle() && !isStalled(nowMs) && pace(nowMs) != Pace.STUCK;
  }

  /**
   * Returns whether the peer is disconnected, stalled or losing messages. A peer that is catching
   * up with a burst is not slow.
   */
  boolean isSlow(long nowMs) {
    return recovery.isSuspended()
        || queue.hasRecentlyOverflowed(nowMs)
        || (acks == null ? queue.headAgeMs(nowMs) > STALL_MS : isStalled(nowMs));
  }

  /** Returns how well the peer keeps up with the queue. */
  Pace pace(long nowMs) {
    Pace pace = queue.pace(nowMs);
    if (pace == Pace.READY || (pace != Pace.STUCK && silenceMs(nowMs) <= STALL_MS)) {
      return pace;
    }
    // A publisher does not wait for a stuck peer, and a flood would then overrun its cache.
    return mayBeInSlowStart(nowMs) ? Pace.SLOW : Pace.STUCK;
  }

  private boolean isStalled(long nowMs) {
    return silenceMs(nowMs) > STALL_MS && !mayBeInSlowStart(nowMs);
  }

  private boolean mayBeInSlowStart(long nowMs) {
    return withAcks(tracker -> tracker.mayBeInSlowStart(STALL_MS, nowMs), false);
  }

  boolean isLimited() {
    return substream != null && substream.connection().limited();
  }

  /** Returns the round-trip time of the connection, or 0 until it has been measured. */
  long roundTripMs() {
    if (substream == null) {
      return 0;
    }
    long nanos = substream.connection().stats().rttNanos();
    if (nanos < 0 && !pinged) {
      pinged = true;
      var unused = substream.connection().ping();
    }
    return nanos < 0 ? 0 : 1 + nanos / 1_000_000;
  }

  /**
   * Returns the acknowledgement timeout for a message sent now, or 0 if earlier messages have
   * already waited longer than that.
   */
  long ackTimeoutMs(long minMs, long nowMs) {
    long timeoutMs = Math.max(minMs, AckTracker.MAX_TIMEOUT_MS);
    long waitedMs = queue.headAgeMs(nowMs);
    AckTracker<Frame> tracker = acks;
    if (tracker != null) {
      synchronized (tracker) {
        timeoutMs = tracker.timeoutMs(minMs);
        waitedMs = Math.max(waitedMs, tracker.oldestRequestAgeMs(nowMs));
      }
    }
    return waitedMs > timeoutMs ? 0 : timeoutMs;
  }

  private long silenceMs(long nowMs) {
    return withAcks(tracker -> tracker.silenceMs(nowMs), 0L);
  }

  private <R> R withAcks(Function<AckTracker<Frame>, R> function, R withoutAcks) {
    AckTracker<Frame> tracker = acks;
    if (tracker == null) {
      return withoutAcks;
    }
    synchronized (tracker) {
      return function.apply(tracker);
    }
  }

  private boolean isDirectAvailable() {
    return host.context()
        .swarm()
        .peer(peer)
        .filter(state -> !state.connections().getFirst().relayed())
        .isPresent();
  }

  private boolean isCurrent(int attempt) {
    return !carrier.isStopped() && recovery.isCurrent(attempt);
  }

  private Runnable ifCurrent(int attempt, Runnable task) {
    return () -> {
      if (isCurrent(attempt)) {
        task.run();
      }
    };
  }

  private long nowMs() {
    return tools.clock().nowMs();
  }
}
