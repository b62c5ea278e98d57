package io.kaiku.durable.actor;

import io.kaiku.durable.core.client.MemberEvent;
import io.kaiku.durable.core.client.SubscriptionMember;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.Tools;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.MDC;

/**
 * Calls the application for the tasks of one member, each task on a virtual thread of its own.
 * Thread-safe.
 */
public final class HandlerRunner {
  private static final Logger LOG = LoggerFactory.getLogger(HandlerRunner.class);

  /**
   * The time after which a task starts no further call, so that progress is committed and buckets
   * can move.
   */
  private static final long TASK_MS = 10;

  /** The bounds of the pause after an outage, which doubles. */
  private static final long MIN_PAUSE_MS = 10;

  private static final long MAX_PAUSE_MS = 1_000;

  private final String description;
  private final Application application;
  private final long timeoutMs;
  private final Tools tools;
  private final Set<Thread> threads = ConcurrentHashMap.newKeySet();
  private final LogThrottle failureLog = new LogThrottle();
  private final LogThrottle permanentLog = new LogThrottle();
  private final LogThrottle timeoutLog = new LogThrottle();
  private final LogThrottle outageLog = new LogThrottle();
  private final AtomicLong pauseMs = new AtomicLong(MIN_PAUSE_MS);
  private volatile boolean stopping;

  /** The code of a consumer. */
  public interface Application {
    /**
     * Returns a handler for the calls of one task, which one thread makes.
     *
     * @param expiredMs see {@link SubscriptionMember#expiredMs}
     */
    Handler newHandler(long expiredMs);

    /**
     * Prepares for storing a dead letter. Returns false if the event needs none, because it has
     * taken effect after all.
     */
    boolean giveUp(MemberEvent.DeadLetter task);

    /** Reports events that the subscription will never receive. */
    void onMissed(long count);
  }

  /** Handles events. */
  @FunctionalInterface
  public interface Handler {
    void handle(MemberEvent.Call call) throws Exception;
  }

  /** Thrown by a {@link Handler} for an event that no further attempt can handle. */
  public static final class PermanentException extends RuntimeException {
    private static final long serialVersionUID = 1;

    public PermanentException(String reason) {
      super(reason, null, false, false);
    }
  }

  /**
   * Thrown by an {@link Application} whose database has failed. The event is handed out again after
   * a pause, and the attempt does not count.
   */
  public static final class OutageException extends RuntimeException {
    private static final long serialVersionUID = 1;

    public OutageException(Exception cause) {
      super(cause.toString(), cause, false, false);
    }
  }

  /**
   * Creates a runner.
   *
   * @param description names the subscription in the log
   * @param timeoutMs the time after which a call is interrupted
   */
  public HandlerRunner(String description, Application application, long timeoutMs, Tools tools) {
    this.description = description;
    this.application = application;
    this.timeoutMs = timeoutMs;
    this.tools = tools;
  }

  String description() {
    return description;
  }

  Counters counters() {
    return tools.counters();
  }

  void run(
      MemberEvent.Handle task, long expiredMs, Consumer<SubscriptionMember.Finished> onFinished) {
    start(
        task,
        onFinished,
        succeeded -> {
          Handler handler = application.newHandler(expiredMs);
          long endMs = task.untilMs();
          for (MemberEvent.Call call : task.calls()) {
            long nowMs = tools.clock().nowMs();
            if (nowMs >= endMs) {
              break;
            }
            endMs = Math.min(endMs, nowMs + TASK_MS);
            handler.handle(call);
            succeeded.incrementAndGet();
            var unused = Thread.interrupted();
            MDC.clear();
          }
        });
  }

  void run(MemberEvent.Missed task, Consumer<SubscriptionMember.Finished> onFinished) {
    long count = task.last() - task.first() + 1;
    tools.counters().count("subscription.missed", count);
    LOG.warn(
        "{} has missed {} events from {}, which have expired or were given up",
        description,
        count,
        task.stream().author());
    start(
        task,
        onFinished,
        succeeded -> {
          application.onMissed(count);
          succeeded.incrementAndGet();
        });
  }

