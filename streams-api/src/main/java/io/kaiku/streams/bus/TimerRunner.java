package io.kaiku.streams.bus;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.actor.TableClient;
import io.kaiku.durable.actor.TableFeed;
import io.kaiku.durable.core.consume.DueTimers;
import io.kaiku.durable.core.consume.DueTimers.Ending;
import io.kaiku.durable.core.consume.TableFollower;
import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.DueTime;
import io.kaiku.durable.core.rpc.DurableMessage.FoundRow;
import io.kaiku.durable.core.rpc.DurableMessage.TableExtent;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.TableRow;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.kernel.access.OwnedName;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.kernel.text.Printable;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.Registration;
import io.kaiku.streams.cluster.Owner;
import io.kaiku.streams.internal.cluster.RunningOwner;
import io.kaiku.streams.internal.cluster.RunningTerm;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.observe.OperationPoint;
import io.kaiku.streams.internal.observe.RunningOperation;
import io.kaiku.streams.internal.peer.DurableRuntime;
import io.kaiku.streams.internal.spi.ViewMemory;
import io.kaiku.streams.observe.BusObserver;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Fires the timers in the buckets that this peer owns. One thread follows the table, one waits for
 * the next due time, and each due timer has its own; {@link DueTimers} makes the decisions.
 */
final class TimerRunner<T> implements RunningOwner.Duty {
  private static final Logger LOG = LoggerFactory.getLogger(Timers.class);

  /** The buckets that are gained within this time share one reading of the table. */
  private static final long GATHER_MS = 20;

  private static final long RETRY_MS = 1_000;
  private static final long FULL_RETRY_MS = 10_000;
  private static final Backoff SETTLE_PAUSES = new Backoff(250, 30_000);

  private final Timers<T> timers;
  private final Timers.Handler<T> handler;
  private final DurableRuntime runtime;
  private final TableClient client;
  private final RunningOwner owner;
  private final Counters counters;
  private final OperationPoint point;
  private final LongConsumer delays;
  private final LogThrottle failureLog = new LogThrottle();

  // The lock guards the following fields.
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition changed = lock.newCondition();
  private final Condition finished = lock.newCondition();
  private final DueTimers due = new DueTimers();
  private final Map<Integer, RunningTerm> terms = new HashMap<>();
  private final Map<Thread, RunningTerm> running = new HashMap<>();
  private @Nullable TableFeed feed;
  private long loadDueMs = Long.MAX_VALUE;
  private long heapBytes;
  private boolean hasEnded;

  TimerRunner(Timers<T> timers, Timers.Handler<T> handler) {
    Peer peer = timers.peer;
    this.timers = timers;
    this.handler = handler;
    this.runtime = peer.runtime().durable();
    this.client = runtime.module().tables();
    this.owner = new RunningOwner(peer, new OwnedName(OwnedName.Kind.TIMERS, timers.name()), this);
    this.counters = peer.counters("cluster");
    this.point =
        peer.runtime().observations().point(BusObserver.Kind.PROCESS, timers.name(), "timers");
    this.delays =
        Metrics.timer(
            MetricNames.TIMER_DELAY,
            Map.of("peer", Metrics.peerTag(peer.id()), "name", timers.name()),
            owner::onEnded);
  }

  Owner start() {
    onClockAdvanced();
    owner.onEnded(() -> update(this::end));
    owner.start().addGauge("timers", () -> read(due::size));
    Thread.ofVirtual().name("kaiku-timers").start(this::dispatch);
    return owner;
  }

  private void end() {
    hasEnded = true;
    terms.clear();
    onTermsChanged();
  }

  private <R> R read(Supplier<R> step) {
    lock.lock();
    try {
      return step.get();
    } finally {
      lock.unlock();
    }
  }

  private void update(Runnable step) {
    lock.lock();
    try {
      step.run();
      ViewMemory.SHARED.add(due.heapBytes() - heapBytes);
      heapBytes = due.heapBytes();
      changed.signal();
    } finally {
      lock.unlock();
    }
  }

  private long nowMs() {
    return runtime.tools().clock().nowMs();
  }

