package io.kaiku.streams.internal.jdbc;

import io.kaiku.node.metrics.LogThrottle;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/**
 * Runs all outbox publishers that a peer has on one table, with one thread and one connection. It
 * never waits for a single topic, so a topic without keepers delays no other. It ends with its last
 * outbox publisher.
 */
public final class OutboxLoop {
  private static final int SESSION_TIMEOUT_MS = 60_000;

  /** The pause after a failure. It is long enough for another outbox publisher to take over. */
  private static final int RETRY_MS = 2_000;

  /** How often the outbox publishers that stand by try to take over. */
  private static final int STANDBY_MS = 1_000;

  /** How often the table is checked for rows that no notification has announced. */
  private static final int POLL_MS = 5_000;

  /**
   * How often an idle loop checks for stopped outbox publishers. Without notifications it also
   * polls.
   */
  private static final int TICK_MS = 250;

  /** How often notifications are read during a publish. One thread cannot wait for both. */
  private static final int BUSY_TICK_MS = 10;

  /** The running loops. Its monitor also guards the addition of their outbox publishers. */
  private static final List<OutboxLoop> LOOPS = new ArrayList<>();

  private final Object peer;
  private final OutboxTable firstTable;
  private final List<OutboxTopic> outboxes = new CopyOnWriteArrayList<>();
  private final Thread thread = Thread.ofVirtual().name("kaiku-outbox").unstarted(this::run);
  private final Semaphore results = new Semaphore(0);
  private final LogThrottle failureLog = new LogThrottle();
  private boolean retired;
  private volatile boolean hasNewOutbox;

  private OutboxLoop(Object peer, OutboxTable firstTable) {
    this.peer = peer;
    this.firstTable = firstTable;
  }

  /** Runs an outbox publisher until it is stopped. */
  public static void start(Object peer, OutboxTopic outbox) {
    synchronized (LOOPS) {
      for (OutboxLoop loop : LOOPS) {
        if (loop.peer.equals(peer) && loop.firstTable.sharesTableWith(outbox.table)) {
          loop.add(outbox);
          return;
        }
      }
      var loop = new OutboxLoop(peer, outbox.table);
      LOOPS.add(loop);
      loop.add(outbox);
      loop.thread.start();
    }
  }

  private void add(OutboxTopic outbox) {
    outboxes.add(outbox);
    hasNewOutbox = true;
    var unused = outbox.ended().thenRun(this::interruptIfAbandoned);
  }

  /** Frees the thread from a database that does not respond, once no outbox publisher needs it. */
  private void interruptIfAbandoned() {
    if (!thread.equals(Thread.currentThread()) && retireIfAll(outbox -> outbox.ended().isDone())) {
      thread.interrupt();
    }
  }

  /** Returns whether the loop must end. It then accepts no further outbox publisher. */
  private boolean retireIfAll(Predicate<OutboxTopic> done) {
    synchronized (LOOPS) {
      if (outboxes.stream().allMatch(done)) {
        retired = true;
        LOOPS.remove(this);
      }
      return retired;
    }
  }

  private void run() {
    try {
      long retryMs = nowMs();
      while (!retireIfAll(OutboxTopic::isFinished)) {
        remove(select(OutboxTopic::isFinished));
        if (nowMs() >= retryMs) {
          runSession();
          retryMs = nowMs() + RETRY_MS;
        } else {
          awaitResults(TICK_MS);
        }
      }
    } catch (InterruptedException e) {
      // The stop has timed out. The next outbox publisher publishes the unacknowledged events
      // again.
    } finally {
      retireIfAll(outbox -> true);
      remove(List.copyOf(outboxes));
    }
  }

  /** Works until all outbox publishers have stopped, or the database fails. */
  private void runSession() throws InterruptedException {
    try (var session = new OutboxSession(firstTable.source)) {
      Location location = session.configure(SESSION_TIMEOUT_MS);
      long lockMs = nowMs();
      long pollMs = nowMs();
      while (!retireIfAll(OutboxTopic::isFinished)) {
        release(session);
        if (hasNewOutbox || nowMs() >= lockMs) {
          hasNewOutbox = false;
          lockMs = nowMs() + STANDBY_MS;
          takeOver(session, location);
        }
        if (nowMs() >= pollMs) {
          pollMs = nowMs() + (session.notifications() == null ? TICK_MS : POLL_MS);
          poll(session);
        }
        for (OutboxTopic outbox : outboxes) {
          outbox.startRound(session.connection, results::release);
        }
        awaitWork(session);
        finishRounds(session);
      }
    } catch (SQLException | RuntimeException | Error e) {
      for (OutboxTopic outbox : outboxes) {
        fail(outbox, e);
      }
    }
  }

