package io.kaiku.services.call;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.carrier.ByteBudget;
import io.kaiku.services.core.CallFrame;
import io.kaiku.services.core.Status;
import java.io.ByteArrayOutputStream;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Flow;
import org.jspecify.annotations.Nullable;

/**
 * A channel for one call without framing, as in rust-libp2p's request-response: each side writes
 * its message and closes its direction. A failure is a reset.
 */
final class RawChannel extends NetworkChannel implements Flow.Subscriber<Bytes> {
  private static final CallFrame.Call CALL = new CallFrame.Call("", 0, Map.of());

  private final int maxMessageBytes;
  private final ByteBudget budget;

  /** The input so far; null once it has been passed on or refused. Only the event loop uses it. */
  private @Nullable ByteArrayOutputStream input = new ByteArrayOutputStream();

  RawChannel(Substream substream, int maxMessageBytes, ByteBudget budget) {
    super(substream);
    this.maxMessageBytes = maxMessageBytes;
    this.budget = budget;
  }

  @Override
  Flow.Subscriber<Bytes> reader() {
    return this;
  }

  @Override
  void discardInput() {
    input = null;
  }

  @Override
  boolean isReusable() {
    return false;
  }

  @Override
  void enqueue(CallFrame frame) {
    Status status = frame.status();
    if (status == null || status.isOk()) {
      frame.messages().forEach(this::send);
      finish();
    } else {
      reset(
          switch (status.code()) {
            case Status.PERMISSION_DENIED -> ErrorCode.GATED;
            case Status.RESOURCE_EXHAUSTED -> ErrorCode.RESOURCE_LIMIT_EXCEEDED;
            default ->
                status.notTaken() ? ErrorCode.PROTOCOL_NEGOTIATION_FAILED : ErrorCode.NO_ERROR;
          });
    }
  }

  @Override
  public void onSubscribe(Flow.Subscription subscription) {
    subscription.request(Long.MAX_VALUE);
  }

  @Override
  public void onNext(Bytes chunk) {
    if (input == null) {
      return;
    }
    try {
      if (chunk.size() > maxMessageBytes - input.size()) {
        throw new MalformedException(
            "the message exceeds the limit of " + maxMessageBytes + " bytes");
      }
      budget.reserve(chunk.size());
      input.write(chunk.array(), chunk.offset(), chunk.size());
    } catch (MalformedException | ByteBudget.ExhaustedException e) {
      onError(e);
      refuse(e);
    }
  }

  @Override
  public void onError(Throwable cause) {
    if (input != null) {
      budget.release(input.size());
      input = null;
    }
  }

  @Override
  public void onComplete() {
    if (input != null) {
      Bytes message = Bytes.wrap(input.toByteArray());
      input = null;
      onFrame(
          substream.direction() == Direction.INBOUND
              ? new CallFrame(null, CALL, List.of(message), true, null)
              : CallFrame.of(List.of(message), Status.OK),
          () -> budget.release(message.size()));
      onEnd();
    }
  }
}
