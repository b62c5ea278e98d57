package io.kaiku.streams.internal.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import javax.sql.DataSource;

/** A transaction on a connection of its own. Closing it rolls back what is not committed. */
final class Transaction implements AutoCloseable {
  final Connection connection;

  /** It is restored, because not every pool does that. */
  private final boolean autoCommit;

  Transaction(DataSource source) throws SQLException {
    connection = source.getConnection();
    try {
      autoCommit = connection.getAutoCommit();
      connection.setAutoCommit(false);
    } catch (SQLException e) {
      connection.close();
      throw e;
    }
  }

  @Override
  public void close() throws SQLException {
    try (connection) {
      connection.rollback();
      connection.setAutoCommit(autoCommit);
    }
  }
}