  @Override
  public String site() {
    TableRules rules = findTable().map(table -> table.spec().table()).orElse(null);
    if (rules == null || rules.writers().equals(TableRules.EVERY_SITE) || rules.expiryMs() != 0) {
      throw DurableFailure.refused(
          DurableFailure.Kind.UNAVAILABLE,
          "timers need a table whose keys do not expire, without sites or with a home site");
    }
    return owner.await(client.get(timers.name(), "", true)).table().site();
  }

  /** A missing table is no refusal, because another service may be about to declare it. */
  private Optional<TopicEntry> findTable() {
    try {
      return owner.await(runtime.module().catalogue().find(timers.name()));
    } catch (DurableFailure e) {
      throw e.isRefused() && !e.isDenied()
          ? new DurableFailure(DurableFailure.Kind.UNAVAILABLE, Causes.describe(e))
          : e;
    }
  }

  @Override
  public void onClockAdvanced() {
    update(() -> due.setAdvance(runtime.timerAdvanceMs()));
  }

  @Override
  public void serve(RunningTerm term) {
    update(
        () -> {
          terms.put(term.bucket(), term);
          loadDueMs = Math.min(loadDueMs, nowMs() + GATHER_MS);
          onTermsChanged();
        });
    term.onOverdue(
        () ->
            ApiFutures.runCallback(
                () ->
                    update(
                        () ->
                            running.forEach(
                                (thread, own) -> {
                                  if (own.equals(term)) {
                                    thread.interrupt();
                                  }
                                }))));
    term.awaitEnd();
    update(
        () -> {
          terms.remove(term.bucket(), term);
          onTermsChanged();
          while (running.containsValue(term)) {
            finished.awaitUninterruptibly();
          }
        });
  }

  private void onTermsChanged() {
    due.setBuckets(BucketOffsets.filter(-1, terms::containsKey));
    if (terms.isEmpty()) {
      closeFeed();
    }
  }

  private void closeFeed() {
    Optional.ofNullable(feed).ifPresent(TableFeed::close);
    feed = null;
  }

  private void dispatch() {
    lock.lock();
    try {
      while (!hasEnded) {
        long nowMs = nowMs();
        if (nowMs >= loadDueMs) {
          load();
        }
        if (due.takeClockRequest(nowMs)) {
          var unused =
              client
                  .get(timers.name(), "", true)
                  .thenAcceptAsync(found -> onClock(found.table(), nowMs), ApiFutures::runCallback);
        }
        for (String id = due.poll(nowMs); id != null; id = due.poll(nowMs)) {
          begin(id);
        }
        var unused =
            changed.await(Math.min(due.pauseMs(nowMs), loadDueMs - nowMs), TimeUnit.MILLISECONDS);
      }
    } catch (InterruptedException e) {
      owner.abort();
    } finally {
      lock.unlock();
    }
  }

  private void onClock(TableExtent extent, long sentMs) {
    update(() -> due.onClock(extent, sentMs, nowMs()));
    owner.moveTo(extent.site());
  }

  /** Reads the table from its start. The known timers stay, and go on firing meanwhile. */
  private void load() {
    closeFeed();
    loadDueMs = Long.MAX_VALUE;
    try {
      TableFeed opened = terms.isEmpty() ? null : client.follow(timers.name(), true);
      feed = opened;
      if (opened != null) {
        Thread.ofVirtual().name("kaiku-timers").start(() -> follow(opened));
      }
    } catch (DurableFailure e) {
      loadDueMs = nowMs() + RETRY_MS;
    }
  }

  private void follow(TableFeed opened) {
    try {
      while (true) {
        if (opened.take() instanceof TableFollower.Rows(KeptBatch record, int fromIndex)) {
          ViewMemory.SHARED.requireRoom(timers.name(), 0);
          List<TableRow> rows =
              IntStream.range(fromIndex, record.count())
                  .filter(record::setsRow)
                  .mapToObj(TableRow.readerOf(record))
                  .toList();
          update(
              () -> {
                if (opened.equals(feed)) {
                  rows.forEach(due::onRow);
                }
              });
        }
      }
    } catch (DurableException e) {
      loadAgain(
          opened,
          FULL_RETRY_MS,
          "those that this process owns do not fit into half of its heap, beside its views, so some"
              + " are late; raise the heap, or start more replicas");
    } catch (DurableFailure | InterruptedException e) {
      loadAgain(opened, RETRY_MS, Causes.describe(e));
    }
  }

