package io.kaiku.streams.internal.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/**
 * The database connection that the outbox publishers of a peer share. An advisory lock for each
 * topic makes one of its outbox publishers the active one. An outbox publisher that has lost the
 * lock unnoticed only publishes copies. Not thread-safe.
 */
final class OutboxSession implements AutoCloseable {
  static final String REMEDY =
      "make the proxy, such as PgBouncer, pool by session, or connect to the database directly";

  final Connection connection;

  private final boolean autoCommit;
  private final int networkTimeoutMs;

  /** The hashes of the locked topics. */
  private final Set<Long> held = new HashSet<>();

  /** It is part of the key of each lock, which keeps the schemas of a database apart. */
  private long tableOid;

  private long serverProcess;
  private @Nullable Notifications notifications;

  /** Takes a connection. */
  OutboxSession(DataSource source) throws SQLException {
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
   * Prepares the connection, and returns the table that it leads to.
   *
   * @param timeoutMs the silence after which either side closes the connection
   */
  Location configure(int timeoutMs) throws SQLException {
    connection.setAutoCommit(true);
    connection.setNetworkTimeout(Runnable::run, timeoutMs);
    // The second timeout ends a server process that is blocked in sending to a frozen outbox
    // publisher.
    Sql.execute(
        connection,
        "SET idle_session_timeout = " + timeoutMs + "; SET tcp_user_timeout = " + timeoutMs);
    tableOid = number("SELECT 'kaiku_outbox'::regclass::oid::bigint");
    serverProcess = processOf(connection);
    notifications = Notifications.of(connection);
    return Location.of(connection);
  }

  /** Returns null if the connection cannot receive notifications. */
  @Nullable Notifications notifications() {
    return notifications;
  }

  /**
   * Locks the topics that have no active outbox publisher, and returns their hashes. It does not
   * wait for the others, because a waiting statement would hold back the vacuuming of the whole
   * database.
   */
  Set<Long> tryLock(Collection<OutboxTable> tables) throws SQLException {
    // PostgreSQL would grant a lock again to the session that holds it.
    Object[] wanted =
        tables.stream()
            .map(table -> table.hash)
            .filter(hash -> !held.contains(hash))
            .distinct()
            .toArray();
    Set<Long> locked = new HashSet<>();
    if (wanted.length > 0) {
      locked.addAll(
          Sql.query(
              connection,
              "SELECT hash FROM unnest(?::int8[]) hash WHERE pg_try_advisory_lock(hash # ?)",
              row -> row.getLong(1),
              connection.createArrayOf("int8", wanted),
              tableOid));
      held.addAll(locked);
    }
    if (notifications != null) {
      forChannels("LISTEN ", locked);
    }
    return locked;
  }

  /** Lets other outbox publishers take over the topics with these hashes. */
  void unlock(Collection<Long> hashes) throws SQLException {
    Sql.execute(
        connection,
        "SELECT pg_advisory_unlock(hash # ?) FROM unnest(?::int8[]) hash",
        tableOid,
        connection.createArrayOf("int8", hashes.toArray()));
    forChannels("UNLISTEN ", hashes);
    hashes.forEach(held::remove);
  }

  /** Keeps the session alive, and fails if a proxy has moved it away from its locks. */
  void ping() throws SQLException {
    if (processOf(connection) != serverProcess) {
      throw new SQLException("the connection has moved to another server process; " + REMEDY);
    }
  }

  /**
   * Returns whether a proxy lends the sessions of a data source for single transactions. Such a
   * proxy gives an idle connection's session to a second connection, or another session to the
   * first.
   */
  static boolean isShared(DataSource source) throws SQLException {
    try (var first = new Transaction(source)) {
      long process = processOf(first.connection);
      first.connection.commit();
      if (Notifications.announcedProcessOf(first.connection) == process) {
        return false;
      }
      try (var second = new Transaction(source)) {
        return processOf(second.connection) == process || processOf(first.connection) != process;
      } catch (SQLException hasOneConnection) {
        return false; // The session still notices when it is moved.
      }
    }
  }

  private static long processOf(Connection connection) throws SQLException {
    return Sql.query(connection, "SELECT pg_backend_pid()", row -> row.getLong(1)).getFirst();
  }

  /** Undoes all changes to the connection, because a pool keeps it open. */
  @Override
  public void close() throws SQLException {
    try (connection) {
      unlock(new ArrayList<>(held));
      Sql.execute(connection, "RESET idle_session_timeout; RESET tcp_user_timeout");
      connection.setNetworkTimeout(Runnable::run, networkTimeoutMs);
      connection.setAutoCommit(autoCommit);
    }
  }

  private void forChannels(String command, Collection<Long> hashes) throws SQLException {
    List<String> statements =
        hashes.stream().map(hash -> command + OutboxTable.channelOf(hash)).toList();
    if (!statements.isEmpty()) {
      Sql.execute(connection, String.join(";", statements));
    }
  }

  private long number(String query) throws SQLException {
    return Sql.query(connection, query, row -> row.getLong(1)).getFirst();
  }
}
