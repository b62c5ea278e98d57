package io.kaiku.node.carrier;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.limit.Saturating;
import io.kaiku.node.concurrent.DrainLoop;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Writes messages to a substream as fast as its flow control allows. It pulls a message from its
 * source only when the substream has demand, so queued messages can still be reordered, expired or
 * cancelled. Thread-safe.
 */
public final class FrameWriter {

  /** Supplies the bytes to write. Called by one thread at a time. */
  @FunctionalInterface
  public interface Source {
    /**
     * Returns the next message with its length prefix, or null if there is none. Call {@link
     * FrameWriter#wake} when there is one again.
     */
    @Nullable Bytes poll();
  }

  /**
   * The maximum size of a written chunk; larger messages are split. A substream requests several
   * chunks at a time, so without this limit a stalled substream would pull several large messages
   * out of the source.
   */
  private static final int MAX_CHUNK_BYTES = 8 << 10;

  private final Flow.Subscriber<Bytes> outbound;
  private final Source source;
  private final AtomicLong demand = new AtomicLong();
  private final DrainLoop loop = new DrainLoop(this::drain);
  private volatile boolean finishing;
  private volatile boolean cancelled;

  // The following fields are accessed only in the drain loop, once it has started.
  private Bytes remainder = Bytes.EMPTY;
  private boolean completed;

  /** Creates a writer for the outbound side of one substream. */
  public FrameWriter(Flow.Subscriber<Bytes> outbound, Source source) {
    this.outbound = outbound;
    this.source = source;
  }

  /** Starts writing. */
  public void start() {
    outbound.onSubscribe(new Demand());
  }

  /** Starts writing, with a preamble ahead of the messages of the source. */
  public void start(Bytes preamble) {
    remainder = preamble;
    start();
  }

  /** Signals that the source has new messages. */
  public void wake() {
    loop.signal();
  }

  /** Closes the substream for writing once the source is empty. */
  public void finish() {
    finishing = true;
    loop.signal();
  }

  private void drain() {
    while (!completed && !cancelled && demand.get() > 0) {
      // Read the finishing flag before polling the source. Otherwise a message that is queued
      // between an empty poll and finish() would never be written.
      boolean last = finishing;
      Bytes next = remainder.isEmpty() ? source.poll() : remainder;
      if (next == null) {
        if (last) {
          completed = true;
          outbound.onComplete();
        }
        return;
      }
      int size = Math.min(MAX_CHUNK_BYTES, next.size());
      remainder = size == next.size() ? Bytes.EMPTY : next.slice(size, next.size());
      demand.decrementAndGet();
      outbound.onNext(remainder.isEmpty() ? next : next.slice(0, size));
    }
  }

  private final class Demand implements Flow.Subscription {
    @Override
    public void request(long n) {
      demand.accumulateAndGet(n, Saturating::add);
      loop.signal();
    }

    @Override
    public void cancel() {
      cancelled = true;
    }
  }
}
