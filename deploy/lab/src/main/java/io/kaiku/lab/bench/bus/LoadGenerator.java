package io.kaiku.lab.bench.bus;

import io.kaiku.lab.bench.process.Parking;
import io.kaiku.lab.bench.worker.EventContent;
import io.kaiku.lab.bench.worker.Payload;
import java.util.Arrays;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;

/**
 * Publishes numbered events on topics at random, at most one credit window ahead of the slowest
 * subscriber. None of the systems slows a publisher for a slow handler, so without the window each
 * would drop events.
 */
final class LoadGenerator {
  private static final long PROBE_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final int CREDIT_POLL_MS = 1;

  /** How long the publisher waits for subscribers that make no progress. */
  private static final int STALL_TIMEOUT_S = 30;

  private final BusClient client;
  private final SharedProgress progress;
  private final int size;
  private final int window;
  private final int topics;
  private final byte[] content;
  private final SplittableRandom random = new SplittableRandom(1);

  /** The last sequence number of each stream. */
  private final long[] sequences;

  private int contentOffset;

  /** The number of the next event among those of all streams. */
  private long next = 1;

  /** The first number for which there is no credit yet. */
  private long limit;

  private boolean stalled;

  /** The events of a run. The streams take the topics in turn. */
  record Shape(int bytes, EventContent content, int topics, int streams) {}

  LoadGenerator(BusClient client, SharedProgress progress, Shape shape, int window) {
    this.client = client;
    this.progress = progress;
    this.size = shape.bytes;
    this.topics = shape.topics;
    this.content = shape.content.sample();
    this.sequences = new long[shape.streams];
    this.window = window;
  }

  long published() {
    return next - 1;
  }

  /** Returns whether the publisher has given up waiting for a subscriber. */
  boolean stalled() {
    return stalled;
  }

  /** Publishes probes until every subscriber has received one. Returns false on a timeout. */
  boolean probe() {
    long startNanos = System.nanoTime();
    while (progress.slowest() == 0) {
      if (System.nanoTime() - startNanos > TimeUnit.SECONDS.toNanos(2L * STALL_TIMEOUT_S)) {
        return false;
      }
      for (int stream = 0; stream < sequences.length; stream++) {
        client.publish(stream % topics, payloadOf(stream, Payload.PROBE));
      }
      LockSupport.parkNanos(PROBE_INTERVAL_NANOS);
    }
    return true;
  }

  /** Publishes as fast as the window allows, until {@link SharedProgress#stop} or a stall. */
  void flood() {
    while (!progress.isStopped() && awaitCredit()) {
      int stream = random.nextInt(sequences.length);
      client.publish(stream % topics, nextPayload(stream));
    }
  }

  /** Floods from several threads, each of which awaits the acknowledgement of every event. */
  void floodAndWait(int threads) {
    Executor platformThreads = task -> Thread.ofPlatform().daemon().start(task);
    IntStream.range(0, threads)
        .mapToObj(
            index ->
                CompletableFuture.runAsync(() -> floodAndWait(index, threads), platformThreads))
        .toList()
        .forEach(CompletableFuture::join);
  }

  private void floodAndWait(int thread, int threads) {
    int ownStreams = Math.ceilDiv(sequences.length - thread, threads);
    while (!progress.isStopped()) {
      int stream;
      byte[] payload;
      synchronized (this) {
        if (!awaitCredit()) {
          return;
        }
        stream = thread + threads * random.nextInt(ownStreams);
        payload = nextPayload(stream);
      }
      client.publishAndWait(stream % topics, payload);
    }
  }

  private byte[] nextPayload(int stream) {
    next++;
    return payloadOf(stream, ++sequences[stream]);
  }

  private byte[] payloadOf(int stream, long sequence) {
    int from = contentOffset + size > content.length ? 0 : contentOffset;
    contentOffset = from + size;
    byte[] payload = Arrays.copyOfRange(content, from, contentOffset);
    Payload.setHeader(payload, stream, sequence);
    return payload;
  }

  /** Publishes events on a fixed schedule, each with the time just before its publication. */
  void pace(int perSecond, long count) {
    long startNanos = System.nanoTime();
    for (long i = 0; i < count && awaitCredit(); i++) {
      Parking.untilDue(startNanos, i, perSecond);
      int stream = random.nextInt(sequences.length);
      byte[] payload = nextPayload(stream);
      Payload.setSentNanos(payload, System.nanoTime());
      client.publish(stream % topics, payload);
    }
  }

  /** Waits until the subscribers have handled the last event, or have stalled. */
  void drain() {
    var unused = awaitPosition(next);
  }

  private boolean awaitCredit() {
    if (next >= limit) {
      limit = awaitPosition(next - window + 1) + window;
    }
    return next < limit;
  }

  /** Waits until the slowest subscriber reaches a position or stalls, and returns its position. */
  private long awaitPosition(long wanted) {
    long position =
        Parking.whileAdvancing(
            progress::slowest, stalled ? 0 : wanted, CREDIT_POLL_MS, STALL_TIMEOUT_S);
    stalled |= position < wanted;
    return position;
  }
}
