package io.kaiku.streams.internal.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/**
 * The database connection of an outbox relay. An advisory lock on it makes one relay of a topic the
 * active one. A relay that has lost the lock unnoticed only publishes copies. Not thread-safe.
 */
public final class RelaySession implements AutoCloseable {
  private static final int STANDBY_MS = 1_000;

  /** How often a waiting relay checks whether it is stopped. It polls that often if it must. */
  private static final int TICK_MS = 250;

  /** A listening relay polls after this many ticks, which keeps its session alive. */
  private static final int TICKS_PER_POLL = 20;

  /** The table's OID keeps the schemas of a database apart. */
  private static final String LOCK_KEY = "SELECT 'kaiku_outbox'::regclass::oid::bigint # ?";

  private final Connection connection;
  private final OutboxTable table;
  private final CountDownLatch stopping;
  private final boolean autoCommit;
  private final int networkTimeoutMs;
  private @Nullable Long heldLock;
  private @Nullable Notifications notifications;

  /**
   * Takes a connection.
   *
   * @param stopping ends all waiting
   */
  public RelaySession(DataSource source, OutboxTable table, CountDownLatch stopping)
      throws SQLException {
    this.table = table;
    this.stopping = stopping;
    connection = source.getConnection();
    try {
      autoCommit = connection.getAutoCommit();
      networkTimeoutMs = connection.getNetworkTimeout();
    } catch (SQLException e) {
      connection.close();
      throw e;
    }
  }

  /**
   * Waits until this is the active relay, or is stopped. Refused events then get another chance,
   * because this peer may have other limits.
   *
   * @param timeoutMs the silence after which either side closes the connection
   */
  public void activate(int timeoutMs) throws SQLException, InterruptedException {
    connection.setAutoCommit(true);
    connection.setNetworkTimeout(Runnable::run, timeoutMs);
    // The second timeout ends a server process that is blocked in sending to a frozen relay.
    Sql.execute(
        connection,
        "SET idle_session_timeout = " + timeoutMs + "; SET tcp_user_timeout = " + timeoutMs);
    long lock = Sql.query(connection, LOCK_KEY, row -> row.getLong(1), table.hash).getFirst();
    // A statement that waited for the lock would hold back the vacuuming of the whole database.
    while (!Sql.test(connection, "SELECT pg_try_advisory_lock(?)", lock)) {
      if (stopping.await(STANDBY_MS, TimeUnit.MILLISECONDS)) {
        return;
      }
    }
    heldLock = lock;
    notifications = Notifications.of(connection);
    if (notifications != null) {
      Sql.execute(connection, "LISTEN " + table.channel());
    }
    table.clearRefusals(connection);
  }

  /** Waits for events to publish, and returns them in their order. Returns none once stopped. */
  public List<OutboxTable.Row> awaitEvents() throws SQLException, InterruptedException {
    if (notifications != null) {
      // They would pile up in the driver while the table is never empty.
      notifications.take(-1);
    }
    while (stopping.getCount() > 0) {
      List<OutboxTable.Row> rows = table.next(connection);
      if (!rows.isEmpty()) {
        return rows;
      }
      awaitChange();
    }
    return List.of();
  }

  private void awaitChange() throws SQLException, InterruptedException {
    if (notifications == null) {
      var unused = stopping.await(TICK_MS, TimeUnit.MILLISECONDS);
      return;
    }
    int ticks = 0;
    while (ticks < TICKS_PER_POLL && stopping.getCount() > 0 && !notifications.take(TICK_MS)) {
      ticks++;
    }
  }

  /** Deletes events that the keepers have acknowledged. */
  public void delete(List<Long> ids) throws SQLException {
    table.delete(connection, ids);
  }

  /** Sets aside an event that cannot be published, and with it the later ones of its key. */
  public void refuse(long id, String reason) throws SQLException {
    table.refuse(connection, id, reason);
  }

  /** Undoes all changes to the connection, because a pool keeps it open. */
  @Override
  public void close() throws SQLException {
    try (connection) {
      if (heldLock != null) {
        Sql.execute(connection, "SELECT pg_advisory_unlock(?)", heldLock);
      }
      Sql.execute(
          connection,
          "UNLISTEN " + table.channel() + "; RESET idle_session_timeout; RESET tcp_user_timeout");
      connection.setNetworkTimeout(Runnable::run, networkTimeoutMs);
      connection.setAutoCommit(autoCommit);
    }
  }
}