  /**
   * Asks the application to give up an event, and passes the task on to {@code store} if it has.
   */
  void run(
      MemberEvent.DeadLetter task,
      Runnable store,
      Consumer<SubscriptionMember.Finished> onFinished) {
    var isGivenUp = new AtomicBoolean();
    start(
        task,
        result -> {
          if (isGivenUp.get()) {
            store.run();
          } else {
            onFinished.accept(result);
          }
        },
        succeeded -> {
          isGivenUp.set(application.giveUp(task));
          succeeded.incrementAndGet();
        });
  }

  private interface Work {
    void run(AtomicInteger succeeded) throws Exception;
  }

  private void start(
      MemberEvent.Task task, Consumer<SubscriptionMember.Finished> onFinished, Work work) {
    Thread thread =
        Thread.ofVirtual()
            .name("kaiku-subscriber")
            .unstarted(() -> runTask(task, onFinished, work));
    threads.add(thread);
    thread.start();
  }

  private void runTask(
      MemberEvent.Task task, Consumer<SubscriptionMember.Finished> onFinished, Work work) {
    var succeeded = new AtomicInteger();
    SubscriptionMember.Failure failure;
    try {
      failure = attempt(work, succeeded);
    } catch (OutageException e) {
      // The task keeps its slot during the pause, which limits the load on the database.
      var result = new SubscriptionMember.Finished(task.ticket(), succeeded.get(), null);
      var unused = tools.alarms().in(onOutage(e), () -> onFinished.accept(result));
      return;
    } finally {
      threads.remove(Thread.currentThread());
    }
    pauseMs.set(MIN_PAUSE_MS);
    onFinished.accept(new SubscriptionMember.Finished(task.ticket(), succeeded.get(), failure));
  }

  /** Reports an outage, and returns the pause before the next attempt. */
  private long onOutage(OutageException outage) {
    tools.counters().count("subscription.outage");
    long count = outageLog.record(1, tools.clock().nowMs());
    if (count > 0) {
      LOG.warn(
          "{} waits for its database, which has failed {} times since the last warning",
          description,
          count,
          outage.getCause());
    }
    return pauseMs.getAndUpdate(lastMs -> Math.min(MAX_PAUSE_MS, 2 * lastMs));
  }

  /**
   * One timer serves all calls of a task, because the last of them starts within {@link #TASK_MS}.
   */
  private SubscriptionMember.@Nullable Failure attempt(Work work, AtomicInteger succeeded) {
    Thread thread = Thread.currentThread();
    var timedOut = new AtomicBoolean();
    Registration timer =
        tools
            .alarms()
            .in(
                timeoutMs + TASK_MS,
                () -> {
                  timedOut.set(true);
                  onTimeout(thread);
                });
    try {
      work.run(succeeded);
      return null;
    } catch (OutageException e) {
      throw e;
    } catch (PermanentException e) {
      long count = permanentLog.record(1, tools.clock().nowMs());
      if (count > 0) {
        LOG.warn(
            "{} has rejected {} events since the last warning; the latest cause is: {}",
            description,
            count,
            e.getMessage());
      }
      return new SubscriptionMember.Failure(String.valueOf(e.getMessage()), true);
    } catch (Exception | Error e) {
      if (stopping && e instanceof CancellationException) {
        return new SubscriptionMember.Failure(e.toString(), false);
      }
      tools.counters().count("handler.threw");
      long count = failureLog.record(1, tools.clock().nowMs());
      if (count > 0) {
        LOG.warn(
            "the handler of {} has failed {} times since the last warning", description, count, e);
      }
      return new SubscriptionMember.Failure(
          timedOut.get() ? "the handler took more than " + timeoutMs + " ms" : e.toString(), false);
    } finally {
      timer.close();
    }
  }

  private void onTimeout(Thread thread) {
    tools.counters().count("handler.timed_out");
    if (timeoutLog.record(1, tools.clock().nowMs()) > 0) {
      LOG.warn(
          "the handler of {} is interrupted after {} ms; later events of its key wait until it"
              + " returns",
          description,
          timeoutMs);
    }
    thread.interrupt();
  }

  /** From now on, a call that is cancelled is neither logged nor counted as a failure. */
  void onStopping() {
    stopping = true;
  }

  boolean runsOn(Thread thread) {
    return threads.contains(thread);
  }

  /** Interrupts the running calls. */
  void interrupt() {
    threads.forEach(Thread::interrupt);
  }
}
