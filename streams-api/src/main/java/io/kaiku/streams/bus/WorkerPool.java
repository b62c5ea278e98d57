package io.kaiku.streams.bus;

import io.kaiku.node.concurrent.SerialExecutor;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs the work of one consumer on a bounded number of virtual threads. Thread-safe.
 *
 * @param <W> the state of a worker, which one thread uses at a time
 */
final class WorkerPool<W> {
  private final Supplier<@Nullable Consumer<W>> source;
  private final List<Worker> workers = new ArrayList<>();
  private final Deque<Worker> idle = new ArrayDeque<>();

  /**
   * Creates idle workers.
   *
   * @param source starts the next piece of work, or returns null. It is called under a lock.
   */
  WorkerPool(int size, Supplier<W> newState, Supplier<@Nullable Consumer<W>> source) {
    this.source = source;
    for (int i = 0; i < size; i++) {
      workers.add(new Worker(newState.get()));
    }
    idle.addAll(workers);
  }

  /** Signals that the source may have work. */
  void signal() {
    Worker worker;
    synchronized (this) {
      worker = idle.poll();
    }
    if (worker != null) {
      worker.executor.wake();
    }
  }

  /** Returns whether a worker has last run on this thread. */
  boolean runsOn(Thread thread) {
    return workers.stream().anyMatch(worker -> thread.equals(worker.thread));
  }

  private synchronized @Nullable Consumer<W> nextOrRest(Worker worker) {
    Consumer<W> work = source.get();
    if (work == null) {
      idle.push(worker);
    }
    return work;
  }

  private final class Worker {
    final SerialExecutor executor = SerialExecutor.onVirtualThreads("kaiku-subscriber", this::run);
    volatile @Nullable Thread thread;

    private final W state;

    Worker(W state) {
      this.state = state;
    }

    private void run() {
      thread = Thread.currentThread();
      for (Consumer<W> work = nextOrRest(this); work != null; work = nextOrRest(this)) {
        signal();
        work.accept(state);
        executor.afterCallback();
      }
    }
  }
}
