package io.kaiku.streams.datagram;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.internal.flow.Serial;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Flow;
import org.jspecify.annotations.Nullable;

/** Datagrams that wait for one subscriber; when it is full, some are dropped. */
final class DatagramBuffer implements Flow.Publisher<Bytes> {
  private static final int MAX_BYTES = 512 * 1024;

  /** What a datagram counts beside its payload. */
  private static final int EACH = 256;

  private final Serial serial = new Serial(Runnable::run, this::deliver);
  private final Queue<Bytes> waiting = new ArrayDeque<>(0);
  private final Runnable cancelled;
  private boolean dropsOldest;
  private int bytes;
  private long demand;
  private boolean taken;
  private Flow.@Nullable Subscriber<? super Bytes> target;
  private boolean ending;
  private boolean over;
  private @Nullable Throwable failure;

  /**
   * An empty buffer.
   *
   * @param dropsOldest whether the newest are kept when it is full, or the oldest
   * @param cancelled run if the subscriber wants no more
   */
  DatagramBuffer(boolean dropsOldest, Runnable cancelled) {
    this.dropsOldest = dropsOldest;
    this.cancelled = cancelled;
  }

  synchronized void dropOldest(boolean value) {
    dropsOldest = value;
  }

  /** Takes a datagram, and returns how many were dropped for it, or instead of it. */
  int offer(Bytes datagram) {
    int dropped = 0;
    synchronized (this) {
      if (ending || over) {
        return 1;
      }
      int size = datagram.size() + EACH;
      while (dropsOldest && bytes + size > MAX_BYTES && !waiting.isEmpty()) {
        bytes -= waiting.remove().size() + EACH;
        dropped++;
      }
      if (bytes + size > MAX_BYTES) {
        return 1;
      }
      waiting.add(datagram);
      bytes += size;
    }
    serial.wake();
    return dropped;
  }

  /** Ends after what waits. */
  void end(@Nullable Throwable cause) {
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
      first = !taken;
      taken = true;
    }
    subscriber.onSubscribe(first ? new Demand() : new Nothing());
    if (first) {
      synchronized (this) {
        target = subscriber;
      }
      serial.wake();
    } else {
      subscriber.onError(new IllegalStateException("these datagrams have a reader already"));
    }
  }

  private void deliver() {
    boolean more = true;
    while (more) {
      Flow.Subscriber<? super Bytes> to;
      Bytes next = null;
      synchronized (this) {
        to = target;
        if (to == null || over) {
          return;
        }
        if (demand > 0 && !waiting.isEmpty()) {
          next = waiting.remove();
          bytes -= next.size() + EACH;
          demand -= demand == Long.MAX_VALUE ? 0 : 1;
        }
        over = next == null && ending && waiting.isEmpty();
      }
      more = next != null;
      if (next != null) {
        to.onNext(next);
      } else if (over && failure == null) {
        to.onComplete();
      } else if (over) {
        to.onError(failure);
      }
    }
  }

  private final class Demand implements Flow.Subscription {
    @Override
    public void request(long n) {
      synchronized (DatagramBuffer.this) {
        demand = demand + n < 0 ? Long.MAX_VALUE : demand + n;
      }
      serial.wake();
    }

    @Override
    public void cancel() {
      synchronized (DatagramBuffer.this) {
        if (over) {
          return;
        }
        over = true;
        waiting.clear();
      }
      cancelled.run();
    }
  }

  private static final class Nothing implements Flow.Subscription {
    @Override
    public void request(long n) {}

    @Override
    public void cancel() {}
  }
}
