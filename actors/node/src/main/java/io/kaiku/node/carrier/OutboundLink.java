package io.kaiku.node.carrier;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.carrier.LinkCodec.Frame;
import io.kaiku.node.carrier.LinkQueue.Pace;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * The way to one peer: its queue, and the substream that empties it while there is one. Owned by
 * the actor.
 */
final class OutboundLink {

  /** Failures in a row after which the peer is reported down. Retries continue. */
  private static final int MAX_FAILURES = 6;

  private static final long FIRST_BACKOFF_MS = 100;
  private static final long MAX_BACKOFF_MS = 5_000;
  private static final long STABLE_MS = 10_000;
  private static final long SILENT_MS = 1_000;

  final PeerId peer;
  final String protocol;
  final LinkQueue queue;

  /** Whether the thread that writes is between taking a message and having said so. */
  volatile boolean taking;

  /** What the peer has to confirm; null where it cannot, or nothing is open. */
  volatile @Nullable AckTracker receipts;

  /**
   * How many bytes may be written and not confirmed, which are kept to be written again on another
   * connection; 0 where nothing is kept.
   */
  volatile int window;

  /** Whether its substream is being ended, for there is a better connection. */
  volatile boolean moving;

  /** Whether the next substream goes on where the last has stopped. */
  boolean resuming;

  /** What is larger than the window, and was not confirmed before the last substream ended. */
  @Nullable Frame suspect;

  /** Whether its loop is about to wake it. */
  volatile boolean due;

  /** Resets the peer's inbound substreams; not null while a PeerDown report is pending. */
  @Nullable Runnable dismissal;

  /**
   * Resets the inbound substreams that were open when the peer was reported down for refusing ours.
   * It runs when ours opens again; until then the peer may keep writing.
   */
  Runnable dismissalOnReopen = () -> {};

  final DuplicateKeyDetector duplicates = new DuplicateKeyDetector();

  private int attempt;
  private int failures;
  private long openedAtMs;
  private boolean idle = true;
  private boolean pinged;
  private @Nullable Substream substream;
  private volatile @Nullable FrameWriter writer;

  OutboundLink(PeerId peer, String protocol, LinkQueue queue) {
    this.peer = peer;
    this.protocol = protocol;
    this.queue = queue;
  }

  /** Begins an attempt; its number tells its results from those of earlier ones. */
  int begin() {
    idle = false;
    return ++attempt;
  }

  boolean isCurrent(int anAttempt) {
    return anAttempt == attempt;
  }

  void opened(Substream opened, Bytes preamble, FrameWriter.Source source, long nowMs) {
    openedAtMs = nowMs;
    substream = opened;
    writer = new FrameWriter(opened.outbound(), source);
    writer.start(preamble);
  }

  /** Whether it writes through a relay now. */
  boolean isRelayed() {
    return writer != null && substream != null && substream.connection().relayed();
  }

  /** Waits for a connection, as for a sign of life. */
  void park() {
    idle = true;
  }

  /** The thread that writes; null while nothing is open. */
  @Nullable Executor loop() {
    return writer == null || substream == null ? null : substream.connection().loop();
  }

  /** From any thread. */
  void wake() {
    FrameWriter open = writer;
    if (open != null) {
      open.wake();
    }
  }

  /** Whether something is still to be written or confirmed, and the peer takes it. */
  boolean isBusy(long nowMs) {
    AckTracker open = receipts;
    long silentMs = open == null ? 0 : open.silentMs(nowMs);
    boolean waits = !queue.isEmpty() || taking || (open != null && open.isWaiting());
    return !idle && waits && silentMs < SILENT_MS && queue.pace(nowMs) != Pace.STUCK;
  }

  /**
   * Returns whether the peer is disconnected, stalled or losing messages. One that works off a
   * burst is none of these.
   */
  boolean isSlow(long nowMs) {
    AckTracker open = receipts;
    return (resuming && idle)
        || queue.overflows(nowMs)
        || (open == null ? queue.waitedMs(nowMs) : open.silentMs(nowMs)) > SILENT_MS;
  }

  /** That of its connection, or 0 while it is being measured. */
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

  /** How the peer takes what is sent to it. */
  Pace pace(long nowMs) {
    AckTracker open = receipts;
    Pace pace = queue.pace(nowMs);
    return pace != Pace.READY && open != null && open.silentMs(nowMs) > SILENT_MS
        ? Pace.STUCK
        : pace;
  }

  /**
   * How long somebody should wait for the news that the peer has what is sent to it now, in
   * milliseconds; 0 while it lags behind.
   */
  long patienceMs(long minMs, long nowMs) {
    AckTracker open = receipts;
    long patienceMs =
        open == null ? Math.max(minMs, AckTracker.MAX_TIMEOUT_MS) : open.patienceMs(minMs);
    boolean late =
        queue.waitedMs(nowMs) > patienceMs || (open != null && open.waitedMs(nowMs) > patienceMs);
    return late ? 0 : patienceMs;
  }

  /** Writes what is queued and nothing more. */
  void finish() {
    if (writer != null) {
      writer.finish();
    }
  }

  /** Nothing is to be written any more, though the connection may live on. */
  void close() {
    begin();
    reset();
  }

  void reset() {
    if (substream != null) {
      substream.reset(ErrorCode.NO_ERROR);
    }
  }

  void ended(long nowMs) {
    writer = null;
    if (nowMs - openedAtMs >= STABLE_MS
        || (substream != null && substream.connection().isClosed())) {
      failures = 0;
    }
  }

  /** Records a failure and returns the delay before the next attempt, in milliseconds. */
  long failed() {
    failures++;
    idle = isUnreachable();
    return idle ? MAX_BACKOFF_MS : Math.min(MAX_BACKOFF_MS, FIRST_BACKOFF_MS << (failures - 1));
  }

  /** Returns whether so many attempts have failed that the peer counts as down. */
  boolean isUnreachable() {
    return failures > MAX_FAILURES;
  }

  /** Whether a sign of life should begin a new attempt. */
  boolean revives() {
    if (idle) {
      failures = 0;
    }
    return idle;
  }
}
