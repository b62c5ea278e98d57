package io.kaiku.uplink.actor;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.carrier.ByteBudget;
import io.kaiku.node.carrier.FrameReader;
import io.kaiku.node.carrier.FrameWriter;
import io.kaiku.uplink.core.UplinkResponse;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The frames of an uplink's substream, for either side. The state machines bound what is written.
 * Thread-safe.
 */
final class UplinkStream {
  /** The most unreleased bytes that are read, which one frame may exceed. */
  private static final int MAX_UNRELEASED_BYTES = 64 << 10;

  private record Outgoing(Bytes frame, Runnable onTaken) {}

  private final Substream substream;
  private final FrameReader reader;
  private final FrameWriter writer;
  private final Queue<Outgoing> outgoing = new ConcurrentLinkedQueue<>();

  /**
   * Takes over a substream.
   *
   * @param onFrame receives each frame on any thread, once {@link #startReading} has been called
   * @param onEnd receives the reason when reading has ended
   */
  UplinkStream(
      Substream substream, int maxFrameBytes, Consumer<Bytes> onFrame, Consumer<String> onEnd) {
    this.substream = substream;
    this.reader =
        new FrameReader(
            new FrameReader.Credit(
                maxFrameBytes, UplinkResponse.MAX_UNANSWERED, MAX_UNRELEASED_BYTES),
            new ByteBudget(Long.MAX_VALUE), // the credit and the number of uplinks bound the memory
            new FrameReader.Sink() {
              @Override
              public void onFrame(Bytes frame) {
                onFrame.accept(frame);
              }

              @Override
              public void onComplete() {
                onEnd.accept("it closed the uplink");
              }

              @Override
              public void onError(Throwable cause) {
                onEnd.accept(Causes.describe(cause));
              }
            });
    this.writer = new FrameWriter(substream.outbound(), () -> take(outgoing));
    writer.start();
  }

  void startReading() {
    substream.inbound().subscribe(reader);
  }

  /** Returns the flow-control credit of a received frame. */
  void release(int frameBytes) {
    reader.release(frameBytes);
  }

  /**
   * Queues a frame for the next {@link #flush}. The callback runs when the substream has room for
   * it.
   */
  void write(Bytes frame, Runnable onTaken) {
    outgoing.add(new Outgoing(frame, onTaken));
  }

  /**
   * Writes the queued frames as one chunk, which saves headers of the multiplexer and of
   * encryption.
   */
  void flush() {
    writer.wake();
  }

  /** Closes the substream for writing after the queued frames. */
  void finish() {
    writer.finish();
  }

  void reset() {
    substream.reset(ErrorCode.NO_ERROR);
  }

  private static @Nullable Bytes take(Queue<Outgoing> queue) {
    List<Outgoing> taken = Stream.generate(queue::poll).takeWhile(Objects::nonNull).toList();
    taken.forEach(next -> next.onTaken.run());
    return taken.isEmpty()
        ? null
        : Bytes.join(
            taken.stream().map(next -> Varint.delimited(next.frame)).toArray(Bytes[]::new));
  }
}
