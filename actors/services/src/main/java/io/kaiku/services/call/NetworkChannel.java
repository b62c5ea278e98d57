package io.kaiku.services.call;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.carrier.ByteBudget;
import io.kaiku.node.carrier.FrameWriter;
import io.kaiku.services.core.Status;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.Flow;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** A channel on a substream. Subclasses define the framing. */
abstract class NetworkChannel extends CallChannel {
  static final Status CALLER_GONE =
      Status.of(Status.CANCELLED, "the caller has cancelled the call or is gone");

  private static final int MAX_JOINED_BYTES = 8 << 10;

  final Substream substream;

  private final FrameWriter writer;

  /** Guarded by its monitor. Under the channel's lock, contending senders would park. */
  private final Deque<Bytes> outbox = new ArrayDeque<>(2);

  private final AtomicLong queuedBytes = new AtomicLong();

  NetworkChannel(Substream substream) {
    this.substream = substream;
    this.writer = new FrameWriter(substream.outbound(), this::poll);
  }

  /**
   * Returns the running channel of a substream, with the framing of its protocol.
   *
   * @param share the budget for its input; null to discard that without reading it
   */
  static CallChannel start(Substream substream, int maxMessageBytes, @Nullable ByteBudget share) {
    ByteBudget budget = share == null ? new ByteBudget(0) : share;
    NetworkChannel channel =
        ServiceProtocols.isFramed(substream.protocol())
            ? new FramedChannel(substream, maxMessageBytes, budget)
            : new RawChannel(substream, maxMessageBytes, budget);
    channel.writer.start();
    if (share == null) {
      channel.discardInput();
    }
    substream.inbound().subscribe(channel.reader());
    // A reset after the end of the input reaches no subscriber.
    var unused =
        substream
            .closed()
            .thenAccept(
                end -> {
                  if (!end.finished()) {
                    channel.onFailure(
                        substream.direction() == Direction.OUTBOUND ? statusOf(end) : CALLER_GONE);
                  }
                });
    return channel;
  }

  /** Returns the subscriber for the substream's input. */
  abstract Flow.Subscriber<Bytes> reader();

  /** Makes the {@link #reader} ignore all input. Call it before that is subscribed. */
  abstract void discardInput();

  final void send(Bytes bytes) {
    boolean isFirst;
    synchronized (outbox) {
      isFirst = outbox.isEmpty();
      outbox.add(bytes);
      queuedBytes.addAndGet(bytes.size());
    }
    if (isFirst) {
      wakeWriter();
    }
  }

  /** Writes on the event loop, which then takes all frames that have been queued meanwhile. */
  private void wakeWriter() {
    try {
      substream.connection().loop().execute(writer::wake);
    } catch (RejectedExecutionException stopped) {
      writer.wake();
    }
  }

  /** Resets the substream because its input is malformed or exceeds a limit. */
  final void refuse(Throwable cause) {
    boolean exhausted = cause instanceof ByteBudget.ExhaustedException;
    onFailure(
        Status.of(
            exhausted ? Status.RESOURCE_EXHAUSTED : Status.INTERNAL,
            "the remote peer's data was refused: " + Causes.describe(cause)));
    reset(exhausted ? ErrorCode.RESOURCE_LIMIT_EXCEEDED : ErrorCode.PROTOCOL_VIOLATION);
  }

  @Override
  final boolean hasRoom() {
    return queuedBytes.get() < MAX_QUEUED_BYTES;
  }

  @Override
  final void whenClosed(Runnable action) {
    var unused = substream.closed().thenRun(action);
  }

  @Override
  final void finish() {
    writer.finish();
  }

  @Override
  final void reset(ErrorCode code) {
    substream.reset(code);
  }

  /** Joins small frames, because each chunk costs a signal in every layer below. */
  private @Nullable Bytes poll() {
    List<Bytes> frames = new ArrayList<>();
    int size = 0;
    synchronized (outbox) {
      while (!outbox.isEmpty()
          && (size == 0 || outbox.element().size() <= MAX_JOINED_BYTES - size)) {
        frames.add(outbox.remove());
        size += frames.getLast().size();
      }
    }
    if (queuedBytes.getAndAdd(-size) >= MAX_QUEUED_BYTES) {
      signalWritable();
    }
    return frames.size() > 1
        ? Bytes.join(frames.toArray(Bytes[]::new))
        : frames.isEmpty() ? null : frames.getFirst();
  }

  private static Status statusOf(End end) {
    String description = "the substream was " + end.sentence();
    if (end.by() == End.By.PEER && end.code().equals(ErrorCode.PROTOCOL_NEGOTIATION_FAILED)) {
      return Status.refusal(Status.UNAVAILABLE, "the peer does not serve it");
    }
    if (end.code().equals(ErrorCode.PROTOCOL_VIOLATION)) {
      return Status.of(
          Status.INTERNAL,
          description + "; both peers need the same kaiku.services.max-message-bytes");
    }
    return Status.of(
        end.code().equals(ErrorCode.RESOURCE_LIMIT_EXCEEDED)
            ? Status.RESOURCE_EXHAUSTED
            : end.code().equals(ErrorCode.GATED) ? Status.PERMISSION_DENIED : Status.UNAVAILABLE,
        description);
  }
}
