package io.kaiku.netty.substream;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.wire.yamux.ReceiveBuffer;
import java.util.Objects;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Publishes the data received on a substream to a single subscriber. The remote peer gets window
 * credit only for data that has been delivered.
 *
 * <p>The {@link Flow} methods may be called from any thread; all other methods only on the
 * executor's.
 */
public final class InboundPublisher implements Flow.Publisher<Bytes> {
  private final SubstreamExecutor executor;
  private final Reader reader;
  private final AtomicBoolean subscribed = new AtomicBoolean();
  private final AtomicLong newDemand = new AtomicLong();
  private Flow.@Nullable Subscriber<? super Bytes> subscriber;
  private @Nullable ReceiveBuffer unread;
  private long demand;
  private @Nullable Throwable failure;
  private boolean finished;
  private boolean done;
  private boolean delivering;

  /** Callbacks to the substream. */
  public interface Reader {
    /** Reports bytes that were delivered, or discarded because they will never be read. */
    void consumed(int bytes);

    /** Reports that the subscriber threw, violating rule 2.13. It receives no further signals. */
    void subscriberThrew(Throwable thrown);
  }

  /** Creates a publisher without a subscriber. */
  public InboundPublisher(SubstreamExecutor executor, Reader reader) {
    this.executor = executor;
    this.reader = reader;
  }

  @Override
  public void subscribe(Flow.Subscriber<? super Bytes> newSubscriber) {
    Objects.requireNonNull(newSubscriber, "subscriber");
    if (!subscribed.compareAndSet(false, true)) {
      reject(newSubscriber);
      return;
    }
    executor.execute(() -> start(newSubscriber));
  }

  /** Delivers received data, or buffers it until there is demand. */
  public void received(Bytes data) {
    if (done) {
      reader.consumed(data.size());
      return;
    }
    if (demand > 0 && !delivering && subscriber != null && isEmpty()) {
      delivering = true;
      emit(data);
      delivering = false;
    } else {
      buffer().add(data);
    }
    deliver();
  }

  /** Marks the end of the input. The subscriber is completed after the last byte. */
  public void finish() {
    finished = true;
    deliver();
  }

  /** Discards unread data and signals an error. Has no effect after a terminal signal. */
  public void fail(Throwable cause) {
    if (done || failure != null) {
      return;
    }
    discardUnread();
    failure = cause;
    if (subscriber != null) {
      terminate();
    }
  }

  /** Returns whether the remote peer has finished writing, or the subscription has ended. */
  public boolean isFinished() {
    return finished || done;
  }

  /** Returns whether data is buffered but there is no subscriber yet. */
  public boolean isAwaitingSubscriber() {
    return subscriber == null && !isEmpty();
  }

  private void start(Flow.Subscriber<? super Bytes> newSubscriber) {
    subscriber = newSubscriber;
    delivering = true;
    guarded(() -> newSubscriber.onSubscribe(new InboundSubscription()));
    delivering = false;
    if (failure != null) {
      terminate();
    } else {
      deliver();
    }
  }

  private void addDemand(long more) {
    if (done) {
      return;
    }
    if (more <= 0) {
      fail(new IllegalArgumentException("rule 3.9: demand must be positive, not " + more));
      return;
    }
    demand = demand + more < 0 ? Long.MAX_VALUE : demand + more;
    deliver();
  }

  private void deliver() {
    if (delivering || subscriber == null) {
      return;
    }
    delivering = true;
    while (!done && demand > 0 && unread != null && unread.size() > 0) {
      emit(Objects.requireNonNull(unread.poll()));
    }
    delivering = false;
    if (!done && (failure != null || (finished && isEmpty()))) {
      terminate();
    }
  }

  private void emit(Bytes chunk) {
    if (demand != Long.MAX_VALUE) {
      demand--;
    }
    reader.consumed(chunk.size());
    Flow.Subscriber<? super Bytes> target = Objects.requireNonNull(subscriber);
    guarded(() -> target.onNext(chunk));
  }

  private void terminate() {
    if (done || delivering) {
      return;
    }
    done = true;
    Flow.Subscriber<? super Bytes> target = Objects.requireNonNull(subscriber);
    subscriber = null;
    Throwable cause = failure;
    guarded(
        () -> {
          if (cause == null) {
            target.onComplete();
          } else {
            target.onError(cause);
          }
        });
  }

  private void cancel() {
    if (done) {
      return;
    }
    done = true;
    subscriber = null;
    discardUnread();
  }

  private void discardUnread() {
    int dropped = unread == null ? 0 : unread.clear();
    unread = null;
    if (dropped > 0) {
      reader.consumed(dropped);
    }
  }

  private void guarded(Runnable signal) {
    try {
      signal.run();
    } catch (Throwable thrown) {
      cancel();
      reader.subscriberThrew(thrown);
    }
  }

  private boolean isEmpty() {
    return unread == null || unread.size() == 0;
  }

  private ReceiveBuffer buffer() {
    if (unread == null) {
      unread = new ReceiveBuffer();
    }
    return unread;
  }

  private static void reject(Flow.Subscriber<? super Bytes> second) {
    second.onSubscribe(
        new Flow.Subscription() {
          @Override
          public void request(long n) {}

          @Override
          public void cancel() {}
        });
    second.onError(new IllegalStateException("a substream allows only one subscriber"));
  }

  private final class InboundSubscription implements Flow.Subscription {
    private volatile boolean cancelled;

    @Override
    public void request(long n) {
      if (cancelled) {
        return;
      }
      if (executor.inEventLoop()) {
        addDemand(n);
      } else if (n <= 0) {
        executor.execute(() -> addDemand(n));
      } else if (newDemand.getAndUpdate(old -> old + n < 0 ? Long.MAX_VALUE : old + n) == 0) {
        executor.execute(() -> addDemand(newDemand.getAndSet(0)));
      }
    }

    @Override
    public void cancel() {
      cancelled = true;
      executor.execute(InboundPublisher.this::cancel);
    }
  }
}
