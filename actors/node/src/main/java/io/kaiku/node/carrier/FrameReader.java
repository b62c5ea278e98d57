package io.kaiku.node.carrier;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.FrameDecoder;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.node.concurrent.DrainLoop;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Reads length-prefixed messages from a substream with credit-based flow control. Thread-safe.
 *
 * <p>The reader delivers only a bounded number of messages and bytes that the consumer has not yet
 * released, and requests the next chunk only while credit remains. A faster sender is therefore
 * stopped by the receive window of its substream.
 */
public final class FrameReader implements Flow.Subscriber<Bytes> {

  /** Receives the messages. Calls are serial but may come from any thread, and must not block. */
  public interface Sink {
    /** Receives a message, which uses credit until {@link FrameReader#release} is called. */
    void onFrame(Bytes message);

    /** Reports that more bytes of a message have arrived, but not all. */
    default void onPartialFrame() {}

    /**
     * Reports that the stream has ended at a message boundary, after all messages were delivered.
     */
    void onComplete();

    /**
     * Reports that the stream has failed. No call follows.
     *
     * @param cause a {@link MalformedException} for invalid framing, a {@link
     *     ByteBudget.ExhaustedException} if the shared budget is used up, or the substream's error
     */
    void onError(Throwable cause);
  }

  /**
   * The flow-control limits of one inbound substream. A message is in flight from when it is read
   * until its consumer has handled it.
   *
   * @param maxFrameBytes the maximum size of a message; a longer one is malformed
   * @param maxFrames the maximum number of messages in flight
   * @param maxBytes the maximum number of bytes in flight, which one message may exceed
   */
  public record Credit(int maxFrameBytes, int maxFrames, int maxBytes) {

    /**
     * Creates the limits.
     *
     * @throws IllegalArgumentException if a limit is not positive
     */
    public Credit {
      if (maxFrameBytes < 1 || maxFrames < 1 || maxBytes < 1) {
        throw new IllegalArgumentException(
            "maxFrameBytes, maxFrames and maxBytes must be positive");
      }
    }
  }

  /** The estimated heap use of a message in flight, in addition to its bytes. */
  static final int OVERHEAD = 128;

  /**
   * The size ratio of a received chunk to a message in it, above which the message is copied. The
   * copy allows the large chunk to be garbage collected.
   */
  private static final int COPY_RATIO = 4;

  private final Sink sink;
  private final Credit credit;
  private final ByteBudget budget;
  private final FrameDecoder decoder;
  private final DrainLoop loop = new DrainLoop(this::drain);
  private final AtomicInteger framesInFlight = new AtomicInteger();
  private final AtomicLong bytesInFlight = new AtomicLong();
  private volatile Flow.@Nullable Subscription subscription;
  private volatile @Nullable Bytes nextChunk;
  private volatile boolean completed;
  private volatile @Nullable Throwable failure;
  private volatile boolean cancelled;

  // The following fields are accessed only in the drain loop.
  private boolean requested;
  private boolean needsInput = true;
  private boolean terminated;
  private int bufferedBytes;

  /**
   * Creates a reader, which must then be subscribed to one substream.
   *
   * @param budget bounds the bytes that all readers of a protocol hold together
   */
  public FrameReader(Credit credit, ByteBudget budget, Sink sink) {
    this(credit, credit::maxFrameBytes, budget, sink);
  }

  /**
   * Creates a reader whose maximum frame size is read from a supplier, so that it may change. The
   * supplier overrides {@link Credit#maxFrameBytes}.
   */
  FrameReader(Credit credit, IntSupplier maxFrameBytes, ByteBudget budget, Sink sink) {
    this.credit = credit;
    this.budget = budget;
    this.sink = sink;
    this.decoder = new FrameDecoder(maxFrameBytes);
  }

