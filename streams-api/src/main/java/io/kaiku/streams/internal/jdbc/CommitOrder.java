package io.kaiku.streams.internal.jdbc;

import io.kaiku.node.metrics.LogThrottle;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Savepoint;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Installs and checks the trigger that numbers the rows of an outbox in the order of their commits.
 *
 * <p>Locking the key when an event is added would need no trigger. But that lock would deadlock
 * with the row locks that JPA takes at the commit, and with a nested transaction on the same
 * thread.
 */
final class CommitOrder {
  private static final Logger LOG = LoggerFactory.getLogger(CommitOrder.class);
  private static final String SCRIPT = "kaiku_outbox_order";
  private static final long RETRY_NANOS = TimeUnit.MINUTES.toNanos(1);
  private static final LogThrottle PRIVILEGE_LOG = new LogThrottle();

  private static final String IS_ENABLED =
      """
      SELECT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = 'kaiku_outbox'::regclass
        AND tgname = 'kaiku_outbox_order' AND tgenabled IN ('O', 'A'))\
      """;

  /** The trigger runs with the privileges of the role that commits, and makes the same check. */
  private static final String MAY_RENUMBER =
      """
      SELECT has_table_privilege('kaiku_outbox', 'SELECT')
        AND has_table_privilege('kaiku_outbox', 'UPDATE')\
      """;

  private static final String CACHES_NUMBERS =
      """
      SELECT EXISTS (SELECT FROM pg_sequence
        WHERE seqrelid = pg_get_serial_sequence('kaiku_outbox', 'id')::regclass AND seqcache > 1)\
      """;

  /** The SQL state with which the script refuses a partitioned table. */
  private static final String NOT_SUPPORTED = "0A000";

  private record Failure(Location location, long nanos) {}

  /** The last failed installation, so that a service does not wait and warn once for each topic. */
  private static volatile @Nullable Failure lastFailure;

  private CommitOrder() {}

  /** Installs the trigger in a transaction unless it exists, and logs a warning if it cannot. */
  static void prepare(Connection connection, Location location) throws SQLException {
    if (Sql.test(connection, CACHES_NUMBERS)) {
      throw new SQLException(
          "the sequence of kaiku_outbox caches numbers, which reorders events; run ALTER TABLE"
              + " kaiku_outbox ALTER id SET CACHE 1");
    }
    if (!Sql.test(connection, MAY_RENUMBER)
        && PRIVILEGE_LOG.record(1, System.nanoTime() / 1_000_000) > 0) {
      LOG.warn(
          "concurrent transactions can publish the events of a key out of order, because their"
              + " role may not renumber rows; grant it SELECT and UPDATE on {}",
          location.table());
    }
    Failure last = lastFailure;
    if (Sql.test(connection, IS_ENABLED)
        || (last != null
            && last.location.equals(location)
            && System.nanoTime() - last.nanos < RETRY_NANOS)) {
      return;
    }
    Savepoint before = connection.setSavepoint();
    try {
      install(connection);
    } catch (SQLException e) {
      connection.rollback(before);
      lastFailure = new Failure(location, System.nanoTime());
      LOG.warn(
          "concurrent transactions can publish the events of a key out of order, because {} has no"
              + " trigger that orders them ({}); {}",
          location.table(),
          e.getMessage(),
          NOT_SUPPORTED.equals(e.getSQLState())
              ? "use a plain table, or lock a row for the key before adding an event"
              : "run the script " + Layout.pathOf(SCRIPT) + " of kaiku-streams-api as a migration");
    }
  }

  private static void install(Connection connection) throws SQLException {
    // Writers queue behind a statement that waits for the table.
    Sql.execute(connection, "SET LOCAL lock_timeout = '2s'");
    Layout.run(connection, SCRIPT);
    if (!Sql.test(connection, IS_ENABLED)) {
      throw new SQLException("the trigger is disabled");
    }
  }
}
