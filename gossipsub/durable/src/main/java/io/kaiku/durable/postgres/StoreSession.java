package io.kaiku.durable.postgres;

import io.kaiku.durable.core.store.StoreException;
import io.kaiku.kernel.bytes.Bytes;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The one database connection of a store, which holds its advisory lock. It is never replaced:
 * after any error the store stops, because another process may have taken the lock and changed the
 * tables.
 */
final class StoreSession {
  /** The arguments of the advisory lock: "Kaik" in ASCII, and the schema. */
  private static final int LOCK_CLASS = 0x4b61696b;

  private static final int FETCH_ROWS = 32;

  /** The silence after which the server ends the session. A keeper queries it every second. */
  private static final int TIMEOUT_SECONDS = 30;

  /**
   * The settings that release the lock of a lost or frozen keeper. The idle timeouts also work
   * through a proxy. Those of TCP cover a server that is sending, or has received only a part of a
   * request.
   */
  private static final Map<String, String> TIMEOUTS =
      Map.of(
          "idle_session_timeout",
          TIMEOUT_SECONDS + "s",
          "idle_in_transaction_session_timeout",
          TIMEOUT_SECONDS + "s",
          "tcp_user_timeout",
          TIMEOUT_SECONDS + "s",
          "tcp_keepalives_idle",
          "15s",
          "tcp_keepalives_interval",
          "5s",
          "tcp_keepalives_count",
          "3");

  /**
   * The planner options that are turned off. Statements must follow their indexes even if they were
   * planned while a topic was small, or a step of expiry would read the whole table. The cost that
   * this adds to other plans would trigger compilation.
   */
  private static final List<String> PLANNER_OPTIONS =
      List.of("enable_seqscan", "enable_sort", "jit");

  /** An operation that returns a result. */
  interface Call<T> {
    T call() throws SQLException;
  }

  /** An operation without a result. */
  interface Action {
    void run() throws SQLException;
  }

  /** Converts the current row of a result. */
  interface Mapper<T> {
    T map(ResultSet row) throws SQLException;
  }

  private final Connection connection;
  private final boolean commits;
  private final Map<String, List<List<Object>>> deferred = new LinkedHashMap<>();
  private String location = "PostgreSQL";
  private int backend;
  private @Nullable Integer lockedSchema;
  private StoreException.@Nullable Failed failure;

  /** Unless it commits, all its transactions form one, which {@link #close} rolls back. */
  StoreSession(Connection connection, boolean commits) {
    this.connection = connection;
    this.commits = commits;
  }

  /** Takes the lock on the current schema. */
  void lock() throws SQLException {
    record Server(String location, int schema, int backend, int version) {}
    connection.setAutoCommit(true);
    List<Server> found =
        query(
            """
            SELECT current_database() || '.' || nspname, oid::int, pg_backend_pid(),
              current_setting('server_version_num')::int / 10000
            FROM pg_namespace WHERE nspname = current_schema()\
            """,
            row -> new Server(row.getString(1), row.getInt(2), row.getInt(3), row.getInt(4)));
    if (found.isEmpty()) {
      throw stop("cannot be opened: the search path names no existing schema; create it", null);
    }
    Server server = found.getFirst();
    location = "the PostgreSQL schema " + server.location;
    backend = server.backend;
    if (server.version < 14) {
      throw stop("needs PostgreSQL 14 or newer, but the server is " + server.version, null);
    }
    for (var setting : TIMEOUTS.entrySet()) {
      update("SELECT set_config(?, ?, false)", setting.getKey(), setting.getValue());
    }
    if (!query(
            "SELECT pg_try_advisory_lock(?, ?)",
            row -> row.getBoolean(1),
            LOCK_CLASS,
            server.schema)
        .getFirst()) {
      throw stop(
          "is already open"
              + describeHolder(server.schema)
              + "; if that is another keeper, give each a database of its own. If it is this keeper"
              + " on a lost host, the lock expires after "
              + TIMEOUT_SECONDS
              + " s, or when pg_terminate_backend ends that process",
          null);
    }
    lockedSchema = server.schema;
    for (String option : PLANNER_OPTIONS) {
      update("SET " + option + " = off");
    }
  }

  /** Returns whether another store is open in any database of the server. */
  boolean sharesServer() throws SQLException {
    String others =
        """
        SELECT 1 FROM pg_locks WHERE locktype = 'advisory' AND classid::int = ? AND objsubid = 2
          AND pid <> pg_backend_pid() LIMIT 1
        """;
    return !query(others, row -> true, LOCK_CLASS).isEmpty();
  }

  /** Names the session that holds the lock, unless it has just ended. */
  private String describeHolder(int schema) throws SQLException {
    String holder =
        """
        SELECT concat(' in server process ', pid, ' for the client ' || host(client_addr))
        FROM pg_locks JOIN pg_stat_activity USING (pid)
        WHERE locktype = 'advisory' AND granted AND datname = current_database()
          AND classid::int = ? AND objid::int = ? AND objsubid = 2
        """;
    return String.join("", query(holder, row -> row.getString(1), LOCK_CLASS, schema));
  }

