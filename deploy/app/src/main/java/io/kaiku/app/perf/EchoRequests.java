package io.kaiku.app.perf;

import io.kaiku.app.peer.CommandFutures;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerSubstream;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;

/**
 * A request-response workload: small requests that the server echoes, each on its own substream.
 */
public final class EchoRequests {
  public static final String PROTOCOL = "/echo/1.0.0";

  private static final int BYTES = 128;
  private static final long TIMEOUT_S = 600;

  private final Supplier<CompletionStage<PeerSubstream>> open;
  private final long[] latencyNanos;
  private final AtomicInteger started = new AtomicInteger();
  private final AtomicInteger completed = new AtomicInteger();
  private final CompletableFuture<long[]> all = new CompletableFuture<>();

  private EchoRequests(Supplier<CompletionStage<PeerSubstream>> open, int count) {
    this.open = open;
    this.latencyNanos = new long[count];
  }

  /** Serves the echo protocol. */
  public static void serve(Peer peer) {
    var unused =
        peer.accept(
            substream -> substream.publisherInPlace().subscribe(substream.subscriber()), PROTOCOL);
  }

  /**
   * Sends {@code count} requests, with up to {@code concurrency} in flight.
   *
   * @return the latency of each request, in nanoseconds
   */
  public static long[] run(
      Supplier<CompletionStage<PeerSubstream>> open, int count, int concurrency) {
    var requests = new EchoRequests(open, count);
    for (int i = 0; i < concurrency; i++) {
      requests.next();
    }
    return CommandFutures.await(requests.all, "the requests", TIMEOUT_S);
  }

  /** Sends one request on a substream, and completes when the whole response has arrived. */
  public static CompletionStage<Void> send(
      Flow.Publisher<Bytes> in, Flow.Subscriber<? super Bytes> out) {
    var response = new ByteCounter();
    in.subscribe(response);
    ByteGenerator.start(out, Bytes.EMPTY, BYTES);
    return response
        .total()
        .thenAccept(
            bytes -> {
              if (bytes != BYTES) {
                throw new IllegalStateException("unexpected response size: " + bytes + " bytes");
              }
            });
  }

  private void next() {
    int number = started.getAndIncrement();
    if (number >= latencyNanos.length) {
      return;
    }
    long startNanos = System.nanoTime();
    var unused =
        open.get()
            .thenCompose(substream -> send(substream.publisherInPlace(), substream.subscriber()))
            .whenComplete(
                (response, failure) -> {
                  latencyNanos[number] = System.nanoTime() - startNanos;
                  if (failure != null) {
                    all.completeExceptionally(failure);
                  } else if (completed.incrementAndGet() == latencyNanos.length) {
                    all.complete(latencyNanos);
                  } else {
                    next();
                  }
                });
  }
}
