package io.kaiku.nat.relay.actor;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.nat.relay.core.CircuitLimit;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.Tools;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;

/**
 * One direction of a circuit. It passes the destination stream's demand to the source stream, so
 * the relay buffers nothing. If either stream is reset or the limit is exceeded, both are reset.
 *
 * <p>A circuit has no actor: its only state is a byte count and a timer, and it must outlive a
 * restart of the relay service.
 */
public final class CircuitSplice implements Flow.Subscriber<Bytes> {
  private final Substream from;
  private final Substream to;
  private final Tools tools;

  /**
   * The number of bytes that may still pass. Only the thread that reads from the source stream uses
   * this field.
   */
  private long remainingBytes;

  private CircuitSplice(Substream from, Substream to, CircuitLimit limit, Tools tools) {
    this.from = from;
    this.to = to;
    this.tools = tools;
    this.remainingBytes = limit.bytes() == 0 ? Long.MAX_VALUE : limit.bytes();
  }

  /** Connects two streams in both directions. The result completes when both have ended. */
  public static CompletionStage<Void> start(
      Substream first, Substream second, CircuitLimit limit, Tools tools) {
    propagateReset(first, second);
    propagateReset(second, first);
    CircuitSplice forward = new CircuitSplice(first, second, limit, tools);
    first.inbound().subscribe(forward);
    second.inbound().subscribe(new CircuitSplice(second, first, limit, tools));
    Registration timer =
        limit.seconds() == 0
            ? () -> {}
            : tools.alarms().in(1_000 * limit.seconds(), forward::onLimitExceeded);
    return first.closed().runAfterBoth(second.closed(), timer::close);
  }

  private static void propagateReset(Substream from, Substream to) {
    from.closed()
        .thenAccept(
            end -> {
              if (!end.finished()) {
                to.reset(end.code());
              }
            });
  }

  private void onLimitExceeded() {
    from.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    to.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
  }

  @Override
  public void onSubscribe(Flow.Subscription subscription) {
    to.outbound().onSubscribe(subscription);
  }

  @Override
  public void onNext(Bytes chunk) {
    remainingBytes -= chunk.size();
    tools.counters().count("relay.bytes", chunk.size());
    if (remainingBytes >= 0) {
      to.outbound().onNext(chunk);
    } else {
      onLimitExceeded();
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
