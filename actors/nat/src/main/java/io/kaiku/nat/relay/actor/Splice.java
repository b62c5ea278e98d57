package io.kaiku.nat.relay.actor;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.nat.relay.core.CircuitLimit;
import java.util.concurrent.Flow;
import java.util.function.LongConsumer;

/**
 * One way of a circuit: hands what one substream brings to another as fast as that takes it, so
 * nothing gathers here. When one is reset, or its limit is reached, both are.
 */
record Splice(Substream from, Substream to, Budget budget) implements Flow.Subscriber<Bytes> {

  /** What may still pass; belongs to the thread that reads. */
  private static final class Budget {
    private final LongConsumer counted;
    private long left;

    Budget(CircuitLimit limit, LongConsumer counted) {
      this.counted = counted;
      this.left = limit.bytes() == 0 ? Long.MAX_VALUE : limit.bytes();
    }

    boolean takes(int bytes) {
      left -= bytes;
      counted.accept(bytes);
      return left >= 0;
    }
  }

  /**
   * Joins two substreams.
   *
   * @param counted hears how many bytes have passed
   */
  static void join(Substream one, Substream other, CircuitLimit limit, LongConsumer counted) {
    one.closed().thenAccept(end -> follow(other, end));
    other.closed().thenAccept(end -> follow(one, end));
    one.inbound().subscribe(new Splice(one, other, new Budget(limit, counted)));
    other.inbound().subscribe(new Splice(other, one, new Budget(limit, counted)));
  }

  private static void follow(Substream other, End end) {
    if (!end.finished()) {
      other.reset(end.code());
    }
  }

  @Override
  public void onSubscribe(Flow.Subscription subscription) {
    to.outbound().onSubscribe(subscription);
  }

  @Override
  public void onNext(Bytes chunk) {
    if (budget.takes(chunk.size())) {
      to.outbound().onNext(chunk);
    } else {
      from.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
      to.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    }
  }

  @Override
  public void onError(Throwable cause) {
    to.reset(cause instanceof SubstreamResetException reset ? reset.code() : ErrorCode.NO_ERROR);
  }

  @Override
  public void onComplete() {
    to.outbound().onComplete();
  }
}
