package io.kaiku.services.call;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.services.core.CallFrame;
import io.kaiku.services.core.Status;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;

/** A channel to a service of the same peer, which passes frames in memory. */
final class LocalChannel extends CallChannel {
  /** The estimated memory of a frame without its messages. */
  private static final int FRAME_BYTES = 1_024;

  private final AtomicLong queuedBytes = new AtomicLong();
  private final LocalChannel other;
  private final CompletableFuture<Void> finished = new CompletableFuture<>();

  /** Creates both ends. */
  LocalChannel() {
    this.other = new LocalChannel(this);
  }

  private LocalChannel(LocalChannel other) {
    this.other = other;
  }

  LocalChannel otherEnd() {
    return other;
  }

  @Override
  void enqueue(CallFrame frame) {
    long bytes = frame.messageBytes() + FRAME_BYTES;
    queuedBytes.addAndGet(bytes);
    other.onFrame(
        frame,
        () -> {
          queuedBytes.addAndGet(-bytes);
          signalWritable();
        });
  }

  @Override
  boolean hasRoom() {
    return queuedBytes.get() < MAX_QUEUED_BYTES;
  }

  @Override
  void whenClosed(Runnable action) {
    var unused = finished.runAfterBoth(other.finished, action);
  }

  @Override
  void finish() {
    other.onEnd();
    finished.complete(null);
  }

  @Override
  void reset(ErrorCode code) {
    other.onFailure(Status.of(Status.CANCELLED, "the other end has aborted the call"));
    finished.complete(null);
    other.finished.complete(null);
  }
}