  /**
   * Releases the flow-control credit of a handled message of the given size, and resumes reading if
   * possible.
   */
  public void release(int size) {
    framesInFlight.decrementAndGet();
    bytesInFlight.addAndGet(-size);
    budget.release(size + OVERHEAD);
    loop.signal();
  }

  /** Adds to the size of the message that the sink is receiving, which it must release too. */
  void grow(int bytes) throws ByteBudget.ExhaustedException {
    budget.reserve(bytes);
    bytesInFlight.addAndGet(bytes);
  }

  /** Stops reading and calling the sink. Messages that are in flight must still be released. */
  public void cancel() {
    cancelled = true;
    loop.signal();
  }

  @Override
  public void onSubscribe(Flow.Subscription s) {
    if (subscription != null) {
      s.cancel();
      return;
    }
    subscription = s;
    if (cancelled) {
      s.cancel();
    }
    loop.signal();
  }

  @Override
  public void onNext(Bytes chunk) {
    nextChunk = chunk;
    loop.signal();
  }

  @Override
  public void onError(Throwable cause) {
    failure = cause;
    loop.signal();
  }

  @Override
  public void onComplete() {
    completed = true;
    loop.signal();
  }

  private void drain() {
    if (terminated) {
      return;
    }
    if (cancelled) {
      cancelUpstream();
      return;
    }
    // Read the end state before parsing: the last chunk and the end of the stream may both arrive
    // while this method runs.
    Throwable cause = failure;
    boolean last = completed;
    try {
      if (!parse()) {
        return;
      }
    } catch (MalformedException | ByteBudget.ExhaustedException e) {
      cancelUpstream();
      sink.onError(e);
      return;
    }
    if (cause != null) {
      terminate();
      sink.onError(cause);
    } else if (last) {
      complete();
    } else {
      requestChunk();
    }
  }

  /** Delivers messages while there is credit. Returns whether all received bytes were parsed. */
  private boolean parse() throws MalformedException, ByteBudget.ExhaustedException {
    Bytes chunk = nextChunk;
    if (chunk != null && needsInput) {
      nextChunk = null;
      requested = false;
      needsInput = false;
      budget.reserve(chunk.size());
      bufferedBytes += chunk.size();
      decoder.feed(chunk);
    }
    while (!needsInput) {
      if (cancelled || !hasCredit()) {
        return false;
      }
      Bytes message = decoder.poll();
      if (message == null) {
        needsInput = true;
        if (decoder.isMidFrame()) {
          sink.onPartialFrame();
        }
      } else {
        deliver(message);
      }
    }
    return true;
  }

  /** Delivers a message. Its share of the budget passes to the consumer until {@link #release}. */
  private void deliver(Bytes message) throws ByteBudget.ExhaustedException {
    budget.reserve(OVERHEAD);
    int prefix = Varint.size(message.size());
    bufferedBytes -= prefix + message.size();
    budget.release(prefix);
    framesInFlight.incrementAndGet();
    bytesInFlight.addAndGet(message.size());
    boolean copy = (long) message.size() * COPY_RATIO < message.array().length;
    sink.onFrame(copy ? message.compact() : message);
  }

  private boolean hasCredit() {
    return framesInFlight.get() < credit.maxFrames() && bytesInFlight.get() < credit.maxBytes();
  }

  private void requestChunk() {
    Flow.Subscription s = subscription;
    if (s != null && !requested && hasCredit()) {
      requested = true;
      s.request(1);
    }
  }

  private void complete() {
    boolean truncated = decoder.isMidFrame();
    terminate();
    if (truncated) {
      sink.onError(new MalformedException("the stream ended inside a message"));
    } else {
      sink.onComplete();
    }
  }

  private void cancelUpstream() {
    terminate();
    Flow.Subscription s = subscription;
    if (s != null) {
      s.cancel();
    }
  }

  private void terminate() {
    terminated = true;
    budget.release(bufferedBytes);
    bufferedBytes = 0;
    nextChunk = null;
  }
}
