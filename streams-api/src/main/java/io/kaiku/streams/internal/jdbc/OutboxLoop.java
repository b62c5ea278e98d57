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
  private final List<OutboxTopic> relays = new CopyOnWriteArrayList<>();
  private final Thread thread = Thread.ofVirtual().name("kaiku-outbox").unstarted(this::run);
  private final Semaphore results = new Semaphore(0);
  private final LogThrottle failureLog = new LogThrottle();
  private boolean retired;
  private volatile boolean hasNewRelay;

  private OutboxLoop(Object peer, OutboxTable firstTable) {
    this.peer = peer;
    this.firstTable = firstTable;
  }

  /** Runs an outbox publisher until it is stopped. */
  public static void start(Object peer, OutboxTopic relay) {
    synchronized (LOOPS) {
      for (OutboxLoop loop : LOOPS) {
        if (loop.peer.equals(peer) && loop.firstTable.sharesTableWith(relay.table)) {
          loop.add(relay);
          return;
        }
      }
      var loop = new OutboxLoop(peer, relay.table);
      LOOPS.add(loop);
      loop.add(relay);
      loop.thread.start();
    }
  }

  private void add(OutboxTopic relay) {
    relays.add(relay);
    hasNewRelay = true;
    var unused = relay.ended().thenRun(this::interruptIfAbandoned);
  }

  /** Frees the thread from a database that does not respond, once no outbox publisher needs it. */
  private void interruptIfAbandoned() {
    if (!thread.equals(Thread.currentThread()) && retireIfAll(relay -> relay.ended().isDone())) {
      thread.interrupt();
    }
  }

  /** Returns whether the loop must end. It then accepts no further outbox publisher. */
  private boolean retireIfAll(Predicate<OutboxTopic> done) {
    synchronized (LOOPS) {
      if (relays.stream().allMatch(done)) {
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
      retireIfAll(relay -> true);
      remove(List.copyOf(relays));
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
        if (hasNewRelay || nowMs() >= lockMs) {
          hasNewRelay = false;
          lockMs = nowMs() + STANDBY_MS;
          takeOver(session, location);
        }
        if (nowMs() >= pollMs) {
          pollMs = nowMs() + (session.notifications() == null ? TICK_MS : POLL_MS);
          poll(session);
        }
        for (OutboxTopic relay : relays) {
          relay.startRound(session.connection, results::release);
        }
        awaitWork(session);
        finishRounds(session);
      }
    } catch (SQLException | RuntimeException | Error e) {
      for (OutboxTopic relay : relays) {
        fail(relay, e);
      }
    }
  }

  private void release(OutboxSession session) throws SQLException {
    List<OutboxTopic> finished = select(OutboxTopic::isFinished);
    if (!finished.isEmpty()) {
      session.unlock(
          finished.stream().filter(OutboxTopic::isActive).map(relay -> relay.table.hash).toList());
      remove(finished);
    }
  }

  private void remove(List<OutboxTopic> finished) {
    relays.removeAll(finished);
    finished.forEach(relay -> relay.ended().complete(null));
  }

  private void takeOver(OutboxSession session, Location location) throws SQLException {
    List<OutboxTopic> candidates = select(relay -> relay.wantsLock(nowMs()));
    firstTable.follow(location);
    for (OutboxTopic relay : candidates) {
      relay.table.follow(location);
    }
    Set<Long> locked = session.tryLock(candidates.stream().map(relay -> relay.table).toList());
    for (OutboxTopic relay : candidates) {
      if (locked.remove(relay.table.hash)) {
        relay.activate(session.connection);
      }
    }
  }

  private void poll(OutboxSession session) throws SQLException {
    session.ping(nowMs());
    List<String> active =
        select(OutboxTopic::isActive).stream().map(relay -> relay.table.topic).toList();
    Set<String> filled = OutboxTable.topicsWithRows(session.connection, active);
    select(relay -> filled.contains(relay.table.topic)).forEach(OutboxTopic::markUnread);
  }

  private void awaitWork(OutboxSession session) throws SQLException, InterruptedException {
    Notifications notifications = session.notifications();
    if (notifications == null) {
      awaitResults(TICK_MS);
      return;
    }
    int waitMs = TICK_MS;
    if (relays.stream().anyMatch(OutboxTopic::isPublishing)) {
      // Over TLS, the driver sees new notifications only if it may wait, or runs a statement.
      waitMs = awaitResults(BUSY_TICK_MS) ? -1 : 1;
    }
    Set<String> channels = notifications.take(waitMs);
    select(relay -> channels.contains(relay.table.channel)).forEach(OutboxTopic::markUnread);
  }

  private boolean awaitResults(int timeoutMs) throws InterruptedException {
    boolean arrived = results.tryAcquire(timeoutMs, TimeUnit.MILLISECONDS);
    results.drainPermits();
    return arrived;
  }

  /** Deletes the acknowledged rows of all topics in one commit. */
  private void finishRounds(OutboxSession session) throws SQLException {
    Map<String, List<Long>> stored = new LinkedHashMap<>();
    for (OutboxTopic relay : select(OutboxTopic::isPublishing)) {
      stored.put(relay.table.topic, relay.finishRound(session.connection, nowMs()));
    }
    OutboxTable.delete(session.connection, stored);
    for (OutboxTopic relay : relays) {
      Throwable failure = relay.failure();
      if (failure != null) {
        // The outbox publisher of another replica may be able to reach the keepers.
        session.unlock(List.of(relay.table.hash));
        fail(relay, failure);
      }
    }
  }

  private void fail(OutboxTopic relay, Throwable cause) {
    relay.standBy(nowMs() + RETRY_MS);
    relay.counters.count("outbox.failed");
    long count = failureLog.record(1, nowMs());
    if (count > 0) {
      OutboxTopic.LOG.warn(
          "the outbox publisher of topic {} has failed, and retries; outbox publishers have failed"
              + " {} times since the last warning",
          relay.table.topic,
          count,
          cause);
    }
  }

  private List<OutboxTopic> select(Predicate<OutboxTopic> condition) {
    return relays.stream().filter(condition).toList();
  }

  private static long nowMs() {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
  }
}
