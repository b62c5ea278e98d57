package io.kaiku.netty.substream;

/** The single thread to which a substream's state is confined: its connection's event loop. */
public interface SubstreamExecutor {

  /** Returns whether the caller is on that thread. */
  boolean inEventLoop();

  /**
   * Runs a task immediately if the caller is on that thread, and otherwise queues it in order. The
   * task is dropped if the thread has terminated.
   */
  void execute(Runnable task);
}
