package io.kaiku.services.call;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.kernel.proto.ProtoLimits;
import io.kaiku.node.carrier.ByteBudget;
import io.kaiku.node.carrier.FrameReader;
import io.kaiku.services.core.CallFrame;
import io.kaiku.services.core.MultiplexLimit;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Flow;

/** A channel with length-prefixed {@link CallFrame}s. */
final class FramedChannel extends NetworkChannel implements FrameReader.Sink {
  private static final int MAX_UNREAD_FRAMES = 64;

  /**
   * The round trip from which waiting for a permit limits the rate of calls more than the CPU does.
   */
  private static final long LONG_PATH_NANOS = 5_000_000;

  /** The limits by message size, of which a process has few. */
  private static final Map<Integer, ProtoLimits> LIMITS = new ConcurrentHashMap<>();

  private final ProtoLimits limits;
  private final FrameReader reader;
  private final int maxMessageBytes;
  private volatile boolean offerDue;
  private volatile boolean offerReceived;

  /** The size of the latest frame. The inbox publishes it to the thread that reads that frame. */
  private int lastFrameBytes;

  FramedChannel(Substream substream, int maxMessageBytes, ByteBudget budget) {
    super(substream);
    this.maxMessageBytes = maxMessageBytes;
    this.limits = LIMITS.computeIfAbsent(maxMessageBytes, CallFrame::limits);
    this.reader =
        new FrameReader(
            new FrameReader.Credit(limits.maxBytes(), MAX_UNREAD_FRAMES, MAX_QUEUED_BYTES),
            budget,
            this);
  }

  /** Adds the offer of multiplexing to the next frame. */
  void offerMultiplexing() {
    offerDue = true;
  }

  /**
   * Returns whether the server has offered multiplexing, and the path is long enough to need it.
   */
  boolean shouldMultiplex() {
    Connection connection = substream.connection();
    if (!offerReceived || connection.limited()) {
      return false;
    }
    long roundTripNanos = connection.stats().rttNanos();
    if (roundTripNanos < 0) {
      var unused = connection.ping();
    }
    return roundTripNanos >= LONG_PATH_NANOS;
  }

  MultiplexLimit newMultiplexLimit(long nowMs) {
    return new MultiplexLimit(
        substream.connection().stats().rttNanos() / 1_000_000, lastFrameBytes, nowMs);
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
    CallFrame sent = frame;
    if (offerDue) {
      offerDue = false;
      sent = frame.withMultiplexOffer(maxMessageBytes);
    }
    send(Varint.delimited(sent.encode()));
  }

  @Override
  public void onFrame(Bytes encoded) {
    int size = encoded.size();
    lastFrameBytes = size;
    try {
      CallFrame frame = CallFrame.decode(encoded, limits);
      // With different limits, one oversized message would reset the substream of many calls.
      if (frame.multiplexMessageBytes() == maxMessageBytes) {
        offerReceived = true;
      }
      onFrame(frame, () -> reader.release(size));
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