  private void loadAgain(TableFeed failed, long pauseMs, String cause) {
    update(
        () -> {
          if (failed.equals(feed)) {
            closeFeed();
            loadDueMs = nowMs() + pauseMs;
            warn("the timers of " + timers.name() + " cannot be read: " + cause, null);
          }
        });
  }

  private void begin(String id) {
    RunningTerm term = Objects.requireNonNull(terms.get(RunningTerm.bucketOf(id)));
    Thread thread =
        Thread.ofVirtual()
            .name("kaiku-timer")
            .unstarted(
                () -> {
                  Ending ending = Ending.KEEPERS_FAILED;
                  try {
                    owner.adoptThread();
                    ending = fire(id, term);
                  } catch (CompletionException e) {
                    warn(
                        "a timer of "
                            + timers.name()
                            + " waits for its keepers: "
                            + Causes.describe(ApiFutures.cause(e)),
                        null);
                  } finally {
                    onEnded(id, ending);
                  }
                });
    running.put(thread, term);
    thread.start();
  }

  private void onEnded(String id, Ending ending) {
    update(
        () -> {
          due.onEnded(id, ending, nowMs());
          running.remove(Thread.currentThread());
          finished.signalAll();
        });
  }

  private Ending fire(String id, RunningTerm term) {
    long sentMs = nowMs();
    FoundRow found = client.get(timers.name(), id, true).join();
    DueTime time = read(() -> due.confirm(id, found, sentMs, nowMs()));
    TableRow row = found.row();
    if (time == null || row == null) {
      return Ending.SETTLED;
    }
    // After a change of the table's home, the keepers of this term no longer decide.
    if (owner.moveTo(found.table().site()) || !term.isValid()) {
      return Ending.KEEPERS_FAILED;
    }
    delays.accept(
        TimeUnit.MILLISECONDS.toNanos(Math.max(0, read(() -> due.clockMs(nowMs())) - time.atMs())));
    if (!handle(
        row, new Scheduled<>(timers.table.rowOf(row), time, read(() -> due.attemptOf(id))))) {
      return Ending.HANDLER_FAILED;
    }
    var unusedFlag = Thread.interrupted();
    // Only the write is repeated, so that keepers which refuse it cause no further calls.
    for (int failures = 0; ; failures++) {
      try {
        var unused = settle(id, row, time).toCompletableFuture().join();
        return Ending.SETTLED;
      } catch (CompletionException e) {
        warn(
            "a timer of "
                + timers.name()
                + " has fired, but cannot be updated: "
                + Causes.describe(ApiFutures.cause(e)),
            null);
        if (term.awaitEnd(SETTLE_PAUSES.delayMs(failures))) {
          return Ending.KEEPERS_FAILED;
        }
      }
    }
  }

  /** Deletes a timer that has fired or moves it, unless it has been written since. */
  private CompletionStage<?> settle(String id, TableRow row, DueTime time) {
    DueTime next = time.nextAfter(read(() -> due.clockMs(nowMs())));
    var version = new Version(row.version());
    return next == null
        ? timers.raw.delete(id, version)
        : timers
            .raw
            .withHeaders(timers.table.rowOf(row).headers())
            .withHeaders(Map.of(DueTime.HEADER, next.toString()))
            .replace(id, version, row.value());
  }

  private boolean handle(TableRow row, Scheduled<T> timer) {
    // A periodic timer would prolong the trace of its first write for ever.
    RunningOperation operation = point.start(timer.period().isPresent() ? Map.of() : row.headers());
    Registration scope = operation.enter();
    try (scope) {
      handler.handle(timer);
      operation.end(null);
      counters.count("timer.fired");
      return true;
    } catch (Exception | Error e) {
      operation.end(e);
      counters.count("timer.failed");
      warn(
          "the handler of the timer "
              + Printable.replaceControls(timer.id(), '?')
              + " of "
              + timers.name()
              + " has failed, and runs again after a pause",
          e);
      return false;
    }
  }

  private void warn(String text, @Nullable Throwable cause) {
    if (failureLog.record(1, nowMs()) > 0) {
      LOG.warn(text, cause);
    }
  }
}
