package io.kaiku.streams.datagram;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.FrameDecoder;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Substream;
import java.util.concurrent.Flow;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The substream that defines the lifetime of a datagram flow (libp2p specs, pull request 680,
 * "Datagrams"). Its first frame names the application protocol. If the connection has no native
 * datagrams, the following frames carry them, and are dropped when the send buffer is full.
 */
final class ControlStream {
  static final int MAX_FRAME_BYTES = 64 * 1024;

  private final Substream substream;
  private final DatagramBuffer outgoing = new DatagramBuffer(false, () -> {});
  private @Nullable FrameSubscriber reader;

  ControlStream(Substream substream) {
    this.substream = substream;
    outgoing.subscribe(substream.outbound());
  }

  Substream substream() {
    return substream;
  }

  /** Sends a frame. Returns false if it was dropped. */
  boolean send(Bytes frame) {
    return outgoing.offer(Varint.delimited(frame)) == 0;
  }

  /** Closes the write side after the buffered frames. */
  void finish() {
    outgoing.complete(null);
  }

  /**
   * Starts reading, or replaces the callbacks. After the first call, it may only be called from one
   * of these callbacks.
   *
   * @param onEnd called after the last frame, with the failure or null
   */
  void read(Consumer<Bytes> onFrame, Consumer<@Nullable Throwable> onEnd) {
    if (reader == null) {
      reader = new FrameSubscriber(onFrame, onEnd);
      substream.inbound().subscribe(reader);
    } else {
      reader.onFrame = onFrame;
      reader.onEnd = onEnd;
    }
  }

  /** Requests without limit, because datagrams exert no back-pressure. */
  private final class FrameSubscriber implements Flow.Subscriber<Bytes> {
    private final FrameDecoder decoder = new FrameDecoder(MAX_FRAME_BYTES);
    private Consumer<Bytes> onFrame;
    private Consumer<@Nullable Throwable> onEnd;

    FrameSubscriber(Consumer<Bytes> onFrame, Consumer<@Nullable Throwable> onEnd) {
      this.onFrame = onFrame;
      this.onEnd = onEnd;
    }

    @Override
    public void onSubscribe(Flow.Subscription source) {
      source.request(Long.MAX_VALUE);
    }

    @Override
    public void onNext(Bytes chunk) {
      decoder.feed(chunk);
      try {
        for (Bytes frame = decoder.poll(); frame != null; frame = decoder.poll()) {
          onFrame.accept(frame);
        }
      } catch (MalformedException e) {
        substream.reset(ErrorCode.PROTOCOL_VIOLATION);
      }
    }

    @Override
    public void onError(Throwable cause) {
      onEnd.accept(cause);
    }

    @Override
    public void onComplete() {
      onEnd.accept(null);
    }
  }
}
