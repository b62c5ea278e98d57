package io.kaiku.node.carrier.core;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.kernel.net.End;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/**
 * The state machine that keeps an outbound substream open to one peer. It is notified of what
 * happens to the substream and returns the actions to perform, in order. Not thread-safe.
 *
 * <p>A substream that ends is handled in one of two ways:
 *
 * <ul>
 *   <li><b>Resume.</b> If the connection was lost or superseded and unacknowledged frames were
 *       retained, they are retransmitted on a new substream at once. The protocol sees no PeerDown.
 *       Migration from a relayed to a direct connection also ends with a resume.
 *   <li><b>Break.</b> Otherwise the peer may have discarded what it knew about us. The substream is
 *       reopened with exponential back-off, the protocol sees PeerDown and then PeerUp, and the
 *       peer's own substream is reset so that it sends its state again.
 * </ul>
 *
 * <p>The PeerDown after a break is delayed until the next attempt, because the peer may simply be
 * disconnecting, in which case its last messages should still be delivered.
 *
 * <p>Each attempt has a number. The caller must drop the results and timers of an attempt that is
 * no longer {@linkplain #isCurrent current}.
 *
 * @param <F> the frame type
 */
public final class StreamRecovery<F> {

  /** An effect for the caller to perform. */
  public enum Action {
    /** Open a substream, and report the result to {@code onOpened} or {@code onOpenFailed}. */
    OPEN,
    /** Start writing queued frames to the new substream. */
    START_WRITING,
    /** Call {@code onRetryTimer} after {@code retryDelayMs}. */
    SCHEDULE_RETRY,
    /**
     * Ping the connection of the ended substream, and report to {@code onProbed} whether it is
     * still alive.
     */
    PROBE,
    /**
     * Start moving from a relayed to a direct connection: close the substream after the frames
     * already written, and start the timer that calls {@code onMigrationTimer}.
     */
    MIGRATE,
    /** Reset the substream. */
    RESET,
    /**
     * Put the unacknowledged frames that {@code framesToResend} selects at the head of the send
     * queue.
     */
    RETRANSMIT,
    /**
     * Restart the time to live of queued frames, and notify the protocol that sending continues on
     * a new substream.
     */
    REPORT_RESUMED,
    /**
     * Stop waiting for acknowledgements. Also remember which inbound substreams the remote peer had
     * open when the outbound substream ended, so that a later {@link #RESET_INBOUND} resets only
     * those.
     */
    BREAK,
    /** Record that so many attempts have failed that the peer counts as unreachable. */
    REPORT_UNREACHABLE,
    /**
     * Remember which inbound substreams the remote peer has open now, so that a later {@link
     * #RESET_INBOUND} resets only those.
     */
    MARK_INBOUND,
    /**
     * Reset the inbound substreams that {@link #BREAK} or {@link #MARK_INBOUND} has remembered, so
     * that the remote peer opens a new one and sends its protocol state again.
     */
    RESET_INBOUND,
    /** Drop queued frames, and report PeerDown unless the peer is already down. */
    REPORT_DOWN,
    /** Report PeerUp if the peer is down. */
    REPORT_UP
  }

  /**
   * The number of consecutive failures beyond which the peer is reported as down. Retries continue
   * afterwards.
   */
  private static final int MAX_FAILURES = 6;

  private static final Backoff BACKOFF = new Backoff(100, 5_000);

  /**
   * The minimum lifetime of a substream that counts as stable. When a stable substream ends, the
   * retry back-off starts again from its minimum.
   */
  private static final long STABLE_MS = 10_000;

  /**
   * The retransmission window on a limited relay connection. It is a quarter of a relay's default
   * data limit, so that most frames are acknowledged before the relay closes the circuit.
   */
  private static final int LIMITED_WINDOW_BYTES = 32 << 10;

  private int attempt;
  private int failures;
  private long openedAtMs;
  private int windowBytes;

  /**
   * Whether the peer is disconnected or counts as unreachable. In that state, any activity of the
   * peer starts a new attempt at once.
   */
  private boolean idle = true;