  /** Throws if the store has stopped. */
  void check() {
    if (failure != null) {
      throw new StoreException.Failed(String.valueOf(failure.getMessage()), failure.getCause());
    }
  }

  boolean isStopped() {
    return failure != null;
  }

  /** Runs an operation. Any failure stops the store. */
  <T> T call(Call<T> operation) {
    check();
    try {
      return operation.call();
    } catch (SQLException | RuntimeException e) {
      // The message of a failed batch would quote the events.
      Exception cause =
          e instanceof SQLException sql && sql.getNextException() != null
              ? sql.getNextException()
              : e;
      throw stop("has stopped after an error (" + cause + "); check the database", cause);
    } catch (Error e) {
      stop("has stopped after an error (" + e + ")", e);
      throw e;
    }
  }

  void run(Action action) {
    call(
        () -> {
          action.run();
          return true;
        });
  }

  /** Runs statements atomically, and returns when they are durable. Any failure stops the store. */
  void transaction(Action statements) {
    run(
        () -> {
          connection.setAutoCommit(false);
          requireDurability();
          statements.run();
          for (var statement : deferred.entrySet()) {
            updateEach(statement.getKey(), statement.getValue());
          }
          deferred.clear();
          if (commits) {
            connection.commit();
            connection.setAutoCommit(true);
          }
        });
  }

  /** Runs in every transaction, because a reload of the server can change its settings. */
  private void requireDurability() throws SQLException {
    record Settings(boolean fsync, int backend, boolean standby) {}
    Settings settings =
        query(
                """
                SELECT current_setting('fsync')::bool, pg_backend_pid(), pg_is_in_recovery(),
                  set_config('synchronous_commit', CASE current_setting('synchronous_commit')
                    WHEN 'remote_apply' THEN 'remote_apply' ELSE 'on' END, true)\
                """,
                row -> new Settings(row.getBoolean(1), row.getInt(2), row.getBoolean(3)))
            .getFirst();
    if (!settings.fsync) {
      throw stop("cannot be durable: the server runs with fsync=off; set fsync=on", null);
    }
    if (settings.backend != backend) {
      throw stop("has lost its lock to a connection pooler; use session pooling", null);
    }
    if (settings.standby) {
      throw stop("is on a standby server; connect to the primary", null);
    }
  }

  <T> List<T> query(String sql, Mapper<T> mapper, Object... arguments) throws SQLException {
    try (PreparedStatement statement = connection.prepareStatement(sql)) {
      bind(statement, List.of(arguments));
      statement.setFetchSize(FETCH_ROWS);
      List<T> rows = new ArrayList<>();
      try (ResultSet result = statement.executeQuery()) {
        while (result.next()) {
          rows.add(mapper.map(result));
        }
      }
      return rows;
    }
  }

  void update(String sql, Object... arguments) throws SQLException {
    try (PreparedStatement statement = connection.prepareStatement(sql)) {
      bind(statement, List.of(arguments));
      statement.execute();
    }
  }

  /**
   * Runs a statement once for each list of arguments, at the end of the current transaction and in
   * any order. All uses of a statement form one JDBC batch, so more topics cost no more round
   * trips.
   */
  void defer(String sql, List<List<Object>> rows) {
    if (!rows.isEmpty()) {
      deferred.computeIfAbsent(sql, first -> new ArrayList<>()).addAll(rows);
    }
  }

  private void updateEach(String sql, List<List<Object>> rows) throws SQLException {
    try (PreparedStatement statement = connection.prepareStatement(sql)) {
      for (List<Object> row : rows) {
        bind(statement, row);
        statement.addBatch();
      }
      statement.executeBatch();
    }
  }

  private static void bind(PreparedStatement statement, List<Object> arguments)
      throws SQLException {
    for (int i = 0; i < arguments.size(); i++) {
      Object argument = arguments.get(i);
      statement.setObject(i + 1, argument instanceof Bytes bytes ? bytes.toArray() : argument);
    }
  }

  /** Makes all later operations fail, and returns their exception. */
  StoreException.Failed stop(String reason, @Nullable Throwable cause) {
    if (failure == null) {
      failure = new StoreException.Failed("the store in " + location + " " + reason, cause);
    }
    return failure;
  }

  /** Releases the lock and resets the settings, because a pool keeps the connection open. */
  void close() {
    stop("is closed", null);
    try (connection) {
      if (!connection.getAutoCommit()) {
        connection.rollback();
        connection.setAutoCommit(true);
      }
      if (lockedSchema != null) {
        update("SELECT pg_advisory_unlock(?, ?)", LOCK_CLASS, lockedSchema);
      }
      for (String setting : TIMEOUTS.keySet()) {
        update("RESET " + setting);
      }
      for (String option : PLANNER_OPTIONS) {
        update("RESET " + option);
      }
    } catch (SQLException e) {
      // The connection is closed or broken, and the server releases the lock with it.
    }
    lockedSchema = null;
  }
}
