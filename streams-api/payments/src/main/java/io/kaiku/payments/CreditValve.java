package io.kaiku.payments;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.limit.Saturating;
import io.kaiku.node.concurrent.DrainLoop;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Passes bytes on as far as a buyer's credit allows, with the back-pressure of its target.
 * Thread-safe.
 */
final class CreditValve implements Flow.Subscriber<Bytes>, Flow.Subscription {

  /** Bounds the chunks that wait for credit, even if the target has unlimited demand. */
  private static final int MAX_OUTSTANDING = 32;

  private final Flow.Subscriber<? super Bytes> target;
  private final IntUnaryOperator credit;
  private final Queue<Bytes> waiting = new ConcurrentLinkedQueue<>();
  private final AtomicLong requested = new AtomicLong();
  private final DrainLoop loop = new DrainLoop(this::drain);
  private volatile Flow.@Nullable Subscription source;
  private volatile @Nullable Throwable failure;
  private volatile boolean isComplete;

  // Only the drain loop uses the following fields.
  private Bytes rest = Bytes.EMPTY;
  private long demand;

  /** The chunks that the source has been asked for, and that have not been passed on completely. */
  private long outstanding;

  private boolean hasEnded;

  /**
   * Creates a valve.
   *
   * @param credit takes credit, and returns how many of some bytes may pass. After fewer than all,
   *     {@link #wake} must follow
   */
  CreditValve(Flow.Subscriber<? super Bytes> target, IntUnaryOperator credit) {
    this.target = target;
    this.credit = credit;
  }

  void wake() {
    loop.signal();
  }

  @Override
  public void onSubscribe(Flow.Subscription subscription) {
    if (source != null) {
      subscription.cancel();
      return;
    }
    source = subscription;
    target.onSubscribe(this);
  }

  @Override
  public void onNext(Bytes chunk) {
    waiting.add(chunk);
    loop.signal();
  }

  @Override
  public void onError(Throwable cause) {
    failure = Objects.requireNonNull(cause, "cause");
    loop.signal();
  }

  @Override
  public void onComplete() {
    isComplete = true;
    loop.signal();
  }

  @Override
  public void request(long chunks) {
    if (chunks > 0) {
      requested.accumulateAndGet(chunks, Saturating::add);
      loop.signal();
    } else {
      Objects.requireNonNull(source).request(chunks); // The source reports the violation.
    }
  }

  @Override
  public void cancel() {
    Objects.requireNonNull(source).cancel();
  }

  private void drain() {
    Throwable cause = failure;
    boolean isLast = isComplete;
    if (hasEnded) {
      return;
    } else if (cause != null) {
      hasEnded = true;
      target.onError(cause);
      return;
    }
    demand = Saturating.add(demand, requested.getAndSet(0));
    while (demand > 0 && (!rest.isEmpty() || !waiting.isEmpty())) {
      rest = rest.isEmpty() ? waiting.remove() : rest;
      int size = rest.isEmpty() ? 0 : credit.applyAsInt(rest.size());
      if (size == 0 && !rest.isEmpty()) {
        return;
      }
      Bytes passed = rest.slice(0, size);
      rest = rest.slice(size);
      outstanding -= rest.isEmpty() ? 1 : 0;
      demand--;
      target.onNext(passed);
    }
    Flow.Subscription upstream = source;
    long wanted = Math.min(demand, MAX_OUTSTANDING) - outstanding;
    if (isLast && rest.isEmpty() && waiting.isEmpty()) {
      hasEnded = true;
      target.onComplete();
    } else if (upstream != null && wanted > 0) {
      outstanding += wanted;
      upstream.request(wanted);
    }
  }
}
