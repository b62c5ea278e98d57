package io.kaiku.node.concurrent;

import java.util.concurrent.Executor;
import java.util.concurrent.locks.LockSupport;
import org.slf4j.MDC;

/**
 * Runs a task that calls user callbacks, on one thread of an executor at a time. It is a {@link
 * DrainLoop} that also isolates each callback from the next one.
 */
public final class SerialExecutor {
  /**
   * How long callbacks may follow one another before other virtual threads may run on the carrier
   * thread.
   */
  private static final long SLICE_NANOS = 10_000_000;

  private static final long PAUSE_NANOS = 200_000;

  /**
   * The threshold for detecting contention: if parking a virtual thread takes at least this long,
   * another busy thread is assumed to have used its carrier thread in the meantime.
   */
  private static final long CONTENDED_NANOS = 1_000_000;

  private final DrainLoop loop;
  private final Executor executor;
  private long sliceStartNanos;

  /**
   * Creates an idle executor.
   *
   * @param task must not throw
   */
  public SerialExecutor(Executor executor, Runnable task) {
    this.loop = new DrainLoop(task);
    this.executor =
        drain ->
            executor.execute(
                () -> {
                  sliceStartNanos = System.nanoTime();
                  drain.run();
                });
  }

  /** Returns an executor that starts a virtual thread whenever it is woken while idle. */
  public static SerialExecutor onVirtualThreads(String name, Runnable task) {
    Thread.Builder threads = Thread.ofVirtual().name(name);
    return new SerialExecutor(threads::start, task);
  }

  /** Requests a run of the task that starts after this call. */
  public void wake() {
    loop.signal(executor);
  }

  /**
   * Isolates a user callback from the next one; the task calls this after each. It clears the
   * interrupt flag and the MDC, and gives up the carrier thread at the end of a time slice, because
   * the JVM never preempts a virtual thread.
   */
  public void afterCallback() {
    var unused = Thread.interrupted();
    MDC.clear();
    if (System.nanoTime() - sliceStartNanos >= SLICE_NANOS) {
      pause();
      sliceStartNanos = System.nanoTime();
    }
  }

  /**
   * Lets other virtual threads run. On JDK 25 a carrier thread stays with one scheduler queue until
   * that queue is empty, so {@link Thread#yield} lets no thread from another queue run. Parking
   * empties the queue. Busy threads that take turns would keep it filled, so a thread that had to
   * wait for its turn parks a second time.
   */
  private static void pause() {
    long startNanos = System.nanoTime();
    LockSupport.parkNanos(PAUSE_NANOS);
    if (System.nanoTime() - startNanos >= CONTENDED_NANOS) {
      LockSupport.parkNanos(PAUSE_NANOS);
    }
  }
}
