package io.kaiku.streams.internal.jdbc;

import io.kaiku.consumer.OutageException;
import io.kaiku.consumer.PermanentException;
import io.kaiku.node.metrics.Counters;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import javax.sql.DataSource;

/**
 * Commits the effects of each event of a subscription together with its row in the {@link
 * PositionTable}. The row decides whether an event is applied or becomes a dead letter, so that
 * does not depend on leases, clocks or the keepers' positions. Thread-safe.
 */
public final class EffectLog {
  /**
   * The prefixes of the SQLSTATEs that are not the fault of an event: a lost connection, a standby
   * server, a deadlock or serialization failure, exhausted resources, a shutdown, an I/O error.
   */
  private static final List<String> OUTAGES = List.of("08", "25006", "40", "53", "57P", "58");

  private static final int MAX_CAUSES = 32;
  private static final int PROBE_SECONDS = 5;

  /** Rows are deleted up to four times as fast as they are added. */
  private static final int EVENTS_PER_PRUNING = PositionTable.PRUNED_ROWS / 4;

  /** How long after the handler's timeout the server ends a transaction. */
  private static final long GRACE_MS = 1_000;

  /** The timeouts release the locks of a member that is frozen, cut off or interrupted. */
  private static final String BEGIN =
      """
      SELECT pg_current_xact_id()::text,
        set_config('idle_in_transaction_session_timeout', ?, true),
        set_config('statement_timeout',
          coalesce(nullif(current_setting('statement_timeout'), '0'), ?), true),
      """
          + Sql.COMMIT_SYNCHRONOUSLY;

  private final DataSource source;
  private final PositionTable table;
  private final long timeoutMs;
  private final Counters counters;
  private final ReusedIds reusedIds;
  private final AtomicLong events = new AtomicLong();
  private volatile boolean prepared;

  /** The effects of an event. */
  @FunctionalInterface
  public interface Effects {
    void apply(Connection connection) throws Exception;
  }

  /**
   * Creates the log without connecting.
   *
   * @param timeoutMs the time after which a handler is interrupted
   */
  public EffectLog(
      DataSource source, String topic, String subscription, long timeoutMs, Counters counters) {
    this.source = source;
    this.table = new PositionTable(topic, subscription);
    this.timeoutMs = timeoutMs;
    this.counters = counters;
    this.reusedIds = new ReusedIds(topic + "/" + subscription);
  }

  /**
   * Applies the effects of an event, unless that has been done.
   *
   * @param expiredMs the time before which the keepers hold no events
   * @throws OutageException if the database has failed, also during the commit
   * @throws PermanentException if the event must become a dead letter
   */
  public void apply(EventIdentity event, long expiredMs, Effects effects) throws Exception {
    long startNanos = System.nanoTime();
    boolean called = false;
    String unfinished = null;
    PositionTable.State state;
    try {
      prepare();
      if (events.getAndIncrement() % EVENTS_PER_PRUNING == 0) {
        prune(expiredMs);
      }
      try (var transaction = new Transaction(source)) {
        Connection connection = transaction.connection;
        String id = begin(connection);
        state = table.claim(connection, event);
        if (state == PositionTable.State.NEW) {
          called = true;
          unfinished = id;
          ConnectionGuard.lend(connection, effects);
          requireIntact(connection, id);
          unfinished = null;
        } else if (state == PositionTable.State.APPLIED && table.isAmbiguous(connection, event)) {
          reusedIds.onAmbiguous(event);
        }
        connection.commit();
      }
    } catch (Exception e) {
      // A timeout breaks the connection too, but a handler that is always too slow must end.
      boolean timedOut =
          Thread.interrupted()
              || System.nanoTime() - startNanos > TimeUnit.MILLISECONDS.toNanos(timeoutMs);
      boolean isOutage = !called || (timedOut ? !isReachable() : showsOutage(e));
      // After a failover, the ID of a lost transaction can belong to another.
      if (!isOutage && unfinished != null && giveUpIfCommitted(event, unfinished, e)) {
        throw new PermanentException(
            "the handler has committed a part of its changes itself, and has then failed: " + e);
      }
      throw isOutage ? new OutageException(e) : e;
    }
    switch (state) {
      case NEW -> reusedIds.onApplied(event);
      case APPLIED -> {
        counters.count("subscription.duplicate");
        reusedIds.onSkipped(event);
      }
      // Its dead letter may not have been stored before a crash.
      case GIVEN_UP -> throw new PermanentException("an earlier delivery has been given up");
      case FORGOTTEN ->
          throw new PermanentException(
              "it has expired, and the database no longer knows whether it has been applied");
    }
  }

