package io.kaiku.node.concurrent;

import com.typesafe.config.Config;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.AbstractExecutorService;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.dispatch.DispatcherPrerequisites;
import org.apache.pekko.dispatch.ExecutorServiceConfigurator;
import org.apache.pekko.dispatch.ExecutorServiceFactory;
import org.apache.pekko.dispatch.ForkJoinExecutorConfigurator;
import org.jspecify.annotations.Nullable;

/**
 * The executor of the default dispatcher in {@code kaiku-pekko.conf}: Pekko's fork-join pool,
 * except that the sender of a message can name another executor for the <em>turn</em> (the run of
 * the actor's mailbox) that the message triggers.
 *
 * <p>Waking a thread costs more than handling a small message. An idle actor therefore handles such
 * a message on the event loop that has read it, or that will write its result. If that turn leaves
 * messages in the mailbox, the actor continues in the pool. In an application's own ActorSystem,
 * every turn runs in the pool.
 */
public final class ActorThreads extends ExecutorServiceConfigurator {
  private static final ThreadLocal<@Nullable Executor> PREFERRED = new ThreadLocal<>();

  private final ExecutorServiceConfigurator pool;

  /** Creates the configurator. Pekko calls this by reflection. */
  public ActorThreads(Config config, DispatcherPrerequisites prerequisites) {
    super(config, prerequisites);
    this.pool =
        new ForkJoinExecutorConfigurator(config.getConfig("fork-join-executor"), prerequisites);
  }

  /**
   * Sends a message to an actor that never blocks.
   *
   * @param preferred runs the actor's next turn if it is idle; null for the pool
   * @param tell sends the message, and does nothing else
   */
  public static void send(@Nullable Executor preferred, Runnable tell) {
    PREFERRED.set(preferred);
    try {
      tell.run();
    } finally {
      PREFERRED.set(null);
    }
  }

  @Override
  public ExecutorServiceFactory createExecutorServiceFactory(String id, ThreadFactory threads) {
    ExecutorServiceFactory factory = pool.createExecutorServiceFactory(id, threads);
    return () -> new Diverting(factory.createExecutorService());
  }

  private static final class Diverting extends AbstractExecutorService {
    private final ExecutorService pool;

    Diverting(ExecutorService pool) {
      this.pool = pool;
    }

    @Override
    public void execute(Runnable turn) {
      try {
        Objects.requireNonNullElse(PREFERRED.get(), pool).execute(turn);
      } catch (RejectedExecutionException shutDown) {
        pool.execute(turn);
      }
    }

    @Override
    public void shutdown() {
      pool.shutdown();
    }

    @Override
    public List<Runnable> shutdownNow() {
      return pool.shutdownNow();
    }

    @Override
    public boolean isShutdown() {
      return pool.isShutdown();
    }

    @Override
    public boolean isTerminated() {
      return pool.isTerminated();
    }

    @Override
    public boolean awaitTermination(long timeout, TimeUnit unit) throws InterruptedException {
      return pool.awaitTermination(timeout, unit);
    }
  }
}
