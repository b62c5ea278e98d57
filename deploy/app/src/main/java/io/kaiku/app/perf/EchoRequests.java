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

/** Small questions that come back as they are, each on a substream of its own. */
public final class EchoRequests {
  public static final String PROTOCOL = "/echo/1.0.0";

  private static final int BYTES = 128;
  private static final long RUN_S = 600;

  private final Supplier<CompletionStage<PeerSubstream>> open;
  private final long[] eachNanos;
  private final AtomicInteger begun = new AtomicInteger();
  private final AtomicInteger answered = new AtomicInteger();
  private final CompletableFuture<long[]> all = new CompletableFuture<>();

  private EchoRequests(Supplier<CompletionStage<PeerSubstream>> open, int count) {
    this.open = open;
    this.eachNanos = new long[count];
  }

  /** Answers them. */
  public static void serve(Peer peer) {
    var unused =
        peer.accept(
            substream -> substream.publisherInPlace().subscribe(substream.subscriber()), PROTOCOL);
  }

  /**
   * Asks so many, some of them at the same time.
   *
   * @return how long each took, in nanoseconds
   */
  public static long[] run(Supplier<CompletionStage<PeerSubstream>> open, int count, int atOnce) {
    var requests = new EchoRequests(open, count);
    for (int i = 0; i < atOnce; i++) {
      requests.next();
    }
    return CommandFutures.await(requests.all, "the answers", RUN_S);
  }

  /** Asks one on a substream; completes when its answer is there. */
  public static CompletionStage<Void> ask(
      Flow.Publisher<Bytes> in, Flow.Subscriber<? super Bytes> out) {
    var answer = new ByteCounter();
    in.subscribe(answer);
    ByteGenerator.into(out, Bytes.EMPTY, BYTES);
    return answer
        .total()
        .thenAccept(
            bytes -> {
              if (bytes != BYTES) {
                throw new IllegalStateException("an answer has " + bytes + " bytes");
              }
            });
  }

  private void next() {
    int number = begun.getAndIncrement();
    if (number >= eachNanos.length) {
      return;
    }
    long beganNanos = System.nanoTime();
    var unused =
        open.get()
            .thenCompose(substream -> ask(substream.publisherInPlace(), substream.subscriber()))
            .whenComplete(
                (answer, failure) -> {
                  eachNanos[number] = System.nanoTime() - beganNanos;
                  if (failure != null) {
                    all.completeExceptionally(failure);
                  } else if (answered.incrementAndGet() == eachNanos.length) {
                    all.complete(eachNanos);
                  } else {
                    next();
                  }
                });
  }
}
