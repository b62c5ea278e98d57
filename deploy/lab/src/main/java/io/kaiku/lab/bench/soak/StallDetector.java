package io.kaiku.lab.bench.soak;

import io.kaiku.lab.faults.Worker;
import java.time.Duration;

/**
 * Notices that a timer of this process is late, because the machine is busy or the JVM has paused.
 * The timer does not depend on any thread of the bus, so a bus that hangs is not excused.
 */
final class StallDetector {
  /** A sixth of the shortest timeout whose expiry may repeat events, that of a queue group. */
  private static final Duration STALL = Duration.ofMillis(500);

  private static final Duration PERIOD = Duration.ofMillis(100);

  private final Runnable onStall;
  private long lastNanos = System.nanoTime();

  StallDetector(Worker worker, Runnable onStall) {
    this.onStall = onStall;
    worker.every(PERIOD.toMillis(), this::check);
  }

  /** Reports any stall that has happened before this call. */
  synchronized void check() {
    long nowNanos = System.nanoTime();
    if (nowNanos - lastNanos > PERIOD.plus(STALL).toNanos()) {
      onStall.run();
    }
    lastNanos = nowNanos;
  }
}
