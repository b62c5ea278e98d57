package io.kaiku.netty.substream;

/** The thread that a substream belongs to. */
public interface SubstreamExecutor {

  /** Whether the caller is on it. */
  boolean inEventLoop();

  /**
   * Runs a task on it: now if the caller is on it, else in order with others; dropped when the
   * thread has ended.
   */
  void execute(Runnable task);
}
