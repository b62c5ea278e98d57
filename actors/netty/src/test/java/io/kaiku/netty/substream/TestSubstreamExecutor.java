package io.kaiku.netty.substream;

import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;

/** A single thread that stands in for an event loop. */
final class TestSubstreamExecutor implements SubstreamExecutor, AutoCloseable {
  private volatile Thread thread;
  private final ExecutorService executor =
      Executors.newSingleThreadExecutor(
          task -> {
            thread = new Thread(task, "lane");
            thread.setDaemon(true);
            return thread;
          });

  @Override
  public boolean inEventLoop() {
    return Thread.currentThread().equals(thread);
  }

  @Override
  public void execute(Runnable task) {
    if (inEventLoop()) {
      task.run();
    } else {
      later(task);
    }
  }

  /** Queues a task, even if the caller is on the executor's thread. */
  void later(Runnable task) {
    try {
      executor.execute(task);
    } catch (RejectedExecutionException closed) {
      assert executor.isShutdown();
    }
  }

  @Override
  public void close() {
    executor.shutdownNow();
  }
}
