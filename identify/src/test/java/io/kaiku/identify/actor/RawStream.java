package io.kaiku.identify.actor;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.Substream;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;

/** Reads and writes raw bytes on a stream, ignoring flow control. */
final class RawStream implements Flow.Subscriber<Bytes> {
  private final Substream substream;
  private final CompletableFuture<Bytes> atEnd = new CompletableFuture<>();
  private Bytes received = Bytes.EMPTY;
  private CompletableFuture<Bytes> enough = new CompletableFuture<>();
  private int wanted = Integer.MAX_VALUE;

  RawStream(Substream substream) {
    this.substream = substream;
    substream
        .outbound()
        .onSubscribe(
            new Flow.Subscription() {
              @Override
              public void request(long n) {}

              @Override
              public void cancel() {}
            });
    substream.inbound().subscribe(this);
  }

  Substream substream() {
    return substream;
  }

  RawStream write(Bytes bytes) {
    substream.outbound().onNext(bytes);
    return this;
  }

  RawStream closeWrite() {
    substream.outbound().onComplete();
    return this;
  }

  /** Returns all received bytes once the remote side has closed. */
  CompletionStage<Bytes> readToEnd() {
    return atEnd;
  }

  /** Returns all received bytes once there are at least this many. */
  synchronized CompletionStage<Bytes> readAtLeast(int bytes) {
    wanted = bytes;
    enough = new CompletableFuture<>();
    check();
    return enough;
  }

  @Override
  public void onSubscribe(Flow.Subscription subscription) {
    subscription.request(Long.MAX_VALUE);
  }

  @Override
  public synchronized void onNext(Bytes bytes) {
    received = received.concat(bytes);
    check();
  }

  @Override
  public void onError(Throwable cause) {
    atEnd.completeExceptionally(cause);
  }

  @Override
  public synchronized void onComplete() {
    atEnd.complete(received);
  }

  private void check() {
    if (received.size() >= wanted) {
      enough.complete(received);
    }
  }
}
