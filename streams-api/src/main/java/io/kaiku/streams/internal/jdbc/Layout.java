package io.kaiku.streams.internal.jdbc;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Objects;

/**
 * A stored format: a table, and the script that creates it with all that belongs to it. The name of
 * its primary key holds the version, because that survives every dump and needs no further table.
 */
record Layout(String table, int version, int minServerVersion) {
  private static final String SCRIPTS = "/io/kaiku/streams/jdbc/";

  /** The advisory lock for creating tables: "KaikuDDL" in ASCII. */
  private static final long LOCK = 0x4b61696b7544444cL;

  /** Finds the tables of a layout whose rows a crash would delete. */
  private static final String UNLOGGED =
      """
      SELECT relname FROM pg_class
      WHERE oid IN (to_regclass(?), to_regclass(? || '_pruned')) AND relpersistence <> 'p'\
      """;

  /** Creates the tables unless they exist, and checks their version. The caller commits. */
  void prepare(Connection connection) throws SQLException {
    String product = connection.getMetaData().getDatabaseProductName();
    if (!product.equals("PostgreSQL")) {
      throw new SQLException("the database is " + product + ", but Kaiku supports PostgreSQL");
    }
    int major = connection.getMetaData().getDatabaseMajorVersion();
    if (major < minServerVersion) {
      throw new SQLException(
          "the database is PostgreSQL "
              + major
              + ", but "
              + table
              + " needs at least version "
              + minServerVersion);
    }
    // CREATE TABLE IF NOT EXISTS fails if another transaction is creating the table.
    Sql.execute(connection, "SET TRANSACTION ISOLATION LEVEL READ COMMITTED");
    Sql.execute(connection, "SET LOCAL idle_in_transaction_session_timeout = '30s'");
    Sql.execute(connection, "SELECT pg_advisory_xact_lock(?), " + Sql.COMMIT_SYNCHRONOUSLY, LOCK);
    if (primaryKey(connection).isEmpty()) {
      create(connection);
    }
    List<String> found = primaryKey(connection);
    String expected = table + "_v" + version;
    if (!found.equals(List.of(expected))) {
      throw new SQLException(
          "the table "
              + table
              + " has the layout "
              + found
              + ", but this release reads only "
              + expected
              + "; use the release that has created it");
    }
    List<String> unlogged = Sql.query(connection, UNLOGGED, row -> row.getString(1), table, table);
    if (!unlogged.isEmpty()) {
      throw new SQLException(
          "a crash of the database would lose or repeat events, because "
              + unlogged.getFirst()
              + " is unlogged; run ALTER TABLE "
              + unlogged.getFirst()
              + " SET LOGGED as a migration");
    }
    if (!Sql.test(connection, "SELECT current_setting('fsync')::boolean")) {
      throw new SQLException(
          "a crash of the database's host could corrupt "
              + table
              + ", because the server runs with fsync=off; set fsync=on");
    }
  }

  static String pathOf(String script) {
    return SCRIPTS + script + ".sql";
  }

  static void run(Connection connection, String script) throws SQLException {
    try (InputStream text =
        Objects.requireNonNull(Layout.class.getResourceAsStream(pathOf(script)))) {
      Sql.execute(connection, new String(text.readAllBytes(), StandardCharsets.UTF_8));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private List<String> primaryKey(Connection connection) throws SQLException {
    return Sql.query(
        connection,
        "SELECT conname FROM pg_constraint WHERE conrelid = to_regclass(?) AND contype = 'p'",
        row -> row.getString(1),
        table);
  }

  private void create(Connection connection) throws SQLException {
    try {
      run(connection, table);
    } catch (SQLException e) {
      throw new SQLException(
          "the table "
              + table
              + " is missing and cannot be created ("
              + e.getMessage()
              + "); run the script "
              + pathOf(table)
              + " of kaiku-streams-api as a migration",
          e.getSQLState(),
          e);
    }
  }
}
