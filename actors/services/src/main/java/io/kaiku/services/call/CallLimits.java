package io.kaiku.services.call;

import io.kaiku.node.carrier.ByteBudget;
import io.kaiku.services.core.CallFrame;
import io.kaiku.services.core.Status;

/** The limits of calls; {@code reference.conf} describes them. */
public record CallLimits(
    int maxMessageBytes, int maxCallsPerPeer, int maxCalls, long maxBufferedBytes) {
  /** Returns these limits with another size of a message. */
  public CallLimits withMaxMessageBytes(int bytes) {
    return new CallLimits(bytes, maxCallsPerPeer, maxCalls, maxBufferedBytes);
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
}