  private boolean openOnRelay;
  private boolean migrating;
  private boolean resuming;
  private boolean downPending;
  private boolean resetInboundOnOpen;

  /**
   * A frame that is larger than the retransmission window and was unacknowledged when the previous
   * substream ended.
   */
  private @Nullable F oversized;

  /**
   * Returns how many unacknowledged bytes are retained for retransmission on a substream with
   * acknowledgements. A {@link LinkWindow} grows from this size.
   */
  public static int windowBytes(boolean limited, int maxQueueBytes) {
    return limited ? LIMITED_WINDOW_BYTES : Math.ceilDiv(maxQueueBytes, 2);
  }

  /** Starts the first attempt to open a substream. */
  public List<Action> start() {
    return open(new ArrayList<>());
  }

  /** Stops the recovery for good. The results and timers of all attempts are ignored afterwards. */
  public void close() {
    idle = false;
    attempt++;
  }

  /**
   * Handles a substream that has opened.
   *
   * @param window the retransmission window in bytes, or 0 if frames are not retained
   * @param relayed whether the substream is on a relayed connection
   * @param directAvailable whether the preferred connection to the peer is direct
   */
  public List<Action> onOpened(int window, boolean relayed, boolean directAvailable, long nowMs) {
    List<Action> actions = new ArrayList<>();
    windowBytes = window;
    openOnRelay = relayed;
    openedAtMs = nowMs;
    if (resetInboundOnOpen) {
      resetInboundOnOpen = false;
      actions.add(Action.RESET_INBOUND);
    }
    actions.add(Action.REPORT_UP);
    if (resuming) {
      resuming = false;
      actions.add(Action.REPORT_RESUMED);
    }
    actions.add(Action.START_WRITING);
    return migrateIf(directAvailable, actions);
  }

  /**
   * Handles a failure to open the outbound substream.
   *
   * @param connected whether there is any connection to the peer
   * @return the actions that schedule a retry, or none if frames await retransmission and the peer
   *     must first reconnect
   */
  public List<Action> onOpenFailed(boolean connected) {
    if (resuming && !connected) {
      idle = true;
      return List.of();
    }
    return retry(new ArrayList<>());
  }

  /**
   * Handles the end of the substream.
   *
   * @param connectionClosed whether its connection has closed, which resets the back-off
   */
  public List<Action> onEnded(End end, boolean connectionClosed, long nowMs) {
    openOnRelay = false;
    if (connectionClosed || nowMs - openedAtMs >= STABLE_MS) {
      failures = 0;
    }
    if (migrating) {
      return resume();
    }
    if (!isResumable()
        || (end.by() != End.By.NETWORK && !end.code().equals(ErrorCode.SUPPLANTED))) {
      return breakLink();
    }
    // A remote peer sends the error code SUPPLANTED both when it closes a redundant connection and
    // when it resets only the substream, in favour of another process with our PeerId. A ping
    // distinguishes these cases; connectionClosed does not, because the socket closes later than
    // the substream.
    return end.by() == End.By.PEER ? List.of(Action.PROBE) : resume();
  }

  /**
   * Handles the outcome of pinging the connection of the ended substream. If the connection is
   * dead, unacknowledged frames are retransmitted on a new substream at once. If it is alive, the
   * remote peer has reset only the substream, which is reopened with back-off.
   */
  public List<Action> onProbed(boolean connectionAlive) {
    return connectionAlive ? breakLink() : resume();
  }

  /** Starts the next attempt to open a substream, after the back-off delay has elapsed. */
  public List<Action> onRetryTimer() {
    return open(reportPendingDown(new ArrayList<>()));
  }

  /**
   * Resets the relayed substream if it has not ended in time during a migration to a direct
   * connection. The timeout is needed because js-libp2p does not close a stream after reading it to
   * its end.
   */
  public List<Action> onMigrationTimer() {
    return migrating ? List.of(Action.RESET) : List.of();
  }

  /** Handles an additional connection to the peer. */
  public List<Action> onConnectionAdded(boolean directAvailable) {
    return resuming ? onPeerActive() : migrateIf(directAvailable, new ArrayList<>());
  }

