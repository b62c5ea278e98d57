package io.kaiku.lab.bench.bus;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Publishes numbered events from one thread, at most one credit window ahead of the slowest
 * subscriber. None of the systems slows a publisher for a slow handler, so without the window each
 * would drop events.
 */
final class LoadGenerator {
  private static final long PROBE_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final long CREDIT_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

  /** How long the publisher waits for subscribers that make no progress. */
  private static final long STALL_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(30);

  private final BusClient client;
  private final SharedProgress progress;
  private final int size;
  private final int window;

  /** The sequence number of the next event. */
  private long next = 1;

  /** The first sequence number for which there is no credit yet. */
  private long limit;

  private boolean stalled;

  LoadGenerator(BusClient client, SharedProgress progress, int size, int window) {
    this.client = client;
    this.progress = progress;
    this.size = size;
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
      if (System.nanoTime() - startNanos > 2 * STALL_TIMEOUT_NANOS) {
        return false;
      }
      client.publish(Payload.create(size, Payload.PROBE));
      LockSupport.parkNanos(PROBE_INTERVAL_NANOS);
    }
    return true;
  }

  /** Publishes as fast as the window allows, until {@link SharedProgress#stop} or a stall. */
  void flood() {
    while (!progress.isStopped() && awaitCredit()) {
      client.publish(Payload.create(size, next++));
    }
  }

  /** Publishes events on a fixed schedule, each with the time just before its publication. */
  void pace(int perSecond, long count) {
    long startNanos = System.nanoTime();
    for (long i = 0; i < count && awaitCredit(); i++) {
      long dueNanos = startNanos + i * TimeUnit.SECONDS.toNanos(1) / perSecond;
      for (long now = System.nanoTime(); now - dueNanos < 0; now = System.nanoTime()) {
        LockSupport.parkNanos(dueNanos - now);
      }
      byte[] payload = Payload.create(size, next++);
      Payload.setSentNanos(payload, System.nanoTime());
      client.publish(payload);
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
    long position = progress.slowest();
    long movedNanos = System.nanoTime();
    while (position < wanted && !stalled) {
      LockSupport.parkNanos(CREDIT_POLL_NANOS);
      long current = progress.slowest();
      if (current != position) {
        position = current;
        movedNanos = System.nanoTime();
      }
      stalled = System.nanoTime() - movedNanos > STALL_TIMEOUT_NANOS;
    }
    return position;
  }
}
