package io.kaiku.node.concurrent;

import com.typesafe.config.Config;
import java.io.Closeable;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;
import org.apache.pekko.actor.AbstractScheduler;
import org.apache.pekko.actor.Cancellable;
import org.apache.pekko.actor.Scheduler;
import org.apache.pekko.actor.SchedulerException;
import org.apache.pekko.actor.SchedulerTask;
import org.apache.pekko.event.LoggingAdapter;
import scala.concurrent.ExecutionContext;
import scala.concurrent.duration.FiniteDuration;

/**
 * The scheduler in {@code kaiku-pekko.conf}. Pekko's own wakes for every tick of 10 ms, which is
 * the largest cost of an idle peer, and it prolongs shorter delays to one or two ticks. This one
 * sleeps until a task is due. A delay below one tick is exact, and longer ones end at a tick, so
 * that they share a wake-up.
 *
 * <p>The JDK's executor would wake its thread for each new timeout that is the earliest, although
 * most are cancelled at once.
 */
public final class TicklessScheduler extends AbstractScheduler implements Closeable {
  /** Keeps the sums of times from overflowing. It is 73 years. */
  private static final long MAX_DELAY_NANOS = Long.MAX_VALUE / 4;

  private final LongSupplier clock;
  private final long originNanos;
  private final long tickNanos;
  private final Thread thread;

  /** Its monitor guards all mutable state, including that of the tasks. */
  private final NavigableSet<Task> tasks = new TreeSet<>(TicklessScheduler::byDueTime);

  private long lastSerial;
  private long wakeNanos = Long.MAX_VALUE;
  private volatile boolean isClosed;

  private final class Task implements Cancellable {
    final Runnable action;
    final ExecutionContext executor;

    /** Zero if it runs once. */
    final long periodNanos;

    long dueNanos;
    long serial;

    /** When it is due without rounding, which keeps a fixed rate from drifting. */
    long exactNanos;

    volatile boolean isCancelled;

    Task(Runnable action, ExecutionContext executor, long periodNanos) {
      this.action = action;
      this.executor = executor;
      this.periodNanos = periodNanos;
    }

    void start() {
      try {
        executor.execute(periodNanos == 0 ? action : this::runAndRepeat);
      } catch (RuntimeException | Error e) {
        executor.reportFailure(e);
      }
    }

    private void runAndRepeat() {
      try {
        action.run();
        var unused = enqueue(this, exactNanos, periodNanos);
      } catch (SchedulerException e) {
        // Pekko ends the messages to a terminated actor this way.
      }
    }

    @Override
    public boolean cancel() {
      synchronized (tasks) {
        if (!tasks.remove(this) && (periodNanos == 0 || isCancelled)) {
          return false;
        }
        isCancelled = true;
      }
      if (action instanceof SchedulerTask task) {
        executor.execute(task::cancelled);
      }
      return true;
    }

    @Override
    public boolean isCancelled() {
      return isCancelled;
    }
  }

  /** Creates the scheduler. Pekko calls this by reflection. */
  public TicklessScheduler(Config config, LoggingAdapter unusedLog, ThreadFactory threads) {
    this(
        config.getDuration("pekko.scheduler.tick-duration", TimeUnit.NANOSECONDS),
        System::nanoTime,
        threads);
    thread.start();
  }

  /** Creates a scheduler whose thread has not started. */
  TicklessScheduler(long tickNanos, LongSupplier clock, ThreadFactory threads) {
    this.clock = clock;
    this.originNanos = clock.getAsLong();
    this.tickNanos = Math.max(1, tickNanos);
    this.thread = threads.newThread(this::run);
  }

  private static int byDueTime(Task one, Task other) {
    return one.dueNanos == other.dueNanos
        ? Long.compare(one.serial, other.serial)
        : Long.compare(one.dueNanos, other.dueNanos);
  }

  @Override
  public Cancellable scheduleOnce(
      FiniteDuration delay, Runnable action, ExecutionContext executor) {
    return add(new Task(action, executor, 0), delay.toNanos());
  }

  /** Pekko implements {@code scheduleAtFixedRate} with this method. */
  @Override
  @SuppressWarnings("deprecation")
  public Cancellable schedule(
      FiniteDuration delay, FiniteDuration period, Runnable action, ExecutionContext executor) {
    requirePositive(period);
    return add(new Task(action, executor, period.toNanos()), delay.toNanos());
  }

  @Override
  public Cancellable scheduleWithFixedDelay(
      FiniteDuration delay, FiniteDuration period, Runnable action, ExecutionContext executor) {
    requirePositive(period);
    return super.scheduleWithFixedDelay(delay, period, action, executor);
  }

  private static void requirePositive(FiniteDuration period) {
    if (period.toNanos() <= 0) {
      throw new IllegalArgumentException("the period of a task must be positive: " + period);
    }
  }

  @Override
  public double maxFrequency() {
    return 1e9 / (double) tickNanos;
  }

  private Task add(Task task, long delayNanos) {
    if (delayNanos <= 0 && task.periodNanos == 0 && !isClosed) {
      task.executor.execute(task.action);
    } else if (!enqueue(task, nowNanos(), delayNanos)) {
      // Pekko recognises a closed scheduler by this cause.
      var cause = new SchedulerException("cannot enqueue after timer shutdown");
      throw new IllegalStateException(cause.msg(), cause);
    }
    return task;
  }

  private boolean enqueue(Task task, long fromNanos, long delayNanos) {
    synchronized (tasks) {
      if (isClosed || task.isCancelled) {
        return false;
      }
      task.exactNanos = fromNanos + Math.clamp(delayNanos, 0, MAX_DELAY_NANOS);
      task.dueNanos =
          delayNanos < tickNanos
              ? task.exactNanos
              : Math.ceilDiv(task.exactNanos, tickNanos) * tickNanos;
      task.serial = ++lastSerial;
      tasks.add(task);
      if (task.dueNanos >= wakeNanos) {
        return true;
      }
      wakeNanos = task.dueNanos;
    }
    LockSupport.unpark(thread);
    return true;
  }

  private void run() {
    while (!isClosed) {
      long sleepNanos = startDue();
      var unused = Thread.interrupted();
      // Starting a task may have used up the permit of close().
      LockSupport.parkNanos(this, isClosed ? 0 : sleepNanos);
    }
  }

  /** Starts the tasks that are due, and returns the time until the next one. */
  long startDue() {
    while (true) {
      Task due;
      synchronized (tasks) {
        wakeNanos = tasks.isEmpty() ? Long.MAX_VALUE : tasks.first().dueNanos;
        long sleepNanos = wakeNanos - nowNanos();
        if (sleepNanos > 0) {
          return sleepNanos;
        }
        due = tasks.removeFirst();
      }
      due.start();
    }
  }

  private long nowNanos() {
    return clock.getAsLong() - originNanos;
  }

  /** Discards the tasks, except those that shut the dispatchers down, which it runs. */
  @Override
  public void close() {
    List<Task> left;
    synchronized (tasks) {
      isClosed = true;
      left = List.copyOf(tasks);
      tasks.clear();
    }
    LockSupport.unpark(thread);
    for (Task task : left) {
      try {
        if (task.action instanceof Scheduler.TaskRunOnClose) {
          task.action.run();
        }
      } catch (RuntimeException e) {
        task.executor.reportFailure(e);
      }
    }
  }
}
