package io.kaiku.lab.bench.rpc;

import io.kaiku.lab.bench.worker.EventContent;
import io.kaiku.lab.bench.worker.Payload;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.Function;
import java.util.function.LongSupplier;

/**
 * Keeps a fixed number of calls to an echo service in flight, checks each response, and records its
 * latency.
 */
final class CallLoad {
  /** Longer latencies are recorded as this one. */
  private static final int MAX_MICROS = 1_000_000;

  private final Function<byte[], CompletionStage<byte[]>> echo;
  private final byte[] sample = EventContent.JSON.sample();
  private final int bytes;
  private final LongSupplier nanoTime;
  private final AtomicLongArray callsByMicros = new AtomicLongArray(MAX_MICROS + 1);
  private final AtomicLong started = new AtomicLong();
  private final AtomicInteger callers = new AtomicInteger();
  private final CompletableFuture<Void> done = new CompletableFuture<>();

  /** The figures of one run. */
  record Result(double callsPerSecond, int p50Micros, int p99Micros) {}

  CallLoad(Function<byte[], CompletionStage<byte[]>> echo, int bytes, LongSupplier nanoTime) {
    this.echo = echo;
    this.bytes = bytes;
    this.nanoTime = nanoTime;
  }

  /** Runs the load once. It fails at the first call that fails or has a wrong response. */
  CompletableFuture<Result> run(int inFlight, int seconds) {
    long startNanos = nanoTime.getAsLong();
    callers.set(inFlight);
    for (int i = 0; i < inFlight; i++) {
      call(startNanos + TimeUnit.SECONDS.toNanos(seconds));
    }
    return done.thenApply(
        unused ->
            new Result(
                started.get() * 1e9 / (nanoTime.getAsLong() - startNanos),
                percentile(50),
                percentile(99)));
  }

  /** Returns the number of calls so far. */
  long calls() {
    return started.get();
  }

  private void call(long endNanos) {
    byte[] request = Payload.create(sample, bytes, started.incrementAndGet());
    long startNanos = nanoTime.getAsLong();
    var unused =
        echo.apply(request)
            .thenAccept(
                response -> {
                  long nowNanos = nanoTime.getAsLong();
                  if (!Arrays.equals(request, response)) {
                    throw new IllegalStateException("a response differs from its request");
                  }
                  callsByMicros.incrementAndGet(
                      (int) Math.min((nowNanos - startNanos) / 1_000, MAX_MICROS));
                  if (nowNanos - endNanos < 0 && !done.isDone()) {
                    call(endNanos);
                  } else if (callers.decrementAndGet() == 0) {
                    done.complete(null);
                  }
                })
            .exceptionally(
                failure -> {
                  done.completeExceptionally(failure);
                  return null;
                });
  }

  private int percentile(int percent) {
    long remaining = Math.ceilDiv(started.get() * percent, 100);
    int micros = -1;
    while (remaining > 0) {
      remaining -= callsByMicros.get(++micros);
    }
    return micros;
  }
}
