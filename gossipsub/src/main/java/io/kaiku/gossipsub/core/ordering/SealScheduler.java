package io.kaiku.gossipsub.core.ordering;

import java.util.Comparator;
import java.util.NavigableSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Decides when the open batches of a publisher's streams are sealed. Not thread-safe.
 *
 * <p>Each batch costs a signature and a step of every router on its way, so a batch stays open
 * while there is back-pressure of one of these kinds:
 *
 * <ul>
 *   <li>The router has not dispatched an earlier batch of the stream, as when a link is full.
 *   <li>An earlier batch has no result, and the latest was sealed less than a millisecond ago. That
 *       time is halved after a single event, and tripled in a flood. This does not count while
 *       results are deferred on purpose, if they would otherwise take less than that.
 *   <li>All streams together have used up their rate of batches, and take turns. The rate is
 *       restored whenever every batch has its result, so it does not limit a peer whose callers all
 *       wait.
 * </ul>
 *
 * <p>The caller seals a full batch without asking.
 *
 * @param <T> what the caller needs in order to seal a batch
 */
public final class SealScheduler<T> {
  /** The result of {@link #waitNanos} if only a further input can make a batch due. */
  public static final long NEVER = Long.MAX_VALUE;

  private static final long LINGER_NANOS = 1_000_000;

  /** The linger after a batch of one event, which shows that waiting longer would gain nothing. */
  private static final long SHORT_LINGER_NANOS = 500_000;

  /** The linger after a batch of a flood, in which fuller batches save more than they delay. */
  private static final long FLOOD_LINGER_NANOS = 3_000_000;

  private static final int FLOOD_EVENTS = 128;
  private static final long NEAR_MEMORY_NANOS = 10_000_000_000L;

  /** The shared rate, as the time that each batch takes of it. */
  private static final long INTERVAL_NANOS = 200_000;

  /** How far a burst may run ahead of the rate. */
  private static final long BURST_NANOS = 64 * INTERVAL_NANOS;

  /** The streams whose open batch waits only for its time and its turn. */
  private final NavigableSet<Slot<T>> waiting =
      new TreeSet<>(
          Comparator.<Slot<T>>comparingLong(slot -> slot.dueNanos)
              .thenComparingLong(slot -> slot.turn));

  private long lastTurn;
  private boolean areResultsDeferred;

  /** The batches that are being sealed or have no result. */
  private long unfinished;

  /** The time up to which the shared rate has been used. */
  private long usedUntilNanos = Long.MIN_VALUE;

  /** The state of one stream. The scheduler refers to it only while a batch is open. */
  public static final class Slot<T> {
    private final T owner;
    private boolean open;
    private boolean sealing;
    private boolean sealsAtOnce;
    private int undispatched;
    private int unfinished;
    private long openedNanos;
    private long sealedNanos;
    private long lingerNanos;
    private long dueNanos;
    private long turn;

    /** Until when the subscribers count as near, because a result has come within a millisecond. */
    private long nearUntilNanos = Long.MIN_VALUE;

    public Slot(T owner) {
      this.owner = owner;
    }

    /** Returns whether every sealed batch has its result. */
    public boolean isIdle() {
      return unfinished == 0;
    }
  }

  /** Sets whether a missing result is due to sparse acknowledgements, and not to back-pressure. */
  public void setResultsDeferred(boolean areDeferred) {
    areResultsDeferred = areDeferred;
  }

  /** Records the first event of a batch, and returns whether the caller must seal it now. */
  public boolean onOpened(Slot<T> slot, long nowNanos) {
    waiting.remove(slot);
    slot.open = true;
    slot.openedNanos = nowNanos;
    slot.turn = ++lastTurn;
    schedule(slot);
    slot.sealsAtOnce = !waiting.isEmpty() && waiting.first().equals(slot) && poll(nowNanos) != null;
    return slot.sealsAtOnce;
  }

  /** Records that a batch has been sealed, whether it was due or not. */
  public void onSealed(Slot<T> slot, int events, long nowNanos) {
    slot.lingerNanos =
        events == 1
            ? SHORT_LINGER_NANOS
            : events < FLOOD_EVENTS ? LINGER_NANOS : FLOOD_LINGER_NANOS;
    waiting.remove(slot);
    slot.open = false;
    slot.sealedNanos = nowNanos;
    slot.undispatched++;
    slot.unfinished++;
    unfinished += slot.sealing ? 0 : 1;
    slot.sealing = false;
    if (slot.sealsAtOnce) {
      // Otherwise a caller that signs more slowly than the rate would never begin to batch.
      usedUntilNanos +=
          Math.clamp(2 * (nowNanos - slot.openedNanos) - INTERVAL_NANOS, 0, BURST_NANOS / 4);
    }
  }

  /** Records that a batch has left the router's queue. It precedes each {@link #onFinished}. */
  public void onDispatched(Slot<T> slot) {
    slot.undispatched--;
    schedule(slot);
  }

  /** Records the result of a batch, and returns whether it can shorten {@link #waitNanos}. */
  public boolean onFinished(Slot<T> slot, long nowNanos) {
    if (--slot.unfinished == 0 && nowNanos - slot.sealedNanos < LINGER_NANOS) {
      slot.nearUntilNanos = nowNanos + NEAR_MEMORY_NANOS;
    }
    if (--unfinished == 0) {
      usedUntilNanos = Long.MIN_VALUE;
    }
    long dueBefore = slot.dueNanos;
    schedule(slot);
    return unfinished == 0 || (slot.dueNanos < dueBefore && waiting.first().equals(slot));
  }

  /** Returns the owner of a batch that the caller must seal now, or null. */
  public @Nullable T poll(long nowNanos) {
    if (waitNanos(nowNanos) > 0) {
      return null;
    }
    usedUntilNanos = Math.max(usedUntilNanos, nowNanos) + INTERVAL_NANOS;
    Slot<T> slot = waiting.removeFirst();
    slot.open = false;
    slot.sealing = true;
    unfinished++;
    return slot.owner;
  }

  /**
   * Returns the time after which {@link #poll} may have a batch: at most a millisecond, or {@link
   * #NEVER}.
   */
  public long waitNanos(long nowNanos) {
    if (waiting.isEmpty()) {
      return NEVER;
    }
    // Batches that are sealed together share their thread hops, writes and acknowledgements.
    return usedUntilNanos > nowNanos + BURST_NANOS
        ? LINGER_NANOS
        : Math.clamp(waiting.first().dueNanos - nowNanos, 0, LINGER_NANOS);
  }

  private void schedule(Slot<T> slot) {
    if (slot.open && slot.undispatched == 0) {
      waiting.remove(slot);
      slot.dueNanos =
          slot.isIdle() || (areResultsDeferred && slot.openedNanos < slot.nearUntilNanos)
              ? slot.openedNanos
              : Math.max(slot.openedNanos, slot.sealedNanos + slot.lingerNanos);
      waiting.add(slot);
    }
  }
}
