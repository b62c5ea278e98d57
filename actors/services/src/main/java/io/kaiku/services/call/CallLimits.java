package io.kaiku.services.call;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.carrier.ByteBudget;
import io.kaiku.services.core.CallFrame;
import io.kaiku.services.core.Status;
import java.util.List;
import java.util.Map;

/**
 * The limits of calls; {@code reference.conf} describes them.
 *
 * @param multiplexing whether unary calls beyond {@code maxCallsPerPeer} may share a substream
 */
public record CallLimits(
    int maxMessageBytes,
    int maxCallsPerPeer,
    int maxCalls,
    long maxBufferedBytes,
    boolean multiplexing) {
  /** The estimated memory of a waiting call without its messages and headers. */
  private static final int CALL_BYTES = 1_024;

  /** The estimated memory of a message or a header without its content. */
  private static final int ENTRY_BYTES = 128;

  /** Returns the estimated memory of a call that waits for a handler. */
  static long memoryOf(
      List<Bytes> messages, Map<String, String> context, Map<String, String> headers) {
    long bytes = CALL_BYTES + memoryOf(context) + memoryOf(headers);
    for (Bytes message : messages) {
      bytes += ENTRY_BYTES + message.size();
    }
    return bytes;
  }

  private static long memoryOf(Map<String, String> headers) {
    if (headers.isEmpty()) {
      return 0;
    }
    long bytes = 0;
    for (var header : headers.entrySet()) {
      bytes += ENTRY_BYTES + header.getKey().length() + header.getValue().length();
    }
    return bytes;
  }

  /** Returns the memory for the multiplexed calls between one peer and one service. */
  int windowBytes() {
    return (int) Math.min(maxBufferedBytes / 16, Integer.MAX_VALUE);
  }

  /** Returns these limits with another size of a message. */
  public CallLimits withMaxMessageBytes(int bytes) {
    return new CallLimits(bytes, maxCallsPerPeer, maxCalls, maxBufferedBytes, multiplexing);
  }

  /** Returns the part of a budget for the calls between one peer and one service. */
  ByteBudget shareOf(ByteBudget budget) {
    return budget.share(
        Math.max(maxBufferedBytes / 4, 2L * (maxMessageBytes + CallFrame.OVERHEAD_BYTES)));
  }

  /** Refuses a frame that the remote peer would take for a violation. */
  void check(CallFrame frame) throws CallFailure {
    if (frame.messageBytes() > maxMessageBytes) {
      throw new CallFailure(
          Status.of(
              Status.RESOURCE_EXHAUSTED,
              "a message of "
                  + frame.messageBytes()
                  + " bytes exceeds kaiku.services.max-message-bytes, which is "
                  + maxMessageBytes));
    }
  }

  /** Returns whether the first frame of a request passes the {@link #check}. */
  boolean allows(CallRequest request) {
    return CallFrame.of(request.messages(), Status.OK).messageBytes() <= maxMessageBytes;
  }

  /** Fails if more calls are pending than the limit allows. */
  void checkPending(int calls) throws CallFailure {
    if (calls > maxCalls) {
      throw tooManyPending();
    }
  }

  CallFailure tooManyPending() {
    return new CallFailure(
        Status.refusal(
            Status.RESOURCE_EXHAUSTED,
            maxCalls + " calls are pending, which is kaiku.services.max-calls"));
  }
}
