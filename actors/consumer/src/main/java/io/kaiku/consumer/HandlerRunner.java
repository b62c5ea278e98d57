package io.kaiku.consumer;

import io.kaiku.kernel.limit.Backoff;
import io.kaiku.kernel.queue.Job;
import io.kaiku.kernel.queue.KeyedQueue;
import io.kaiku.kernel.queue.Outcome;
import io.kaiku.kernel.queue.ProgressTracker;
import io.kaiku.kernel.queue.Task;
import io.kaiku.node.concurrent.SerialExecutor;
import io.kaiku.node.protocol.Alarms;
import io.kaiku.node.protocol.Registration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs the tasks of a {@link KeyedQueue} on virtual threads, and its timers. A thread takes its
 * next task directly from the queue, so an event needs no message to the source. Thread-safe.
 *
 * <p>One lock guards the queue and the state of the source that tracks its progress. The source
 * uses both only within {@link #update} and {@link #read}. The application is never called under
 * the lock.
 */
public final class HandlerRunner<J extends Job<J>> {
  private static final Backoff OUTAGE_PAUSE = new Backoff(10, 1_000);

  private final KeyedQueue<J> queue;
  private final Application<J> application;
  private final Runnable wakeSource;
  private final FailureLog log;
  private final LongSupplier clock;
  private final Alarms alarms;
  private final Object lock = new Object();
  private final Set<Worker> workers = new HashSet<>();
  private final Deque<Handler<J>> idleHandlers = new ArrayDeque<>();

  private @Nullable Timer timer;
  private long pauseMs = OUTAGE_PAUSE.minMs();
  private boolean closed;
  private volatile boolean handingOver;

  /** The code of a consumer. */
  @FunctionalInterface
  public interface Application<J extends Job<J>> {

    /** Returns a handler, which one thread uses at a time. It must neither block nor throw. */
    Handler<J> newHandler(HandlerRunner<J> runner);

    /** Stores a dead letter, and returns whether that has succeeded. It may block. */
    default boolean storeDeadLetter(J job) {
      throw new UnsupportedOperationException("the source stores no dead letters");
    }
  }

  /**
   * Passes the jobs of a task to the application. It may throw {@link PermanentException}, {@link
   * DeclinedException} and {@link OutageException}.
   */
  @FunctionalInterface
  public interface Handler<J extends Job<J>> {
    void handle(Task<J> task) throws Exception;
  }

  /**
   * Creates an idle runner.
   *
   * @param wakeSource runs outside the lock when {@link ProgressTracker#takeWakeUp} asks for it,
   *     and must not block
   * @param clock returns the time of the source in milliseconds
   */
  public HandlerRunner(
      KeyedQueue<J> queue,
      Application<J> application,
      Runnable wakeSource,
      FailureLog log,
      LongSupplier clock,
      Alarms alarms) {
    this.queue = queue;
    this.application = application;
    this.wakeSource = wakeSource;
    this.log = log;
    this.clock = clock;
    this.alarms = alarms;
  }

  /** Makes a change under the lock, and starts the tasks that it has made possible. */
  public void update(Runnable change) {
    Runnable effects;
    synchronized (lock) {
      change.run();
      effects = dispatch(clock.getAsLong());
    }
    effects.run();
  }

  /** Returns a value that is computed under the lock. */
  public <R> R read(Supplier<R> query) {
    synchronized (lock) {
      return query.get();
    }
  }

  /**
   * Settles a task for the application. Returns false if the task is already settled or revoked, or
   * the runner is closed.
   */
  public boolean settle(Task<J> task, Outcome outcome) {
    boolean isSettled =
        updateIfOpen(
            () -> {
              long nowMs = clock.getAsLong();
              return !queue.isRevoked(task, nowMs) && queue.settle(task, outcome, nowMs);
            });
    if (isSettled && outcome instanceof Outcome.Failed failed) {
      log.onThrown(subjectOf(task) + ": " + failed.cause(), null);
    } else if (isSettled && outcome instanceof Outcome.Rejected(String cause)) {
      log.onRejected(subjectOf(task), cause);
    }
    return isSettled;
  }

  /**
   * Sets the deadline of a task to some time from now. Returns false if the task is settled,
   * overdue or revoked, or the runner is closed.
   */
  public boolean extend(Task<J> task, long durationMs) {
    return updateIfOpen(
        () -> {
          long nowMs = clock.getAsLong();
          return queue.extend(task, nowMs + durationMs, nowMs);
        });
  }

  /** See {@link KeyedQueue#requireDemand}. */
  public void requireDemand() {
    update(() -> queue.requireDemand(clock.getAsLong()));
  }

  /** See {@link KeyedQueue#excuseOutages}. */
  public void excuseOutages() {
    update(queue::excuseOutages);
  }

  /** Adds demand for some calls. */
  public void request(long calls) {
    update(() -> queue.request(calls));
  }

  /** See {@link KeyedQueue#releaseUnacknowledged}. */
  public void releaseUnacknowledged() {
    List<Task<J>> released = new ArrayList<>();
    update(() -> released.addAll(queue.releaseUnacknowledged(clock.getAsLong())));
    released.forEach(Task::notifyUnanswered);
  }

  private boolean updateIfOpen(BooleanSupplier change) {
    var result = new AtomicBoolean();
    update(() -> result.set(!closed && change.getAsBoolean()));
    return result.get();
  }

  /**
   * Stops starting tasks. A running call that throws before its deadline then leaves its event to
   * the next consumer without counting an attempt, because a shutdown is the likely cause.
   */
  public void onHandOver() {
    handingOver = true;
  }

  /** Returns whether the given thread is one of those that call the handler. */
  public boolean runsOn(Thread thread) {
    return read(() -> workers.stream().anyMatch(worker -> thread.equals(worker.thread)));
  }

  /** Interrupts the running calls whose events are not settled. */
  public void interrupt() {
    read(() -> claim(task -> task.jobs().getFirst().isRunning())).forEach(Worker::interrupt);
  }

  /** Starts no further task, and cancels the timer. Running calls go on. */
  public void close() {
    Timer last;
    synchronized (lock) {
      closed = true;
      last = timer;
    }
    if (last != null) {
      last.cancel();
    }
  }

  /** Takes all tasks that can start. Returns what must then be done outside the lock. */
  private Runnable dispatch(long nowMs) {
    List<Runnable> effects = new ArrayList<>(0);
    for (Task<J> task = poll(nowMs); task != null; task = poll(nowMs)) {
      var worker =
          new Worker(
              task, idleHandlers.isEmpty() ? application.newHandler(this) : idleHandlers.pop());
      workers.add(worker);
      effects.add(worker.executor::wake);
    }
    long dueMs = queue.nextTimerMs(nowMs);
    if (!closed && dueMs < (timer == null ? Long.MAX_VALUE : timer.dueMs)) {
      if (timer != null) {
        effects.add(timer::cancel);
      }
      timer = new Timer(dueMs);
      effects.add(timer::start);
    }
    if (queue.progress().takeWakeUp()) {
      effects.add(wakeSource);
    }
    return () -> effects.forEach(Runnable::run);
  }

  private @Nullable Task<J> poll(long nowMs) {
    return closed || handingOver ? null : queue.poll(nowMs);
  }

  /**
   * Returns the workers to interrupt. They take no further task, which the interrupt could hit
   * instead.
   */
  private List<Worker> claim(Predicate<Task<J>> condition) {
    List<Worker> claimed = workers.stream().filter(worker -> condition.test(worker.task)).toList();
    claimed.forEach(worker -> worker.interrupted = true);
    return claimed;
  }

  private static Object subjectOf(Task<?> task) {
    List<?> jobs = task.jobs();
    return jobs.size() == 1
        ? jobs.getFirst()
        : "a batch of " + jobs.size() + " that begins with " + jobs.getFirst();
  }

  private final class Timer {
    final long dueMs;
    private final CompletableFuture<Registration> alarm = new CompletableFuture<>();

    Timer(long dueMs) {
      this.dueMs = dueMs;
    }

    void start() {
      Thread starter = Thread.currentThread();
      alarm.complete(
          alarms.in(
              Math.max(1, dueMs - clock.getAsLong()),
              () -> {
                // A scheduler that has terminated runs its task at once, which would recurse
                // without end.
                if (alarm.isDone() || !starter.equals(Thread.currentThread())) {
                  fire();
                }
              }));
    }

    void cancel() {
      var unused = alarm.thenAccept(Registration::close);
    }

    private void fire() {
      Set<Task<J>> late = new HashSet<>();
      List<Worker> overdue = new ArrayList<>();
      update(
          () -> {
            timer = equals(timer) ? null : timer;
            if (late.addAll(queue.expire(clock.getAsLong()))) {
              overdue.addAll(claim(late::contains));
            }
          });
      overdue.forEach(Worker::interrupt);
      for (Task<J> task : late) {
        if (task.isRevoked()) {
          log.onRevoked(subjectOf(task));
        } else {
          log.onTimeout(subjectOf(task));
        }
      }
      late.forEach(Task::notifyUnanswered);
    }
  }

  /** One thread, which ends when the queue has no task for it. */
  private final class Worker {
    final SerialExecutor executor = SerialExecutor.onVirtualThreads("kaiku-subscriber", this::run);
    final Handler<J> handler;
    Task<J> task;
    volatile @Nullable Thread thread;
    volatile boolean interrupted;

    Worker(Task<J> first, Handler<J> handler) {
      this.task = first;
      this.handler = handler;
    }

    void interrupt() {
      Thread current = thread;
      if (current != null) {
        current.interrupt();
      }
    }

    private void run() {
      thread = Thread.currentThread();
      if (interrupted) {
        interrupt();
      }
      Outcome outcome;
      do {
        outcome = call();
        executor.afterCallback();
      } while (takeNext(outcome));
    }

    /** Returns the outcome, or null if the application settles the task. */
    private @Nullable Outcome call() {
      try {
        if (task.storesDeadLetter()) {
          return application.storeDeadLetter(task.jobs().getFirst())
              ? Outcome.SUCCEEDED
              : new Outcome.Failed("its dead letter is not stored");
        }
        handler.handle(task);
        return queue.policy().acknowledgesExplicitly() && !task.jobs().getFirst().isNotice()
            ? null
            : Outcome.SUCCEEDED;
      } catch (OutageException e) {
        log.onOutage(subjectOf(task), e.getCause());
        pause();
        return Outcome.RELEASED;
      } catch (DeclinedException e) {
        log.onDeclined(subjectOf(task), String.valueOf(e.getMessage()));
        return new Outcome.Declined(String.valueOf(e.getMessage()));
      } catch (PermanentException e) {
        if (task.jobs().size() == 1) {
          log.onRejected(subjectOf(task), String.valueOf(e.getMessage()));
        }
        return new Outcome.Rejected(String.valueOf(e.getMessage()));
      } catch (Throwable e) {
        return onThrown(e);
      }
    }

    private Outcome onThrown(Throwable cause) {
      if (read(task::isRevoked)) {
        return Outcome.RELEASED;
      }
      if (!(handingOver && cause instanceof CancellationException)) {
        log.onThrown(subjectOf(task), cause);
      }
      if (read(task::isOverdue)) {
        return new Outcome.Failed(queue.policy().timeoutCause());
      }
      return handingOver ? Outcome.RELEASED : new Outcome.Failed(cause.toString());
    }

    /**
     * Waits after an outage. The task counts towards the concurrency meanwhile, which limits the
     * load on the database.
     */
    private void pause() {
      long delayMs;
      synchronized (lock) {
        queue.extend(task, Long.MAX_VALUE, clock.getAsLong());
        delayMs = pauseMs;
        pauseMs = OUTAGE_PAUSE.nextMs(pauseMs);
      }
      var elapsed = new CompletableFuture<Boolean>();
      var unused = alarms.in(delayMs, () -> elapsed.complete(true));
      elapsed.join();
    }

    /** Ends the task, and returns whether this worker has another. */
    private boolean takeNext(@Nullable Outcome outcome) {
      Task<J> next;
      Runnable effects;
      synchronized (lock) {
        long nowMs = clock.getAsLong();
        if (outcome != null) {
          queue.settle(task, outcome, nowMs);
        }
        queue.onReturned(task);
        pauseMs = outcome instanceof Outcome.Released ? pauseMs : OUTAGE_PAUSE.minMs();
        next = interrupted ? null : poll(nowMs);
        if (next == null) {
          workers.remove(this);
          idleHandlers.push(handler);
        } else {
          task = next;
        }
        effects = dispatch(nowMs);
      }
      effects.run();
      return next != null;
    }
  }
}