  private void release(OutboxSession session) throws SQLException {
    List<OutboxTopic> finished = select(OutboxTopic::isFinished);
    if (!finished.isEmpty()) {
      session.unlock(
          finished.stream()
              .filter(OutboxTopic::isActive)
              .map(outbox -> outbox.table.hash)
              .toList());
      remove(finished);
    }
  }

  private void remove(List<OutboxTopic> finished) {
    outboxes.removeAll(finished);
    finished.forEach(outbox -> outbox.ended().complete(null));
  }

  private void takeOver(OutboxSession session, Location location) throws SQLException {
    List<OutboxTopic> candidates = select(outbox -> outbox.wantsLock(nowMs()));
    firstTable.follow(location);
    for (OutboxTopic outbox : candidates) {
      outbox.table.follow(location);
    }
    Set<Long> locked = session.tryLock(candidates.stream().map(outbox -> outbox.table).toList());
    for (OutboxTopic outbox : candidates) {
      if (locked.remove(outbox.table.hash)) {
        outbox.activate(session.connection);
      }
    }
  }

  private void poll(OutboxSession session) throws SQLException {
    session.ping();
    List<String> active =
        select(OutboxTopic::isActive).stream().map(outbox -> outbox.table.topic).toList();
    Set<String> filled = OutboxTable.topicsWithRows(session.connection, active);
    select(outbox -> filled.contains(outbox.table.topic)).forEach(OutboxTopic::markUnread);
  }

  private void awaitWork(OutboxSession session) throws SQLException, InterruptedException {
    Notifications notifications = session.notifications();
    if (notifications == null) {
      awaitResults(TICK_MS);
      return;
    }
    int waitMs = TICK_MS;
    if (outboxes.stream().anyMatch(OutboxTopic::isPublishing)) {
      // Over TLS, the driver sees new notifications only if it may wait, or runs a statement.
      waitMs = awaitResults(BUSY_TICK_MS) ? -1 : 1;
    }
    Set<String> channels = notifications.take(waitMs);
    select(outbox -> channels.contains(outbox.table.channel)).forEach(OutboxTopic::markUnread);
  }

  private boolean awaitResults(int timeoutMs) throws InterruptedException {
    boolean arrived = results.tryAcquire(timeoutMs, TimeUnit.MILLISECONDS);
    results.drainPermits();
    return arrived;
  }

  /** Deletes the acknowledged rows of all topics in one commit. */
  private void finishRounds(OutboxSession session) throws SQLException {
    Map<String, List<Long>> stored = new LinkedHashMap<>();
    for (OutboxTopic outbox : select(OutboxTopic::isPublishing)) {
      stored.put(outbox.table.topic, outbox.finishRound(session.connection, nowMs()));
    }
    OutboxTable.delete(session.connection, stored);
    for (OutboxTopic outbox : outboxes) {
      Throwable failure = outbox.failure();
      if (failure != null) {
        // The outbox publisher of another replica may be able to reach the keepers.
        session.unlock(List.of(outbox.table.hash));
        fail(outbox, failure);
      }
    }
  }

  private void fail(OutboxTopic outbox, Throwable cause) {
    outbox.standBy(nowMs() + RETRY_MS);
    outbox.counters.count("outbox.failed");
    long count = failureLog.record(1, nowMs());
    if (count > 0) {
      OutboxTopic.LOG.warn(
          "the outbox publisher of topic {} has failed, and retries; outbox publishers have failed"
              + " {} times since the last warning",
          outbox.table.topic,
          count,
          cause);
    }
  }

  private List<OutboxTopic> select(Predicate<OutboxTopic> condition) {
    return outboxes.stream().filter(condition).toList();
  }

  private static long nowMs() {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
  }
}
