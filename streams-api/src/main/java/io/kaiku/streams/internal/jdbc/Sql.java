package io.kaiku.streams.internal.jdbc;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Runs prepared statements. */
final class Sql {
  /**
   * An expression that makes the current transaction wait for the disk. Kaiku acts on a commit
   * outside the database, so a crash of the server must not undo it.
   */
  static final String COMMIT_SYNCHRONOUSLY =
      "set_config('synchronous_commit',"
          + " coalesce(nullif(current_setting('synchronous_commit'), 'off'), 'on'), true)";

  private Sql() {}

  /** Converts the current row of a result. */
  interface Mapper<T> {
    T map(ResultSet row) throws SQLException;
  }

  static <T> List<T> query(
      Connection connection, String sql, Mapper<T> mapper, @Nullable Object... arguments)
      throws SQLException {
    try (PreparedStatement statement = connection.prepareStatement(sql)) {
      bind(statement, arguments);
      List<T> rows = new ArrayList<>();
      try (ResultSet result = statement.executeQuery()) {
        while (result.next()) {
          rows.add(mapper.map(result));
        }
      }
      return rows;
    }
  }

  /** Returns the value of a query for one boolean. */
  static boolean test(Connection connection, String sql, @Nullable Object... arguments)
      throws SQLException {
    return query(connection, sql, row -> row.getBoolean(1), arguments).getFirst();
  }

  /** Returns the number of changed rows, or -1 for a query. */
  static int execute(Connection connection, String sql, @Nullable Object... arguments)
      throws SQLException {
    try (PreparedStatement statement = connection.prepareStatement(sql)) {
      bind(statement, arguments);
      statement.execute();
      return statement.getUpdateCount();
    }
  }

  private static void bind(PreparedStatement statement, @Nullable Object[] arguments)
      throws SQLException {
    for (int i = 0; i < arguments.length; i++) {
      statement.setObject(i + 1, arguments[i]);
    }
  }
}
