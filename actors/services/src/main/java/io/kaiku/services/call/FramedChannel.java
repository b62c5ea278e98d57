package io.kaiku.services.call;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.kernel.proto.ProtoLimits;
import io.kaiku.node.carrier.ByteBudget;
import io.kaiku.node.carrier.FrameReader;
import io.kaiku.services.core.CallFrame;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Flow;

/** A channel with length-prefixed {@link CallFrame}s. */
final class FramedChannel extends NetworkChannel implements FrameReader.Sink {
  private static final int MAX_UNREAD_FRAMES = 64;

  /** The limits by message size, of which a process has few. */
  private static final Map<Integer, ProtoLimits> LIMITS = new ConcurrentHashMap<>();

  private final ProtoLimits limits;
  private final FrameReader reader;

  FramedChannel(Substream substream, int maxMessageBytes, ByteBudget budget) {
    super(substream);
    this.limits = LIMITS.computeIfAbsent(maxMessageBytes, CallFrame::limits);
    this.reader =
        new FrameReader(
            new FrameReader.Credit(limits.maxBytes(), MAX_UNREAD_FRAMES, MAX_QUEUED_BYTES),
            budget,
            this);
  }

  @Override
  Flow.Subscriber<Bytes> reader() {
    return reader;
  }

  @Override
  void discardInput() {
    reader.cancel();
  }

  @Override
  void enqueue(CallFrame frame) {
    send(Varint.delimited(frame.encode()));
  }

  @Override
  public void onFrame(Bytes encoded) {
    int size = encoded.size();
    try {
      onFrame(CallFrame.decode(encoded, limits), () -> reader.release(size));
    } catch (MalformedException e) {
      reader.cancel();
      reader.release(size);
      refuse(e);
    }
  }

  @Override
  public void onComplete() {
    onEnd();
    if (substream.direction() == Direction.OUTBOUND) {
      finish(); // A server that is shutting down waits for this, also on an idle substream.
    }
  }

  @Override
  public void onError(Throwable cause) {
    if (!(cause instanceof SubstreamResetException)) {
      refuse(cause);
    }
  }
}
