package io.kaiku.app.perf;

import io.kaiku.kernel.bytes.Bytes;
import java.util.concurrent.CompletableFuture;

/** A subscriber that counts and discards bytes. */
final class ByteCounter implements EagerSubscriber<Bytes> {
  private final CompletableFuture<Long> total = new CompletableFuture<>();
  private long bytes;

  /** Completes with the number of bytes received when the remote peer closes its side. */
  CompletableFuture<Long> total() {
    return total;
  }

  @Override
  public void onNext(Bytes chunk) {
    bytes += chunk.size();
  }

  @Override
  public void onError(Throwable cause) {
    total.completeExceptionally(cause);
  }

  @Override
  public void onComplete() {
    total.complete(bytes);
  }
}
