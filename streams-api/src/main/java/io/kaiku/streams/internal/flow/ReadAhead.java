package io.kaiku.streams.internal.flow;

import java.util.Objects;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * Asks a publisher for a few elements before anybody wants them, and hands them from its thread to
 * the one that takes them through a ring without a lock.
 */
final class ReadAhead<T> implements Flow.Subscriber<T> {
  /** An end without a failure. */
  static final Object COMPLETED = new Object();

  private final int ahead;
  private final Runnable arrived;
  private final Runnable ended;
  private final AtomicReferenceArray<@Nullable T> slots;
  private final int mask;
  private int added; // only for the thread of the publisher
  private int taken; // this and the next only for the thread that takes
  private int uncredited;
  private volatile Flow.@Nullable Subscription subscription;
  private volatile @Nullable Object end;
  private volatile boolean cancelled;

  /**
   * Reads once it has subscribed.
   *
   * @param ahead how many elements are asked for and not taken yet, at most
   * @param arrived called after each element
   * @param ended called after the end
   */
  ReadAhead(int ahead, Runnable arrived, Runnable ended) {
    this.ahead = ahead;
    this.arrived = arrived;
    this.ended = ended;
    int size = Integer.highestOneBit(Math.max(2, 2 * ahead - 1));
    this.slots = new AtomicReferenceArray<>(size);
    this.mask = size - 1;
  }

  /**
   * {@link #COMPLETED} or a failure, null before; what {@link #poll} gives after it is the rest.
   */
  @Nullable Object end() {
    return end;
  }

  /** Whether there is nothing to take. */
  boolean isEmpty() {
    return slots.getAcquire(taken & mask) == null;
  }

  /** Takes the first element, or null, and asks for more when half of them are taken. */
  @Nullable T poll() {
    int slot = taken & mask;
    T element = slots.getAcquire(slot);
    if (element != null) {
      slots.setRelease(slot, null);
      taken++;
      uncredited++;
      Flow.Subscription from = subscription;
      if (2 * uncredited >= ahead && from != null && end == null) {
        int more = uncredited;
        uncredited = 0;
        from.request(more);
      }
    }
    return element;
  }

  void cancel() {
    cancelled = true;
    Flow.Subscription from = subscription;
    if (from != null) {
      from.cancel();
    }
  }

  @Override
  public void onSubscribe(Flow.Subscription newcomer) {
    Objects.requireNonNull(newcomer, "subscription");
    if (subscription != null || cancelled) {
      newcomer.cancel();
      return;
    }
    subscription = newcomer;
    if (cancelled) {
      newcomer.cancel();
    } else {
      newcomer.request(ahead);
    }
  }

  @Override
  public void onNext(T element) {
    Objects.requireNonNull(element, "element");
    int slot = added & mask;
    if (slots.getAcquire(slot) != null) {
      cancel();
      end(new IllegalStateException("the publisher gave more elements than were asked for"));
      return;
    }
    slots.setRelease(slot, element);
    added++;
    arrived.run();
  }

  @Override
  public void onError(Throwable cause) {
    end(Objects.requireNonNull(cause, "cause"));
  }

  @Override
  public void onComplete() {
    end(COMPLETED);
  }

  private void end(Object how) {
    end = how;
    ended.run();
  }
}
