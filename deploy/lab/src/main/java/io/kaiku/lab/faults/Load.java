package io.kaiku.lab.faults;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * A thread that sends at a rate. After a stall it makes up for at most one second, so a sender that
 * was blocked cannot hide that with a burst.
 */
public final class Load {
  private static final long SECOND_NANOS = 1_000_000_000;

  private final CountDownLatch stopping = new CountDownLatch(1);
  private final Thread thread;

  /**
   * Starts to send. An exception fails the worker.
   *
   * @param period the least time between two bursts
   * @param limit the number of items after which it ends by itself
   * @param send sends one item, and may block
   */
  public Load(Worker worker, double perSecond, Duration period, long limit, Runnable send) {
    thread =
        Thread.ofPlatform()
            .start(
                () -> {
                  try {
                    run((long) (SECOND_NANOS / perSecond), period.toNanos(), limit, send);
                  } catch (InterruptedException | RuntimeException | Error e) {
                    worker.fail(e);
                  }
                });
  }

  /** Stops some loads and removes them from the list. Nothing is sent after it has returned. */
  public static void stopAll(List<Load> loads) throws InterruptedException {
    loads.forEach(load -> load.stopping.countDown());
    while (!loads.isEmpty()) {
      loads.removeLast().thread.join();
    }
  }

  private void run(long intervalNanos, long periodNanos, long limit, Runnable send)
      throws InterruptedException {
    long dueNanos = System.nanoTime();
    for (long sent = 0; sent < limit; sent++) {
      long earlyNanos = dueNanos - System.nanoTime();
      if (stopping.await(
          earlyNanos > 0 ? Math.max(earlyNanos, periodNanos) : 0, TimeUnit.NANOSECONDS)) {
        return;
      }
      dueNanos += intervalNanos + Math.max(0, -earlyNanos - SECOND_NANOS);
      send.run();
    }
  }
}