  /**
   * Handles a new substream from the remote peer, before its first message. A pending PeerDown must
   * precede that message: the peer sends its protocol state only once per substream, and a later
   * PeerDown would erase it.
   */
  public List<Action> onInboundOpened() {
    return openIfIdle(reportPendingDown(new ArrayList<>()));
  }

  /**
   * Handles activity of the remote peer, which suggests that it accepts substreams again. If it
   * counted as disconnected or unreachable, a new substream is opened at once.
   */
  public List<Action> onPeerActive() {
    return openIfIdle(new ArrayList<>());
  }

  /**
   * Selects the frames to retransmit, in their original order. A frame that exceeds the window may
   * also exceed the data limit of a relay and break every circuit, so it is dropped once it has
   * been unacknowledged on two substreams in a row.
   */
  public List<F> framesToResend(
      List<F> unacknowledged, ToIntFunction<F> size, Consumer<F> dropped) {
    List<F> frames = new ArrayList<>(unacknowledged);
    if (oversized != null && frames.remove(oversized)) {
      dropped.accept(oversized);
    }
    oversized =
        frames.stream().filter(one -> size.applyAsInt(one) > windowBytes).findFirst().orElse(null);
    return frames;
  }

  /** Returns the sequence number of the current attempt to open a substream. */
  public int attempt() {
    return attempt;
  }

  /**
   * Returns whether the given attempt to open a substream is still the current one. The results and
   * timers of other attempts must be ignored.
   */
  public boolean isCurrent(int number) {
    return number == attempt;
  }

  /** Returns the back-off delay before the next attempt to open a substream. */
  public long retryDelayMs() {
    return isUnreachable() ? BACKOFF.maxMs() : BACKOFF.delayMs(failures - 1);
  }

  /**
   * Returns whether the latest substream retains unacknowledged frames, so that they can be
   * retransmitted on a new one.
   */
  public boolean isResumable() {
    return windowBytes > 0;
  }

  /** Returns whether no substream is expected soon: the peer is disconnected or unreachable. */
  public boolean isIdle() {
    return idle;
  }

  /** Returns whether frames wait for retransmission, but no substream can be opened. */
  public boolean isSuspended() {
    return resuming && idle;
  }

  private boolean isUnreachable() {
    return failures > MAX_FAILURES;
  }

  private List<Action> open(List<Action> actions) {
    idle = false;
    attempt++;
    actions.add(Action.OPEN);
    return actions;
  }

  private List<Action> openIfIdle(List<Action> actions) {
    if (!idle) {
      return actions;
    }
    failures = 0;
    return open(actions);
  }

  private List<Action> migrateIf(boolean directAvailable, List<Action> actions) {
    if (openOnRelay && directAvailable && !migrating) {
      migrating = true;
      actions.add(Action.MIGRATE);
    }
    return actions;
  }

  private List<Action> resume() {
    migrating = false;
    resuming = true;
    return open(new ArrayList<>(List.of(Action.RETRANSMIT)));
  }

  private List<Action> breakLink() {
    downPending = true;
    return retry(new ArrayList<>(List.of(Action.BREAK)));
  }

  private List<Action> retry(List<Action> actions) {
    attempt++;
    failures++;
    idle = isUnreachable();
    if (failures == MAX_FAILURES + 1) {
      actions.add(Action.REPORT_UNREACHABLE);
    }
    if (isUnreachable() && downPending) {
      reportPendingDown(actions);
    } else if (isUnreachable()) {
      // The remote peer refuses our outbound substream, but may keep writing on the substream that
      // it opened. That one is reset once ours opens again, so that the peer resends its state.
      resetInboundOnOpen = true;
      actions.add(Action.MARK_INBOUND);
      actions.add(Action.REPORT_DOWN);
    }
    actions.add(Action.SCHEDULE_RETRY);
    return actions;
  }

  private List<Action> reportPendingDown(List<Action> actions) {
    if (downPending) {
      downPending = false;
      actions.add(Action.RESET_INBOUND);
      actions.add(Action.REPORT_DOWN);
    }
    return actions;
  }
}
