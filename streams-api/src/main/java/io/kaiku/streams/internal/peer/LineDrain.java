package io.kaiku.streams.internal.peer;

import io.kaiku.kernel.net.ByteLink;
import io.kaiku.kernel.net.Line;
import io.kaiku.node.PeerHandle;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.Stream;

/**
 * Lets a closing device wait until its line is quiet, which can take much longer than a shutdown
 * otherwise may. Thread-safe.
 */
final class LineDrain {

  /** Each round watches the line for as long as it takes to carry this many bytes. */
  private static final int WINDOW_BYTES = 3_000;

  private static final long MIN_WINDOW_NANOS = TimeUnit.MILLISECONDS.toNanos(300);
  private static final long MAX_WAIT_NANOS = TimeUnit.MINUTES.toNanos(10);
  private final LongAdder sent = new LongAdder();

  /** Returns a line whose output this object counts. */
  Line counting(Line line) {
    return new Line(
        line.name(),
        line.bitsPerSecond(),
        () -> {
          ByteLink.Streams streams = line.link().open();
          return new ByteLink.Streams(
              streams.in(),
              new FilterOutputStream(streams.out()) {
                @Override
                public void write(byte[] bytes, int offset, int length) throws IOException {
                  out.write(bytes, offset, length);
                  sent.add(length);
                }
              });
        });
  }

  /** Completes when the line is quiet or dead, or after ten minutes. It never fails. */
  CompletionStage<Void> await(PeerHandle device, Line line) {
    return await(device, line, System.nanoTime() + MAX_WAIT_NANOS);
  }

  /**
   * Each round also waits for pings. That of a circuit follows its data, so a pause after lost
   * packets does not look quiet.
   */
  private CompletionStage<Void> await(PeerHandle device, Line line, long endNanos) {
    long before = sent.sum();
    long windowNanos = Math.max(MIN_WINDOW_NANOS, line.nanosFor(WINDOW_BYTES));
    // A quarter of what the line could carry leaves room for acknowledgements and pings.
    long quietBytes = WINDOW_BYTES * windowNanos / line.nanosFor(WINDOW_BYTES) / 4;
    Stream<CompletableFuture<?>> pings =
        device.swarm().peers().stream()
            .flatMap(peer -> peer.connections().stream())
            .map(connection -> connection.ping().toCompletableFuture());
    CompletableFuture<?> window =
        new CompletableFuture<Void>().completeOnTimeout(null, windowNanos, TimeUnit.NANOSECONDS);
    return CompletableFuture.allOf(
            Stream.concat(pings, Stream.of(window)).toArray(CompletableFuture<?>[]::new))
        .orTimeout(endNanos - System.nanoTime(), TimeUnit.NANOSECONDS)
        .handle(
            (done, failure) ->
                sent.sum() - before >= quietBytes && endNanos - System.nanoTime() > 0)
        .thenCompose(
            isBusy ->
                isBusy ? await(device, line, endNanos) : CompletableFuture.completedStage(null));
  }
}
