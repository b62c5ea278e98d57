package io.kaiku.keepergroup;

import io.kaiku.durable.core.group.GroupLog;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Sends no request while the keeper or the log makes no progress, so that the other members elect
 * one of themselves. Stepping down would need Ratis's threads and its lock, which may be the ones
 * that hang. The member still votes and stores entries if it can. Thread-safe.
 */
final class StallGuard implements RaftTransport {
  final Progress keeper = new Progress();
  final Progress log = new Progress();
  private final RaftTransport transport;

  /** Something that is watched from its first sign of progress on. */
  static final class Progress {
    private volatile @Nullable Long lastNanos;
    private volatile @Nullable Long noticedNanos;

    void record() {
      lastNanos = System.nanoTime();
      noticedNanos = null;
    }

    void unwatch() {
      lastNanos = null;
    }

    boolean isStalled() {
      Long last = lastNanos;
      return last != null
          && TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - last) > GroupLog.STALL_MS;
    }

    /**
     * Returns whether it is still stalled a second after that was noticed, which rules out a pause
     * of the whole process.
     */
    boolean hangs() {
      Long noticed =
          isStalled() ? Objects.requireNonNullElseGet(noticedNanos, System::nanoTime) : null;
      noticedNanos = noticed;
      return noticed != null && System.nanoTime() - noticed > TimeUnit.SECONDS.toNanos(1);
    }
  }

  StallGuard(RaftTransport transport) {
    this.transport = transport;
  }

  @Override
  public CompletableFuture<Bytes> call(PeerId to, List<Bytes> request) {
    return keeper.isStalled() || log.isStalled()
        ? CompletableFuture.failedFuture(new IOException("this keeper makes no progress"))
        : transport.call(to, request);
  }

  @Override
  public long receivedBytes(PeerId from) {
    return transport.receivedBytes(from);
  }

  @Override
  public void listen(Responder responder) {
    transport.listen(responder);
  }

  @Override
  public void close() {
    transport.close();
  }
}
