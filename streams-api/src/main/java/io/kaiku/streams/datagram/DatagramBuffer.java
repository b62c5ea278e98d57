package io.kaiku.streams.datagram;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.limit.Saturating;
import io.kaiku.node.concurrent.SerialExecutor;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Flow;
import org.jspecify.annotations.Nullable;

/**
 * A bounded buffer that publishes datagrams to a single subscriber, and drops some when it is full.
 */
final class DatagramBuffer implements Flow.Publisher<Bytes> {
  private static final int MAX_BYTES = 512 * 1024;

  /** The bytes charged for each datagram in addition to its payload. */
  private static final int OVERHEAD_BYTES = 256;

  private final SerialExecutor serial = new SerialExecutor(Runnable::run, this::deliver);
  private final Queue<Bytes> queue = new ArrayDeque<>(0);
  private final Runnable onCancel;
  private boolean dropsOldest;
  private int bytes;
  private long demand;
  private boolean subscribed;
  private Flow.@Nullable Subscriber<? super Bytes> target;
  private boolean ending;
  private boolean terminated;
  private @Nullable Throwable failure;

  /**
   * Creates an empty buffer.
   *
   * @param dropsOldest whether a full buffer drops its oldest datagrams instead of the new one
   * @param onCancel runs when the subscriber cancels
   */
  DatagramBuffer(boolean dropsOldest, Runnable onCancel) {
    this.dropsOldest = dropsOldest;
    this.onCancel = onCancel;
  }

  synchronized void dropOldest(boolean value) {
    dropsOldest = value;
  }

  /** Adds a datagram, and returns the number of datagrams dropped, which may include this one. */
  int offer(Bytes datagram) {
    int dropped = 0;
    synchronized (this) {
      if (ending || terminated) {
        return 1;
      }
      int size = datagram.size() + OVERHEAD_BYTES;
      while (dropsOldest && bytes + size > MAX_BYTES && !queue.isEmpty()) {
        bytes -= queue.remove().size() + OVERHEAD_BYTES;
        dropped++;
      }
      if (bytes + size > MAX_BYTES) {
        return 1;
      }
      queue.add(datagram);
      bytes += size;
    }
    serial.wake();
    return dropped;
  }

  /** Signals completion, or the failure, after the buffered datagrams. */
  void complete(@Nullable Throwable cause) {
    synchronized (this) {
      if (!ending) {
        ending = true;
        failure = cause;
      }
    }
    serial.wake();
  }

  @Override
  public void subscribe(Flow.Subscriber<? super Bytes> subscriber) {
    boolean first;
    synchronized (this) {
      first = !subscribed;
      subscribed = true;
    }
    subscriber.onSubscribe(first ? new Demand() : new EmptySubscription());
    if (first) {
      synchronized (this) {
        target = terminated ? null : subscriber;
      }
      serial.wake();
    } else {
      subscriber.onError(
          new IllegalStateException("the source of a datagram flow can be run only once"));
    }
  }

  private void deliver() {
    boolean more = true;
    while (more) {
      Flow.Subscriber<? super Bytes> subscriber;
      Bytes next = null;
      synchronized (this) {
        subscriber = target;
        if (subscriber == null || terminated) {
          return;
        }
        if (demand > 0 && !queue.isEmpty()) {
          next = queue.remove();
          bytes -= next.size() + OVERHEAD_BYTES;
          demand -= demand == Long.MAX_VALUE ? 0 : 1;
        }
        terminated = next == null && ending && queue.isEmpty();
        target = terminated ? null : subscriber;
      }
      more = next != null;
      if (next != null) {
        subscriber.onNext(next);
      } else if (terminated && failure == null) {
        subscriber.onComplete();
      } else if (terminated) {
        subscriber.onError(failure);
      }
    }
  }

  private final class Demand implements Flow.Subscription {
    @Override
    public void request(long n) {
      synchronized (DatagramBuffer.this) {
        demand = Saturating.add(demand, n);
      }
      serial.wake();
    }

    @Override
    public void cancel() {
      synchronized (DatagramBuffer.this) {
        if (terminated) {
          return;
        }
        terminated = true;
        target = null;
        queue.clear();
      }
      onCancel.run();
    }
  }

  private static final class EmptySubscription implements Flow.Subscription {
    @Override
    public void request(long n) {}

    @Override
    public void cancel() {}
  }
}
