package io.kaiku.streams.internal.flow;

import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.slf4j.MDC;

/**
 * Runs one piece of work again and again, never twice at a time, as often as it is asked to; what
 * is asked while it runs is folded into one more run.
 */
public final class Serial {

  /** How long callbacks may follow one another before other virtual threads get the carrier. */
  private static final long SLICE_NANOS = 10_000_000;

  private static final long PAUSE_NANOS = 200_000;

  /** A pause that takes this long was spent waiting behind another busy thread. */
  private static final long CONTENDED_NANOS = 1_000_000;

  private final Executor executor;
  private final Runnable work;
  private final AtomicInteger asked = new AtomicInteger();
  private long sliceStartNanos;

  /**
   * Creates an idle one.
   *
   * @param work must not throw
   */
  public Serial(Executor executor, Runnable work) {
    this.executor = executor;
    this.work = work;
  }

  /** On virtual threads, each of which lives as long as there is work. */
  public static Serial onVirtualThreads(String name, Runnable work) {
    Thread.Builder threads = Thread.ofVirtual().name(name);
    return new Serial(threads::start, work);
  }

  /** Asks for a run that begins after this call. */
  public void wake() {
    if (asked.getAndIncrement() == 0) {
      executor.execute(this::run);
    }
  }

  /**
   * Isolates a user callback from the next one; the work calls this after each. It clears the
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
   * On JDK 25 a carrier stays with one scheduler queue until that queue is empty, so {@link
   * Thread#yield} lets no thread from another queue run. Parking empties the queue. Busy threads
   * that take turns would keep it filled, so one that had to wait for its turn parks a second time.
   */
  private static void pause() {
    long startNanos = System.nanoTime();
    LockSupport.parkNanos(PAUSE_NANOS);
    if (System.nanoTime() - startNanos >= CONTENDED_NANOS) {
      LockSupport.parkNanos(PAUSE_NANOS);
    }
  }

  private void run() {
    sliceStartNanos = System.nanoTime();
    int seen = asked.get();
    while (true) {
      work.run();
      int left = asked.addAndGet(-seen);
      if (left == 0) {
        return;
      }
      seen = left;
    }
  }
}
