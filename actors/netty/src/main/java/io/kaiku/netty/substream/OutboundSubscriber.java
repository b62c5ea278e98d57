package io.kaiku.netty.substream;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.SubstreamResetException;
import java.util.ArrayDeque;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Subscribes to the data to send on a substream, and requests it only as fast as the send window
 * and the socket allow.
 *
 * <p>Signals may arrive on any thread, and are handled in order on the executor's. All other
 * methods must be called on the executor's thread.
 */
public final class OutboundSubscriber implements Flow.Subscriber<Bytes> {
  /** Target for queued plus requested bytes, estimated from the size of the last chunk. */
  private static final int PREFETCH_BYTES = 256 * 1024;

  private static final int MAX_PREFETCH_CHUNKS = 32;

  private final SubstreamExecutor executor;
  private final Writer writer;
  private final AtomicBoolean hasSource = new AtomicBoolean();
  private final Queue<Runnable> signals = new ConcurrentLinkedQueue<>();
  private final AtomicInteger unhandled = new AtomicInteger();
  private final ArrayDeque<Bytes> pending = new ArrayDeque<>(0);
  private Flow.@Nullable Subscription source;
  private int requested;
  private int chunkSize = PREFETCH_BYTES;
  private boolean requesting;
  private boolean completed;
  private boolean done;

  /** The sending side of the substream. */
  public interface Writer {
    /** Returns whether {@link #write} may be called. */
    boolean isWritable();

    /** Returns the bytes that are waiting for window credit or for the socket. */
    int queuedBytes();

    /** Queues a non-empty chunk. */
    void write(Bytes data);

    /** Closes the substream for writing. */
    void finish();

    /** Resets the substream because the source failed. */
    void reset(ErrorCode code);
  }

  /** Creates a subscriber without a source. */
  public OutboundSubscriber(SubstreamExecutor executor, Writer writer) {
    this.executor = executor;
    this.writer = writer;
  }

  @Override
  public void onSubscribe(Flow.Subscription subscription) {
    Objects.requireNonNull(subscription, "subscription");
    if (hasSource.compareAndSet(false, true)) {
      signal(() -> handleSubscribe(subscription));
    } else {
      subscription.cancel();
    }
  }

  @Override
  public void onNext(Bytes data) {
    Objects.requireNonNull(data, "data");
    signal(() -> handleNext(data));
  }

  @Override
  public void onError(Throwable cause) {
    Objects.requireNonNull(cause, "cause");
    signal(() -> handleError(cause));
  }

  @Override
  public void onComplete() {
    signal(this::handleComplete);
  }

  /** Resumes writing, now that the substream is writable again. */
  public void writable() {
    while (!done && !pending.isEmpty() && writer.isWritable()) {
      writer.write(pending.remove());
    }
    if (!done && completed && pending.isEmpty()) {
      done = true;
      writer.finish();
    }
    requestMore();
  }

  /** Cancels the source, because the substream accepts no more data. */
  public void end() {
    if (done) {
      return;
    }
    done = true;
    pending.clear();
    cancelSource();
  }

  private void signal(Runnable signal) {
    if (executor.inEventLoop() && unhandled.compareAndSet(0, 1)) {
      signal.run();
      handleQueued(1);
      return;
    }
    signals.add(signal);
    if (unhandled.getAndIncrement() == 0) {
      executor.execute(() -> handleQueued(0));
    }
  }

  /**
   * Drains the signal queue. {@code handled} is the number of counted signals already processed.
   */
  private void handleQueued(int handled) {
    int processed = handled;
    while (unhandled.addAndGet(-processed) > 0) {
      processed = 0;
      for (Runnable signal = signals.poll(); signal != null; signal = signals.poll()) {
        signal.run();
        processed++;
      }
    }
  }

  private void handleSubscribe(Flow.Subscription subscription) {
    if (done) {
      cancel(subscription);
      return;
    }
    source = subscription;
    requestMore();
  }

  private void handleNext(Bytes data) {
    if (done || completed) {
      return;
    }
    requested = Math.max(0, requested - 1);
    if (data.size() > 0) {
      chunkSize = data.size();
      if (pending.isEmpty() && writer.isWritable()) {
        writer.write(data);
      } else if (pending.size() < MAX_PREFETCH_CHUNKS) {
        pending.add(data);
      } else {
        onOverflow();
        return;
      }
    }
    requestMore();
  }

  /** Resets the substream because the source has sent more than was requested (rule 1.1). */
  private void onOverflow() {
    done = true;
    pending.clear();
    writer.reset(ErrorCode.NO_ERROR);
    cancelSource();
  }

  private void cancelSource() {
    Flow.Subscription upstream = source;
    source = null;
    if (upstream != null) {
      cancel(upstream);
    }
  }

  /**
   * Cancels a subscription. If it throws, violating rule 3.15, the substream still closes normally.
   */
  private static void cancel(Flow.Subscription upstream) {
    try {
      upstream.cancel();
    } catch (Throwable thrown) {
      // The subscription is over, so there is nothing left to do about its bug.
      return;
    }
  }

  private void handleComplete() {
    if (done || completed) {
      return;
    }
    completed = true;
    source = null;
    writable();
  }

  private void handleError(Throwable cause) {
    if (done) {
      return;
    }
    done = true;
    source = null;
    pending.clear();
    writer.reset(SubstreamResetException.codeOf(cause));
  }

  /** Requests chunks in batches, to avoid signalling a source on another thread for each one. */
  private void requestMore() {
    if (requesting) {
      return;
    }
    requesting = true;
    for (int more = chunksToRequest(); more > 0; more = chunksToRequest()) {
      requested += more;
      Flow.Subscription upstream = Objects.requireNonNull(source);
      try {
        upstream.request(more);
      } catch (Throwable thrown) {
        // request() must not throw (rule 3.16), so treat the source as failed.
        handleError(thrown);
      }
    }
    requesting = false;
  }

  private int chunksToRequest() {
    if (done || source == null || !pending.isEmpty() || !writer.isWritable()) {
      return 0;
    }
    int room = (PREFETCH_BYTES - writer.queuedBytes()) / chunkSize;
    int target = Math.clamp(room, 1, MAX_PREFETCH_CHUNKS);
    return 2 * requested <= target ? target - requested : 0;
  }
}
