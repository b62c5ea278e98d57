package io.kaiku.app.demo;

import java.util.concurrent.TimeUnit;

/**
 * Decides which events belong to the warm-up. The demo's JVMs share one machine, where a JVM that
 * loads and compiles its classes delays the events of all others. Not thread-safe.
 */
final class DemoWarmUp {
  /** How long a JVM goes on compiling after it has joined. */
  static final long SETTLING_SECONDS = 3;

  private long endNanos;

  DemoWarmUp(long nowNanos) {
    prolong(nowNanos);
  }

  /** Records that a JVM is starting. */
  void prolong(long nowNanos) {
    endNanos = nowNanos + TimeUnit.SECONDS.toNanos(SETTLING_SECONDS);
  }

  boolean includes(long nowNanos) {
    return nowNanos - endNanos < 0;
  }
}
