package io.kaiku.resume;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.limit.Saturating;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.resume.core.ResumeDecoder;
import java.util.Objects;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * A substream that carries the frames of a resumable substream. Thread-safe, except for its
 * decoder.
 */
final class CarrierStream implements Flow.Subscriber<Bytes> {
  private static final int PREFETCH_CHUNKS = 32;

  /** Receives the signals of carriers, on their event loops. */
  interface Listener {
    /** Takes a chunk, and calls {@link #requestInput} when it has been processed. */
    void onInput(CarrierStream carrier, Bytes chunk);

    void onWritable(CarrierStream carrier);

    void onEnded(CarrierStream carrier, End end);
  }

  final ResumeDecoder decoder = new ResumeDecoder();

  private final Substream substream;
  private final AtomicLong demand = new AtomicLong();
  private final AtomicBoolean finished = new AtomicBoolean();
  private volatile Listener listener;
  private volatile Flow.@Nullable Subscription input;

  CarrierStream(Substream substream, Listener listener) {
    this.substream = substream;
    this.listener = listener;
  }

  /** Subscribes to both directions. */
  void start() {
    substream
        .outbound()
        .onSubscribe(
            new Flow.Subscription() {
              @Override
              public void request(long n) {
                demand.accumulateAndGet(n, Saturating::add);
                listener.onWritable(CarrierStream.this);
              }

              @Override
              public void cancel() {
                demand.set(0);
              }
            });
    substream.inbound().subscribe(this);
  }

  Substream substream() {
    return substream;
  }

  void setListener(Listener replacement) {
    listener = replacement;
  }

  void requestInput() {
    Objects.requireNonNull(input).request(1);
  }

  boolean isWritable() {
    return demand.get() > 0 && !finished.get();
  }

  void write(Bytes chunk) {
    demand.decrementAndGet();
    substream.outbound().onNext(chunk);
  }

  /** Closes the outbound direction. Idempotent. */
  void finish() {
    if (finished.compareAndSet(false, true)) {
      substream.outbound().onComplete();
    }
  }

  void reset(ErrorCode code) {
    substream.reset(code);
  }

  @Override
  public void onSubscribe(Flow.Subscription subscription) {
    input = subscription;
    subscription.request(PREFETCH_CHUNKS);
  }

  @Override
  public void onNext(Bytes chunk) {
    listener.onInput(this, chunk);
  }

  @Override
  public void onError(Throwable cause) {
    listener.onEnded(
        this,
        cause instanceof SubstreamResetException reset
            ? reset.end()
            : new End(End.By.US, ErrorCode.NO_ERROR, cause.toString()));
  }

  @Override
  public void onComplete() {
    listener.onEnded(this, End.FINISHED);
  }
}
