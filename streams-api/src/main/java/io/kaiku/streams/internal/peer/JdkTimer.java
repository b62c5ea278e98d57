package io.kaiku.streams.internal.peer;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/**
 * Starts the JVM-wide timer thread behind {@link CompletableFuture#orTimeout} and its relatives
 * before a peer uses it.
 *
 * <p>That thread never ends. It inherits the context class loader of the thread that first needs it
 * and, before JDK 24, the protection domains of the classes on that thread's stack. Either would
 * keep an undeployed application in memory.
 */
final class JdkTimer {

  private JdkTimer() {}

  /** Schedules an empty task from a thread that inherits nothing and runs only JDK code. */
  static void start() {
    Executor timer = CompletableFuture.delayedExecutor(0, TimeUnit.SECONDS, Runnable::run);
    CompletableFuture<Boolean> trigger = new CompletableFuture<>();
    var unusedTask = trigger.thenRunAsync(() -> {}, timer);
    var unusedTrigger = trigger.completeAsync(() -> true, JdkTimer::runDetached);
  }

  private static void runDetached(Runnable task) {
    try {
      // Bounded, because busy virtual threads of the application must not hold up the start.
      Thread.ofVirtual().inheritInheritableThreadLocals(false).start(task).join(1_000);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
