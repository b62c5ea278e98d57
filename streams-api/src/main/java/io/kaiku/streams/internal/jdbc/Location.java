package io.kaiku.streams.internal.jdbc;

import java.sql.Connection;
import java.sql.SQLException;

/**
 * Identifies the outbox table that a connection leads to. A routing data source or a changed search
 * path can lead a transaction to another table than the one that the outbox publisher reads.
 *
 * @param table the names of the database, the schema and the table
 * @param cluster the system identifier, which a standby shares; empty if the server withholds it
 * @param started when the server has started, which is cheaper to read than its identifier
 */
record Location(String table, String cluster, String started) {
  /** The expressions for {@link #table} and {@link #started}. */
  static final String COLUMNS =
      """
      current_database() || '.'
        || (pg_identify_object('pg_class'::regclass, 'kaiku_outbox'::regclass, 0)).identity,
      extract(epoch FROM pg_postmaster_start_time())::text\
      """;

  static Location of(Connection connection) throws SQLException {
    String cluster =
        Sql.test(connection, "SELECT has_function_privilege('pg_control_system()', 'EXECUTE')")
            ? "(pg_control_system()).system_identifier::text"
            : "''";
    return Sql.query(
            connection,
            "SELECT " + COLUMNS + ", " + cluster,
            row -> new Location(row.getString(1), row.getString(3), row.getString(2)))
        .getFirst();
  }

  /** Returns whether both are the same table, possibly after a restart or a failover. */
  boolean isSameTable(Location other) {
    return table.equals(other.table)
        && (cluster.equals(other.cluster) || cluster.isEmpty() || other.cluster.isEmpty());
  }

  @Override
  public String toString() {
    return cluster.isEmpty() ? table : table + " in the cluster " + cluster;
  }
}