  /**
   * Ensures that an event will never be applied. Returns false if that is too late.
   *
   * @throws OutageException if the database has failed
   */
  public boolean giveUp(EventIdentity event) {
    try {
      prepare();
      try (var transaction = new Transaction(source)) {
        Connection connection = transaction.connection;
        begin(connection);
        PositionTable.State state = table.claim(connection, event);
        if (state == PositionTable.State.NEW) {
          table.giveUp(connection, event);
        }
        connection.commit();
        return state != PositionTable.State.APPLIED;
      }
    } catch (SQLException e) {
      throw new OutageException(e);
    }
  }

  /**
   * Gives up an event whose failed handler has committed past the guard. It would otherwise count
   * as applied, and another attempt would repeat the committed part.
   */
  private boolean giveUpIfCommitted(EventIdentity event, String transactionId, Exception failure) {
    try (var transaction = new Transaction(source)) {
      Connection connection = transaction.connection;
      if (!Sql.test(connection, "SELECT pg_xact_status(?::xid8) = 'committed'", transactionId)) {
        return false;
      }
      begin(connection);
      table.giveUp(connection, event);
      connection.commit();
      return true;
    } catch (SQLException e) {
      failure.addSuppressed(e);
      return false;
    }
  }

  private void prepare() throws SQLException {
    if (!prepared) {
      try (var transaction = new Transaction(source)) {
        PositionTable.LAYOUT.prepare(transaction.connection);
        transaction.connection.commit();
      }
      prepared = true;
    }
  }

  private void prune(long expiredMs) throws SQLException {
    try (var transaction = new Transaction(source)) {
      begin(transaction.connection);
      table.prune(transaction.connection, expiredMs);
      transaction.connection.commit();
    }
  }

  /** Returns the ID of the transaction. */
  private String begin(Connection connection) throws SQLException {
    String limitMs = Long.toString(timeoutMs + GRACE_MS);
    return Sql.query(connection, BEGIN, row -> row.getString(1), limitMs, limitMs).getFirst();
  }

  /**
   * Fails if the handler has rolled back past the guard, or has ignored a failed statement. In the
   * second case, the driver would report a commit although the server rolls back.
   */
  private static void requireIntact(Connection connection, String id) throws SQLException {
    if (Sql.test(connection, "SELECT pg_xact_status(?::xid8) = 'aborted'", id)) {
      throw new SQLException("the handler has rolled back its transaction; throw instead");
    }
  }

  private boolean isReachable() {
    try (Connection connection = source.getConnection()) {
      return connection.isValid(PROBE_SECONDS);
    } catch (SQLException e) {
      return false;
    }
  }

  /** A failed rollback is suppressed, and shows an outage that the handler has hidden. */
  private static boolean showsOutage(Exception failure) {
    return Stream.of(failure.getSuppressed()).anyMatch(SQLException.class::isInstance)
        || Stream.<Throwable>iterate(failure, Objects::nonNull, Throwable::getCause)
            .limit(MAX_CAUSES)
            .anyMatch(
                cause ->
                    cause instanceof SQLException sql
                        && OUTAGES.stream()
                            .anyMatch(String.valueOf(sql.getSQLState())::startsWith));
  }
}
