package io.kaiku.streams.internal.jdbc;

import java.sql.Connection;
import java.sql.SQLException;

/**
 * Installs and checks the trigger that numbers the rows of an outbox in the order of their commits.
 *
 * <p>Locking the key when an event is added would need no trigger. But that lock would deadlock
 * with the row locks that JPA takes at the commit, and with a nested transaction on the same
 * thread.
 */
final class CommitOrder {
  private static final String SCRIPT = "kaiku_outbox_order";
  private static final String MIGRATION =
      "run the script " + Layout.pathOf(SCRIPT) + " of kaiku-streams-api as a migration";

  private static final String IS_ENABLED =
      """
      EXISTS (SELECT FROM pg_trigger WHERE tgrelid = 'kaiku_outbox'::regclass
        AND tgname = 'kaiku_outbox_order' AND (tgenabled = 'A'
          OR tgenabled = 'O' AND current_setting('session_replication_role') <> 'replica'))\
      """;

  /** The trigger runs with the privileges of the role that commits, and makes the same check. */
  private static final String MAY_RENUMBER =
      """
      has_table_privilege('kaiku_outbox', 'SELECT') AND has_table_privilege('kaiku_outbox', 'UPDATE')\
      """;

  /** The condition that the trigger will number a row that the current session adds. */
  static final String APPLIES = IS_ENABLED + " AND " + MAY_RENUMBER;

  private static final String CACHES_NUMBERS =
      """
      SELECT EXISTS (SELECT FROM pg_sequence
        WHERE seqrelid = pg_get_serial_sequence('kaiku_outbox', 'id')::regclass AND seqcache > 1)\
      """;

  /** The SQL state with which the script refuses a partitioned table. */
  private static final String NOT_SUPPORTED = "0A000";

  private CommitOrder() {}

  /** Installs the trigger in a transaction unless it exists, and checks that it applies. */
  static void prepare(Connection connection, Location location) throws SQLException {
    if (Sql.test(connection, CACHES_NUMBERS)) {
      throw new SQLException(
          "the sequence of kaiku_outbox caches numbers, which reorders events; run ALTER TABLE"
              + " kaiku_outbox ALTER id SET CACHE 1");
    }
    if (!Sql.test(connection, "SELECT " + IS_ENABLED)) {
      install(connection, location);
    }
    require(connection, location);
  }

  /** Fails unless the trigger {@link #APPLIES}. */
  static void require(Connection connection, Location location) throws SQLException {
    if (!Sql.test(connection, "SELECT " + MAY_RENUMBER)) {
      throw new SQLException(
          unordered(location)
              + "this role may not renumber its rows; run GRANT SELECT, UPDATE ON kaiku_outbox for"
              + " the role as a migration");
    }
    if (!Sql.test(connection, "SELECT " + IS_ENABLED)) {
      throw new SQLException(
          unordered(location)
              + "its trigger is missing or disabled; "
              + MIGRATION
              + ", and ALTER TABLE kaiku_outbox ENABLE TRIGGER kaiku_outbox_order");
    }
  }

  private static void install(Connection connection, Location location) throws SQLException {
    try {
      // Writers queue behind a statement that waits for the table.
      Sql.execute(connection, "SET LOCAL lock_timeout = '2s'");
      Layout.run(connection, SCRIPT);
    } catch (SQLException e) {
      throw new SQLException(
          unordered(location)
              + "its trigger cannot be created ("
              + e.getMessage()
              + "); "
              + (NOT_SUPPORTED.equals(e.getSQLState())
                  ? "move its rows to a table without partitions"
                  : MIGRATION),
          e.getSQLState(),
          e);
    }
  }

  private static String unordered(Location location) {
    return location.table() + " would publish the events of a key out of order, because ";
  }
}
